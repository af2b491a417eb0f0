import { isSchedulable } from '../../../model/node/availability.js';
import { flappingOf } from '../../../model/node/probation.js';
import { priorityOf } from '../../../model/service/placement-labels.js';
import { serviceSlotKey } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Node, Task } from '../../../model/types.js';
import { Candidate } from '../../../scheduler/nodes.js';
import type { View } from '../../../store/view.js';
import { isOlder, isPreempted, isTaskEnded, isTaskRunning } from '../slots/task-state.js';

/** Whether tasks may stay on a node. */
export type NodeCondition =
  | 'usable'
  | 'drained' // its tasks have to leave, and run until they are stopped
  | 'down' // unreachable; its tasks are replaced
  | 'gone'; // removed from the cluster

/** The nodes' availability and capacity for the tasks they have, computed once for each plan. */
export class ClusterNodes {
  readonly #view: View;
  readonly #conditions = new Map<string, NodeCondition>();
  readonly #knownWithinCapacity: ReadonlySet<string> | undefined;
  readonly #excessTasks = new Map<string, ReadonlySet<string>>();
  #flapping: readonly string[] | undefined;

  /** `knownWithinCapacity`: ids of nodes that need not be checked, as they have room for all their tasks. */
  constructor(view: View, knownWithinCapacity?: ReadonlySet<string>) {
    this.#view = view;
    this.#knownWithinCapacity = knownWithinCapacity;
  }

  /** Nodes that were checked and have room for all their tasks. */
  nodesWithinCapacity(): string[] {
    return [...this.#excessTasks].flatMap(([id, { size }]) => (size === 0 ? [id] : []));
  }

  get(nodeID: string): Node | undefined {
    return this.#view.get('Node', nodeID);
  }

  /** `usable` for a task without a node (''): it has nothing to leave. */
  condition(nodeID: string): NodeCondition {
    if (nodeID === '') return 'usable';
    return this.#conditions.getOrInsertComputed(nodeID, () => conditionOf(this.#view.get('Node', nodeID)));
  }

  /** The ids of the nodes that new tasks avoid. None if most flap: the cause is elsewhere then, and the rest would get all tasks. `now`: that of the plan. */
  flapping(now: number): readonly string[] {
    if (this.#flapping === undefined) {
      const open = [...this.#view.list('Node')].filter(isSchedulable);
      const ids = open.filter((node) => flappingOf(node, now)).map(({ ID }) => ID);
      this.#flapping = 2 * ids.length > open.length ? [] : ids;
    }
    return this.#flapping;
  }

  /** Whether tasks there can be told to stop. */
  isReachable(nodeID: string): boolean {
    const condition = this.condition(nodeID);
    return condition === 'usable' || condition === 'drained';
  }

  /**
   * Whether the task's node has what it reserves, as the node is now: one can come back with less memory, or without a certain GPU. Tasks with the
   * highest priority keep their place, then the oldest. A paused node keeps all it has, as does one that does not know its engine.
   */
  hasCapacityFor(task: Task): boolean {
    if (task.NodeID === '' || this.#knownWithinCapacity?.has(task.NodeID)) return true;
    const excess = this.#excessTasks.getOrInsertComputed(task.NodeID, () => this.#findExcessTasks(task.NodeID));
    return !excess.has(task.ID);
  }

  #findExcessTasks(nodeID: string): ReadonlySet<string> {
    const excess = new Set<string>();
    const node = this.#view.get('Node', nodeID);
    if (!node?.Description?.Resources?.NanoCPUs || node.Spec?.Availability === 'pause') return excess;
    const room = new Candidate(node, 0);
    const { nanoCPUs, memory_bytes, itemized } = this.#view.allocationOf(nodeID);
    if (itemized.size === 0 && nanoCPUs <= room.nanoCPUs && memory_bytes <= room.memory_bytes) return excess;
    const desiredUp = [...this.#view.tasksOfNode(nodeID)].filter(
      (task) => isDesiredUp(task) && !isTaskEnded(task) && !isPreempted(task),
    );
    // A successor that is only being prepared uses the room of the task that it will replace.
    const runningSlots = new Set(desiredUp.filter(isTaskRunning).map(serviceSlotKey));
    const tasks = desiredUp.filter((task) => task.DesiredState !== 'ready' || !runningSlots.has(serviceSlotKey(task)));
    const priority = ({ ServiceID }: Task) => priorityOf(this.#view.get('Service', ServiceID)?.Spec);
    for (const task of tasks.sort(
      (a, b) => (a.ServiceID === b.ServiceID ? 0 : priority(b) - priority(a)) || (isOlder(a, b) ? -1 : 1),
    )) {
      if (room.hasRoomFor(task)) room.reserve(task);
      else excess.add(task.ID);
    }
    return excess;
  }
}

function conditionOf(node: Node | undefined): NodeCondition {
  if (node === undefined) return 'gone';
  if (node.Status?.State === 'down') return 'down';
  return node.Spec?.Availability === 'drain' ? 'drained' : 'usable';
}
