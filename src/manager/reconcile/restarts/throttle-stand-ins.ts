import { endOfSilence, isInEffect, silencePeriod_ms } from '../../../model/node/mass-silence.js';
import { massSilenceLabels } from '../../../model/node/mass-silence-labels.js';
import { explained, reason } from '../../../model/reasons/reasons.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import type { MassSilence } from '../../../model/types.js';
import type { ReconcileContext } from '../context.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { mayStillRun, type Slot } from '../slots/slot.js';
import { awaitsItsNode } from './spare-tasks.js';

/** The period is divided into so many steps, each for an equal share of the slots. A time for each slot would cost a plan for each. */
const steps = 10;

/**
 * Sets `Slot.throttled` where the successor of a task that was lost in a mass silence has to wait for its step. A service without a ready task or a placed stand-in
 * gets one at once. A job does not: it has no clients, and would do its work twice.
 */
export function throttleStandIns(reconciler: ServiceReconciler): void {
  const { context, nodes, now, slots } = reconciler;
  const throttles = new Map<MassSilence, Throttle>();
  let first: Slot | undefined;
  for (const slot of slots.values()) {
    if (slot.ended.length === 0 || !slot.live.some(({ NodeID }) => NodeID === '')) continue;
    const lost = slot.ended.find((task) => awaitsItsNode(slot, task));
    const silence = lost && context.silenced.silenceOfStateless(lost);
    if (silence === undefined) continue;
    const { since, step_ms, end, why } = throttles.getOrInsertComputed(silence, () => throttleOf(context, silence));
    const dueAt = Math.min(since + step_ms * stepOf(reconciler, slot), end);
    if (dueAt <= now) continue;
    reconciler.wakeAt(dueAt);
    slot.throttled = why;
    if (first === undefined || slot.number < first.number) first = slot;
  }
  if (first === undefined || reconciler.jobIteration !== undefined) return;
  const isStandingIn = ({ ended }: Slot) => ended.some(({ SparedAs }) => SparedAs !== undefined);
  const hasTask = (slot: Slot) =>
    slot.awaitsAdoption ||
    slot.live.some((task) => mayStillRun(task, nodes) && (isTaskReady(task) || isStandingIn(slot)));
  if (![...slots.values()].some(hasTask)) first.throttled = undefined;
}

type Throttle = ReturnType<typeof throttleOf>;

function throttleOf({ view, now }: ReconcileContext, silence: MassSilence) {
  const cluster = view.cluster()!;
  const [since, period_ms] = [Date.parse(silence.Since), silencePeriod_ms(cluster)];
  const isConfirmed = massSilenceLabels.confirmed.read(cluster.Spec?.Labels) === silence.Since;
  const isLifted = isConfirmed || silence.IsSingleNode || !isInEffect(cluster, silence, now);
  const why = explained(
    'most nodes became unreachable at the same time, and the previous task may still be running',
    reason('mass-silence', { since: silence.Since, until: new Date(since + period_ms).toISOString() }),
  );
  return { since, step_ms: Math.floor(period_ms / steps), end: isLifted ? now : endOfSilence(cluster, silence), why };
}

/** From 1. The service's id shifts it, or the slots of all small services would share the first steps. */
function stepOf({ service }: ServiceReconciler, slot: Slot): number {
  let sum = slot.number;
  for (const character of service.ID) sum += character.charCodeAt(0);
  return 1 + (sum % steps);
}
