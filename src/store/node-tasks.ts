import { memoized } from '../model/collections.js';
import { isIngressPort } from '../model/service/published-ports.js';
import { isNetworkAttachment } from '../model/task/network-attachment.js';
import { isDesiredUp, isFinal } from '../model/task/task-states.js';
import type { Task, TaskSpec } from '../model/types.js';

/** What the tasks of a node take from it, so that placing a task need not read all others. */
export interface NodeAllocation {
  /** The number of tasks for which `isSummed` is true, and their reservations. */
  readonly count: number;
  readonly nanoCPUs: number;
  readonly memory_bytes: number;
  /** The other tasks, without history. */
  readonly itemized: ReadonlySet<Task>;
}

/** Sums of larger reservations could be inexact, and would then depend on their order. */
const summedReservation_max = 2 ** 40;

const isSummable = memoized((Spec: TaskSpec) => {
  const { NanoCPUs = 0, MemoryBytes = 0 } = Spec.Resources?.Reservations ?? {};
  return (
    Math.max(NanoCPUs, MemoryBytes) <= summedReservation_max &&
    !isNetworkAttachment({ Spec }) &&
    Spec.EndpointPorts.every(isIngressPort)
  );
});

/** Whether the task stays on its node, and takes nothing there but CPU time and memory. */
export function isSummed(task: Task): boolean {
  const stays = isDesiredUp(task) && !isFinal(task.Status?.State ?? '') && task.Rebalancing !== 'moving';
  return stays && task.AssignedGenericResources.length === 0 && task.Spec !== null && isSummable(task.Spec);
}

/** The tasks of one node. */
export class NodeTasks implements NodeAllocation {
  count = 0;
  nanoCPUs = 0;
  memory_bytes = 0;
  readonly itemized = new Set<Task>();
  readonly byID = new Map<string, Task>();

  add(task: Task): void {
    this.byID.set(task.ID, task);
    if (isSummed(task)) this.#sum(task, 1);
    else if (isDesiredUp(task) || !isFinal(task.Status?.State ?? '')) this.itemized.add(task);
  }

  /** `task`: the object that was added. */
  delete(task: Task): void {
    this.byID.delete(task.ID);
    if (isSummed(task)) this.#sum(task, -1);
    else this.itemized.delete(task);
  }

  #sum({ Spec }: Task, sign: 1 | -1): void {
    this.count += sign;
    this.nanoCPUs += sign * (Spec?.Resources?.Reservations?.NanoCPUs ?? 0);
    this.memory_bytes += sign * (Spec?.Resources?.Reservations?.MemoryBytes ?? 0);
  }
}

export const noAllocation: NodeAllocation = new NodeTasks();
