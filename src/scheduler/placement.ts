import type { Explanation } from '../model/reasons/reasons.js';
import type { GenericResource, Task, TaskSpec } from '../model/types.js';
import type { VolumeRequirements } from './volume-locations.js';

/** Tasks of one service and one spec that need a node, and have the same requirements. */
export interface PlacementGroup {
  serviceID: string;
  /** The spec that the tasks will have, including `EndpointPorts`. */
  spec: TaskSpec;
  /** By node id: tasks of the service that stay there; those about to be replaced are not counted. */
  running: ReadonlyMap<string, number>;
  /** By node id: other tasks of the service that may still run there; they count only for the maximum of replicas per node. */
  leaving: ReadonlyMap<string, number>;
  /** By node id: tasks of the service that recently failed there. A node with `failuresUntilAvoided` is used last. */
  failures: ReadonlyMap<string, number>;
  requests: readonly PlacementRequest[];
  /** Undefined: no volume decides where the tasks go. */
  volumes?: VolumeRequirements | undefined;
  /** Nodes that the tasks must not go to, whatever the spec allows. */
  exclusions?: readonly NodeExclusion[];
  /** Tasks go to the fullest node that has room, not to the emptiest. */
  isBinpacked?: boolean;
  /** Groups with a higher one are placed first, and may take the room of tasks with a lower one. Default: 0. */
  priority?: number;
}

export interface NodeExclusion {
  /** The text of `why` without its advice, for when there is better advice. */
  cause?: string;
  nodeIDs: ReadonlySet<string>;
  /** It names the nodes. */
  why: Explanation;
}

export interface PlacementRequest {
  /** Id of the task to be placed. */
  id: string;
  /** Number of the replica: its volumes are known by it. */
  slot?: number;
  /** The only node it may go to: a task of a global service. */
  targetNodeID?: string;
  /** The node to choose among those that are equally good for the spread. */
  preferredNodeID?: string;
  /** The specs of the tasks that will join it on its node. It goes where they can run too, if there is such a node. */
  sidecars?: readonly TaskSpec[] | undefined;
  /** The node that has run the replica with this image. It takes the task even while it is low on disk, if no other node does. */
  findFormerNodeID?(): string | undefined;
  /** The node that takes the task whenever it can, whatever the spread. `isAvoided`: tasks of the service fail there. */
  findHomeNodeID?(isAvoided: (nodeID: string) => boolean): string | undefined;
  /** Its predecessor in the slot: if no other resources are free, the task takes over those of the predecessor. */
  replaces?: Task;
  /**
   * The predecessor should run until this task does, so its resources are taken over only if no node is expected to have room for both.
   * `awaitsDownNodes`: nodes that are down count as well.
   */
  startFirst?: { awaitsDownNodes: boolean };
}

/** As in Docker: a node where a service failed this often within five minutes gets its tasks last. */
export const failuresUntilAvoided = 5;

export interface Placement {
  /** By task id. */
  placed: Map<string, PlacedTask>;
  /** By task id. */
  unplaced: Map<string, Explanation>;
  /** Ids of unplaced start-first tasks for which a node is expected to have room soon. */
  awaitingRoom: Set<string>;
}

export interface PlacedTask {
  nodeID: string;
  generic: GenericResource[];
  /** Why its predecessor must stop first, if the task takes over its resources. */
  stopFirst?: Explanation;
  /** Tasks of other slots whose resources it takes over: they have to end before it starts. */
  displaces?: readonly Task[];
}
