import type { Explanation } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import type {
  LeaseAnswer,
  LeaseRequestInit,
  Task,
  TaskStatus,
  VolumeOrders,
  VolumeWorkReport,
} from '../../model/types.js';
import type { Container, MountConfig } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { VolumeMachine } from '../volumes/volume-machine.js';

/** A feature's line in src/features/node.ts: the agent creates one when it starts. */
export type NodeFeatureClass = new (engine: Engine, node: NodeSurroundings) => NodeFeature;

export interface NodeSurroundings extends Runtime {
  /** Undefined: tasks that need a lease are rejected. Requests are dropped while there is no session. */
  leases?: { watchdog: Watchdog; send: (request: LeaseRequestInit) => void } | undefined;
  /** Undefined: this node moves no volumes. */
  volumeData?: { nodeID: string; machine: VolumeMachine; send: (report: VolumeWorkReport) => void } | undefined;
}

/** A container, and when it is killed. */
export interface Guard {
  containerID: string;
  deadline_ms: number;
}

/** Kills containers at their deadlines, whatever becomes of daemon and engine. What it is told lasts until the machine stops. */
export interface Watchdog {
  /** The clock of deadlines: it counts stalls and suspension, and is the same for the next daemon. */
  now_ms(): number;
  /** Creates a file that is removed at the task's deadline, and returns its path. Throws why this node cannot kill containers. */
  permit(taskID: string): string;
  /** Whether it would find the processes of this running container. */
  reaches(container: Pick<Container, 'id' | 'pid'>): boolean;
  /** Resolves once it is at work. */
  start(): Promise<void>;
  /** Starts it again if it has ended while there are guards. */
  keepRunning(): void;
  guard(taskID: string, guard: Guard): void;
  guardOf(taskID: string): Guard | undefined;
  /** Removes the permit and kills now. Returns whether no process was left; then the guard is gone too. */
  end(taskID: string, containerID: string): boolean;
}

/** What a feature does on a node, around its tasks. */
export interface NodeFeature {
  /** The task is assigned to this node. */
  add?(task: Task): void;
  remove?(taskID: string): void;
  /** The task's container was inspected: lists of the engine show from now on whether it has started. */
  recordInspected?(taskID: string): void;
  /** Whether the task's container may start now. If not, `onWait` is told why, and it resolves once it is worth asking again. */
  admits?(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean>;
  /** Further mounts of the container that is about to be created. Throws to reject the task. */
  mountsOf?(task: Task): MountConfig[];
  /** Sees the container before each step. Returns why the task cannot go on, if so. */
  review?(task: Task, container: Container): Explanation | undefined;
  /** The task is to end, whether or not the engine can be told. May be called again. */
  recordEnding?(taskID: string): void;
  recordStatus?(taskID: string, status: TaskStatus): void;
  receiveLeases?(answer: LeaseAnswer): void;
  receiveVolumeOrders?(orders: VolumeOrders): void;
  /** The daemon is about to stop, and another one is expected. The session is still open. */
  prepareRestart?(): Promise<void>;
  stop?(): void;
}
