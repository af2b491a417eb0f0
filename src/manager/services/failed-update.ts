import { takeoverLabel } from '../../model/service/import-hold.js';
import { scheduleOf } from '../../model/service/schedule.js';
import { serviceMode } from '../../model/service/service-mode.js';
import { wholeView } from '../../store/view.js';
import { originalFailures } from '../reconcile/restarts/crash-loop.js';
import { hasUntriedUpdate } from '../reconcile/updates/own-changes.js';
import { judgeRollout } from '../status/judge-service.js';
import type { JudgedService } from '../status/judgement.js';
import { ServiceSlots, stateTimeOf } from '../status/service-slots.js';
import { judgeSpec, probation_ms } from '../status/spec-outcome.js';
import type { ServiceUpdate } from './service-rules.js';

/** Whether the update replaces a spec that was tried and did not work, so that a rollback is to skip it. */
export function replacesFailedSpec({ view: visible, before: service, now, isAutomatic }: ServiceUpdate): boolean {
  const view = wholeView(visible);
  const { Spec, PreviousSpec, UpdateStatus: update } = service;
  if (isAutomatic || !Spec || !PreviousSpec) return false;
  if (scheduleOf(service) || serviceMode(Spec.Mode) !== serviceMode(PreviousSpec.Mode)) return false;
  if (takeoverLabel in PreviousSpec.Labels) return false; // a confirmed takeover must leave no way back
  // After a rollback the previous spec is the rejected one, and a restart tries no new spec.
  if (update?.State.startsWith('rollback') || update?.Restart) return false;
  if (update === null && !hasUntriedUpdate(service)) return false; // the last change left the tasks as they were
  const of = { view, service, now_ms: now };
  if (update?.State === 'completed' && troubleSince_ms(of) - Date.parse(update.CompletedAt) > probation_ms)
    return false;
  const { state } = judgeSpec(of);
  if (state !== 'pending') return state === 'failed';
  if (update?.State === 'completed') return false;
  // The owner has not waited for the verdict.
  const { Failures, Ready, MonitorMilliseconds } = judgeRollout(of);
  if (Failures.some(({ At }) => now - Date.parse(At) < probation_ms)) return true;
  return update !== null && Ready === 0 && now - Date.parse(update.StartedAt) > MonitorMilliseconds;
}

/** When the first of the service's crash loops began; now, if it has none. */
function troubleSince_ms(of: JudgedService): number {
  const slots = new ServiceSlots(of);
  return slots.all
    .flatMap((slot) => originalFailures(slot.toReversed()))
    .filter((task) => slots.hasPresentSpec(task))
    .reduce((first, task) => Math.min(first, Date.parse(stateTimeOf(task))), of.now_ms);
}
