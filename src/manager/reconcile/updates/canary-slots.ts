import { type OpenCanaries, openCanariesOf } from '../../../model/service/canary-status.js';
import type { Service, Task } from '../../../model/types.js';

/** The canaries that the slot waits for. Until they are promoted its tasks count as up to date, and new ones get the stable spec. */
export function canariesAwaitedBy(service: Service, slot: number): OpenCanaries | undefined {
  const canaries = openCanariesOf(service);
  return canaries?.Slots.includes(slot) ? undefined : canaries;
}

/** Whether the task has the stable spec and shares its slot with a canary. With start-first it runs on beside that one. */
export function isBesideCanary(service: Service, task: Task): boolean {
  const canaries = openCanariesOf(service);
  return canaries !== undefined && task.SpecVersion < canaries.FirstSpecVersion && canaries.Slots.includes(task.Slot);
}
