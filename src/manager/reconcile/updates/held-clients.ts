import { holdTime_ms } from '../../../model/service/connection-hold.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isInTheFuture, parseTime } from '../time.js';

/** Linux doubles the time between SYNs, up to 32 s before its last one. Such a timer may fire 4 s late. */
const retransmission_ms_max = 36_000;
/** For the first retransmission timeout, and for the task to enter rotation on all nodes. */
const margin_ms = 3_000;

/**
 * Until when an update leaves an only replica to the clients that were held for it; undefined once that is over. Their next SYN comes after as long as they
 * have waited, so they would miss a task that serves for less time than the gap before it lasted.
 */
export function heldClientsDueBy({ service, slots, context, now }: ServiceReconciler, task: Task): number | undefined {
  if (slots.size > 1 || service.UpdateStatus?.State !== 'updating') return undefined;
  if (!isTaskReady(task) || !task.Status?.Listening?.Ports.length || task.ReplacesTaskID === '') return undefined;
  const readyAt = parseTime(task.Status.ReadyAt ?? task.Status.RunningAt);
  if (readyAt === undefined || isInTheFuture(readyAt, now)) return undefined;
  const stoppedAt = parseTime(context.view.get('Task', task.ReplacesTaskID)?.UpdatedAt ?? task.CreatedAt) ?? readyAt;
  const hold_ms = holdTime_ms(service.Spec?.Labels, context.view.cluster());
  const waited_ms = Math.min(readyAt - stoppedAt, hold_ms, retransmission_ms_max);
  const dueBy = readyAt + waited_ms + margin_ms;
  return waited_ms > 0 && dueBy > now ? dueBy : undefined;
}
