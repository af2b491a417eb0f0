import type { TaskState } from '../types.js';
import { isStopRequested } from './task-states.js';

/** What the managers' tasks and those of the API's answers have in common. */
interface SlotTask {
  Slot?: number | undefined;
  NodeID?: string | undefined;
  CreatedAt?: string | undefined;
  DesiredState?: TaskState | undefined;
  Status?: { State?: TaskState | undefined } | null | undefined;
}

export const byAge = (a: SlotTask, b: SlotTask): number => ((a.CreatedAt ?? '') < (b.CreatedAt ?? '') ? -1 : 1);

/** The first slot of a replicated job is 0, on whichever node. */
export function slotKeyOf({ Slot = 0, NodeID = '' }: SlotTask, isGlobal: boolean): string {
  return isGlobal ? NodeID : String(Slot);
}

/** Of each slot the task that is wanted, or else the newest. */
export function newestTasks<T extends SlotTask>(tasks: readonly T[], isGlobal: boolean): T[] {
  const isWanted = ({ DesiredState }: T) => Number(!isStopRequested(DesiredState));
  const inOrder = tasks.toSorted((a, b) => isWanted(a) - isWanted(b) || byAge(a, b));
  return [...new Map(inOrder.map((task) => [slotKeyOf(task, isGlobal), task])).values()];
}

/** A slot counts once: a task that was given up with its node may still report that it has completed, beside its successor. */
export function completedSlots(tasks: readonly SlotTask[], isGlobal: boolean): Set<string> {
  return new Set(tasks.filter(({ Status }) => Status?.State === 'complete').map((task) => slotKeyOf(task, isGlobal)));
}

/**
 * The nodes that a run of a global job waits for, if nothing else is left of it. Its tasks there were stopped or lost without having failed,
 * and get successors once the nodes take tasks again.
 */
export function nodesLeftOfRun(tasksOfRun: readonly SlotTask[]): string[] {
  const done = completedSlots(tasksOfRun, true);
  const left = newestTasks(tasksOfRun, true).filter(({ NodeID = '' }) => !done.has(NodeID));
  const awaitsNode = ({ DesiredState, Status }: SlotTask) =>
    isStopRequested(DesiredState) && Status?.State !== 'failed' && Status?.State !== 'rejected';
  return left.every(awaitsNode) ? left.map(({ NodeID = '' }) => NodeID) : [];
}
