import type { Explanation } from '../../../model/reasons/reasons.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { ClusterNodes } from '../placement/cluster-nodes.js';
import { isOlder, isTaskEnded, isTaskRunning } from './task-state.js';

/** The tasks of one replica, past and present; of a global service, those on one node. */
export class Slot {
  /** Tasks that are to run, the oldest first. More than one only while a successor is prepared or started beside the task it replaces. */
  readonly live: Task[] = [];
  /** Tasks that were told to stop, and whose containers may still run. */
  readonly stopping: Task[] = [];
  /** Tasks that have ended, or were lost with their node. */
  readonly ended: Task[] = [];
  /** The node of a spared task is back, and it is not known yet whether that still runs. No other task takes its place meanwhile. */
  awaitsAdoption = false;
  /** Why its pending task gets no node yet: see restarts/throttle-stand-ins.ts. */
  throttled: Explanation | undefined;

  constructor(
    readonly key: string,
    /** The replica's number; 0 for global services. */
    readonly number: number,
    /** For global services only. */
    readonly nodeID: string,
  ) {}

  get newest(): Task | undefined {
    const candidates = [this.live.at(-1), this.stopping.at(-1), this.ended.at(-1)].filter((task) => task !== undefined);
    return candidates.reduce<Task | undefined>((a, b) => (a === undefined || isOlder(a, b) ? b : a), undefined);
  }

  /** The live task that runs, as opposed to successors that are still being prepared or started. */
  get runningTask(): Task | undefined {
    return this.live.find(isTaskRunning);
  }

  /** Whether a task of a job has completed here. */
  get hasCompleted(): boolean {
    return this.ended.some(({ DesiredState, Status }) => DesiredState === 'complete' && Status?.State === 'complete');
  }

  *tasks(): Iterable<Task> {
    yield* this.live;
    yield* this.stopping;
    yield* this.ended;
  }
}

function byAge(a: Task, b: Task): number {
  return isOlder(a, b) ? -1 : 1;
}

/** Groups the tasks of a service by slot. Tasks with the desired state `remove` hold no slot, and are returned as `removing`. */
export function groupBySlot(
  tasks: Iterable<Task>,
  global: boolean,
  nodes: ClusterNodes,
): { slots: Map<string, Slot>; removing: Task[] } {
  const slots = new Map<string, Slot>();
  const removing: Task[] = [];
  for (const task of tasks) {
    if (task.DesiredState === 'remove') {
      removing.push(task);
      continue;
    }
    const nodeID = task.NodeID || task.TargetNodeID;
    const key = global ? nodeID : String(task.Slot);
    const slot = slots.getOrInsertComputed(key, () => new Slot(key, task.Slot, global ? nodeID : ''));
    if (isDesiredUp(task) || isFailedJobTask(task)) slot.live.push(task);
    else if (mayStillRun(task, nodes)) slot.stopping.push(task);
    else slot.ended.push(task);
  }
  for (const slot of slots.values()) {
    for (const list of [slot.live, slot.stopping, slot.ended]) if (list.length > 1) list.sort(byAge);
  }
  return { slots, removing };
}

/** A job's task that failed: it stays live until it is replaced, like the task of any other service. */
function isFailedJobTask(task: Task): boolean {
  return task.DesiredState === 'complete' && task.Status?.State !== 'complete';
}

/** Whether the task may have a running container, on a node that can be told to stop it. */
export function mayStillRun(task: Task, nodes: ClusterNodes): boolean {
  return task.NodeID !== '' && !isTaskEnded(task) && nodes.isReachable(task.NodeID);
}
