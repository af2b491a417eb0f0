import { hasReason } from '../../model/reasons/reasons.js';
import { isSuspended } from '../../model/service/downtime.js';
import { repointedHttpPorts } from '../../model/service/http-backends.js';
import { isJob } from '../../model/service/service-mode.js';
import { monitorPeriod_ms } from '../../model/status/rollout.js';
import {
  expectedPortsOf,
  explainNotListening,
  hasWaited,
  lacksNeededPort,
  lateListening_ms,
} from '../../model/task/readiness.js';
import { hasExited } from '../../model/task/restart-policy.js';
import type { Task } from '../../model/types.js';
import { isPaused, isUpdating } from '../reconcile/policy.js';
import { hasFailingHost } from './failing-hosts.js';
import { judgeProgress } from './judge-service.js';
import type { JudgedService } from './judgement.js';
import { ServiceSlots, type SlotHistory, stateTimeOf } from './service-slots.js';
import { explainFailure } from './task-failures.js';
import { reportUpdate } from './update-report.js';

/** A crash loop that begins within this time is blamed on the new version. Later ones have other causes, as a rule. */
export const probation_ms = 15 * 60_000;
/** Fewer may be a wait for another service. */
const crashes_min = 3;

export interface SpecOutcome {
  state: 'pending' | 'succeeded' | 'failed';
  /** Why it has failed, with the name of the service or its task. */
  message?: string;
}

/** Whether the service's present spec works, by what its tasks have done so far. Not for services with a schedule. */
export function judgeSpec(of: JudgedService): SpecOutcome {
  const { service, now_ms } = of;
  if (isSuspended(service)) return { state: 'pending' };
  const slots = new ServiceSlots(of);
  const { FinalFailure, IsReached } = judgeProgress(slots);
  if (FinalFailure) return { state: 'failed', message: `${service.Spec?.Name}: ${FinalFailure.Message}` };
  const unproven = slots
    .wanted()
    .filter((slot) => !slots.isComplete(slot) && (provenAt(slots, slot) ?? Infinity) > now_ms);
  const update = service.UpdateStatus;
  const deaf = findTaskNotListening(slots);
  if (deaf && (hasWaited(deaf, lateListening_ms) || hasLostItsPorts(deaf)) && !isUpdating(update))
    return {
      state: 'failed',
      message: `${slots.nameOf(deaf)} ${explainNotListening(deaf)?.text ?? 'does not listen'}`,
    };
  if (IsReached && !deaf && unproven.length === 0 && !isUpdating(update)) {
    if (hasFailingRoute(slots)) return { state: 'failed', message: `most requests to ${service.Spec?.Name} fail` };
    if (!isPaused(update) || hasReason(update, 'task-failed', 'not-listening', 'probe-failed', 'by-user'))
      return { state: 'succeeded' };
  }
  if (isPaused(update) && !hasReason(update, 'by-user'))
    return { state: 'failed', message: culpritOf(of) ?? `${service.Spec?.Name}: ${update?.Message}` };
  const looping = unproven.find((slot) => isLooping(slots, slot));
  if (looping === undefined) return { state: 'pending' };
  const [crashed] = crashesOf(slots, looping);
  const message = `${slots.nameOf(looping[0])} ${crashed ? explainFailure(crashed).Message : 'keeps failing'}`;
  return { state: 'failed', message };
}

/** The failure of the task for which the service's update was paused or rolled back. */
export function culpritOf(of: JudgedService): string | undefined {
  return reportUpdate(new ServiceSlots(of))?.Culprit?.Message;
}

/** Whether a proxy reports that the requests to one of its hosts mostly get a 5xx response. */
function hasFailingRoute({ view, service, tasks }: ServiceSlots): boolean {
  if (!tasks.some(({ Http }) => Http?.Ports.length)) return false;
  return hasFailingHost(view, service.ID);
}

/** Only if no task of the present spec listens where it must: beside one that does, the others may be standbys. */
function findTaskNotListening(slots: ServiceSlots): Task | undefined {
  const running = slots.all
    .map(([task]) => task)
    .filter((task) => task.Status?.State === 'running' && slots.hasPresentSpec(task));
  return running.every((task) => lacksNeededPort(task) || hasLostItsPorts(task)) ? running[0] : undefined;
}

/** Whether its node has given up waiting for all ports of the tasks before it. A port that nothing is declared to lead to may have moved. */
function hasLostItsPorts(task: Task): boolean {
  const { Status, Readiness, NetworksAttachments } = task;
  const [listening, expected] = [Status?.Listening, expectedPortsOf(task)];
  if (!listening || expected.length === 0 || listening.Awaited.length > 0 || Readiness?.IsOff) return false;
  const hasNone = listening.Ports.length === 0 && NetworksAttachments.some(({ Addresses }) => Addresses.length > 0); // without an overlay only declared ports are reported
  return (hasNone && !Readiness?.IsUnused) || expected.every((port) => listening.Closed.includes(port));
}

/** The newest first. */
const crashesOf = (slots: ServiceSlots, slot: SlotHistory): Task[] =>
  slot.filter(
    (task) => hasExited(task) && slots.hasPresentSpec(task) && slots.isWithin(stateTimeOf(task), probation_ms),
  );

const isLooping = (slots: ServiceSlots, slot: SlotHistory): boolean =>
  slots.hasPresentSpec(slot[0]) &&
  Math.max(crashesOf(slots, slot).length, slots.recentFailures(slot).length) >= crashes_min;

/** When the slot's task will have run long enough; undefined unless it runs. In a crash loop it must clearly outlive the task before it. */
function provenAt(slots: ServiceSlots, slot: SlotHistory): number | undefined {
  const [{ service }, [task]] = [slots, slot];
  if (task.Status?.State !== 'running' || isJob(service.Spec?.Mode)) return undefined;
  const repointedAt_ms = repointedHttpPorts(service, task).length > 0 ? Date.parse(service.UpdatedAt) : 0;
  const since_ms = Math.max(Date.parse(task.Status.RunningAt || stateTimeOf(task)), repointedAt_ms);
  if (isPaused(service.UpdateStatus)) return since_ms + probation_ms;
  const [crashed] = isLooping(slots, slot) ? crashesOf(slots, slot) : [];
  const lived_ms = crashed?.Status?.RunningAt
    ? Date.parse(stateTimeOf(crashed)) - Date.parse(crashed.Status.RunningAt)
    : 0;
  return since_ms + monitorPeriod_ms(service) + Math.min(2 * lived_ms, probation_ms);
}
