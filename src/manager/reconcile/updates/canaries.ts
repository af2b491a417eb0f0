import { isDeepStrictEqual } from 'node:util';
import { explained, reason, taskFailure } from '../../../model/reasons/reasons.js';
import { type CanaryPolicy, canaryPolicyOf } from '../../../model/service/canary-policy.js';
import {
  failedCanaries,
  type OpenCanaries,
  openCanariesOf,
  promoted,
  untriedCanaries,
} from '../../../model/service/canary-status.js';
import { describeLocalRestarts, firstLocalExit } from '../../../model/task/local-restarts.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { CanaryStatus, Task } from '../../../model/types.js';
import { exclusiveVolumeOf } from '../../volumes/overlap.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { countsAsReplica } from '../slots/replicated.js';
import { isTaskRunning } from '../slots/task-state.js';
import { stopUpdate } from './failure-action.js';
import { explainListenTimeout, hasListenTimedOut } from './listen-timeout.js';
import { idleSlotsFirst } from './rolling-update.js';
import { differenceBetween } from './spec-match.js';

// An update with canaries is a rolling update of a few slots (CanaryStatus.Slots), which is extended to all once they are promoted. This file chooses
// the slots and watches that their tasks run; features/canaries/ compares their failed requests, and promotes them.
//
//   starting ⇄ observing → passed (waits for a user) → promoted;  any of the first three → failed | cancelled

/** Call before anything else is planned for the service. True when nothing else may be: it is rolled back, or the plan has no room. */
export function prepareCanaries(reconciler: ServiceReconciler): boolean {
  const policy = canaryPolicyOf(reconciler.service.Spec);
  const open = openCanariesOf(reconciler.service) ?? (policy && newCanaries(reconciler));
  if (open === undefined) return !releaseFormerCanaries(reconciler);
  const status = nextStatus(reconciler, open, policy);
  if (!writeStatus(reconciler, status)) return true;
  if (status.State !== 'failed' || status.StableSpec === null || reconciler.service.UpdateStatus?.State === 'paused')
    return false;
  return stopUpdate(
    reconciler,
    explained(`failed canaries: ${status.Message}`, reason('canaries-failed', {}), ...status.Reasons),
  );
}

/** Call once the plan has created its tasks: routes must know a canary before it runs. */
export function recordCanaries(reconciler: ServiceReconciler): void {
  const open = openCanariesOf(reconciler.service);
  const policy = open && canaryPolicyOf(reconciler.service.Spec);
  if (open === undefined || policy === undefined) return;
  const tasks = unpromotedTasks(reconciler, open);
  const status = { ...open, TaskIDs: tasks.map(({ ID }) => ID) };
  const running = new Set(
    tasks.filter((task) => isTaskReady(task) && reconciler.specMatch.hasPresentSpec(task)).map(({ Slot }) => Slot),
  );
  const doAllRun = running.size > 0 && running.size === open.Slots.length;
  if (open.State === 'failed') writeStatus(reconciler, status);
  else if (!doAllRun) writeStatus(reconciler, { ...status, ...untriedCanaries });
  else {
    const begun = open.State === 'starting' && {
      State: 'observing' as const,
      ObservedSince: new Date(reconciler.now).toISOString(),
    };
    writeStatus(reconciler, { ...status, ...begun, Share: policy.share_percent });
  }
}

/** Canaries whose spec has returned before they were replaced will stay, and so need connections. False if the plan has no room for that. */
function releaseFormerCanaries(reconciler: ServiceReconciler): boolean {
  const { service, context, specMatch } = reconciler;
  if (service.CanaryStatus === null) return true;
  const TaskIDs = service.CanaryStatus.TaskIDs.filter((id) => {
    const task = context.view.get('Task', id);
    return !(task && isDesiredUp(task) && specMatch.hasPresentSpec(task));
  });
  return writeStatus(reconciler, { ...service.CanaryStatus, TaskIDs });
}

/** Undefined unless an update is about to replace running tasks with a spec that none has yet. */
function newCanaries({ service, slots, specMatch, taskTemplate }: ServiceReconciler): OpenCanaries | undefined {
  if (service.UpdateStatus?.State) return undefined;
  const live = [...slots.values()].flatMap((slot) => slot.live);
  if (live.some((task) => specMatch.hasPresentSpec(task))) return undefined;
  const stable = withCommonestSpec(live.filter(isTaskRunning));
  if (!stable?.Spec || differenceBetween(stable.Spec, taskTemplate, true) !== 'other') return undefined;
  return {
    ...untriedCanaries,
    TaskIDs: [],
    Slots: [],
    StableSpec: stable.Spec,
    StableSpecVersion: stable.SpecVersion,
    SpecVersion: service.SpecVersion,
    FirstSpecVersion: service.SpecVersion,
  };
}

/** Tasks differ where an earlier update did not complete. */
function withCommonestSpec(tasks: Task[]): Task | undefined {
  const counts = new Map<number, number>();
  for (const { SpecVersion } of tasks) counts.set(SpecVersion, (counts.get(SpecVersion) ?? 0) + 1);
  return tasks.sort(
    (a, b) => counts.get(b.SpecVersion)! - counts.get(a.SpecVersion)! || a.SpecVersion - b.SpecVersion,
  )[0];
}

function nextStatus(reconciler: ServiceReconciler, open: OpenCanaries, policy: CanaryPolicy | undefined): CanaryStatus {
  const { service, specMatch, taskTemplate } = reconciler;
  const hasChanged = open.SpecVersion !== service.SpecVersion;
  const isRolledBack = service.UpdateStatus?.State.startsWith('rollback');
  if (isRolledBack || (hasChanged && differenceBetween(open.StableSpec, taskTemplate, true) !== 'other')) {
    // They keep their ids, and so get no connections until they are replaced.
    const cancelled = open.State !== 'failed' && {
      State: 'cancelled' as const,
      Message: 'the update was reverted',
      Reasons: [],
    };
    return { ...open, ...cancelled, Share: 0, Slots: [], StableSpec: null };
  }
  if (policy === undefined) return promoted(open, 'the service no longer uses canaries');
  // A client that spells out defaults changes the version, but not the spec.
  const current = unpromotedTasks(reconciler, open).filter((task) => specMatch.hasPresentSpec(task));
  // Canaries of an earlier update may have outlived those of the last one, whose verdict is not theirs.
  const isSuperseded = open.Slots.some((number) => {
    const newest = reconciler.slots.get(String(number))?.newest;
    return newest !== undefined && newest.SpecVersion >= open.FirstSpecVersion && !specMatch.hasPresentSpec(newest);
  });
  const status = {
    ...open,
    ...(hasChanged && (current.length === 0 || isSuperseded) && untriedCanaries),
    SpecVersion: service.SpecVersion,
  };
  // A slot that scaling has removed comes back with the stable spec.
  if (status.State === 'failed')
    return { ...status, Slots: status.Slots.filter((number) => reconciler.slots.has(String(number))) };
  const overdue = current.find((task) => hasListenTimedOut(reconciler, task));
  if (overdue !== undefined) return failedCanaries(status, explainListenTimeout(overdue));
  const ended = current.find((task) => hasExited(task) || firstLocalExit(task));
  if (ended !== undefined)
    return failedCanaries(
      status,
      taskFailure(
        ended,
        `task ${ended.ID} ended: ${describeLocalRestarts(ended) || ended.Status?.Err || ended.Status?.State}`,
      ),
    );
  return { ...status, Slots: chooseSlots(reconciler, open.Slots, policy) };
}

/** With stop-first one replica keeps the stable spec, unless it is the only one. */
function chooseSlots(reconciler: ServiceReconciler, chosen: readonly number[], policy: CanaryPolicy): number[] {
  const slots = [...reconciler.slots.values()].filter((slot) => countsAsReplica(reconciler, slot));
  const kept = chosen.filter((number) => slots.some((slot) => slot.number === number));
  const replicas = reconciler.service.Spec?.Mode?.Replicated?.Replicas ?? 1;
  const { updatePolicy, context, service } = reconciler;
  const startsFirst = updatePolicy.startFirst && exclusiveVolumeOf(context.view, service.Spec!) === undefined;
  const count = Math.min(policy.replicas, startsFirst ? replicas : Math.max(1, replicas - 1));
  if (kept.length >= count) return kept;
  const others = slots.filter(({ number }) => !kept.includes(number)).sort(idleSlotsFirst);
  return [...kept, ...others.slice(0, count - kept.length).map(({ number }) => number)];
}

function unpromotedTasks({ slots }: ServiceReconciler, { Slots, FirstSpecVersion }: OpenCanaries): Task[] {
  return Slots.flatMap((number) => slots.get(String(number))?.live ?? []).filter(
    ({ SpecVersion }) => SpecVersion >= FirstSpecVersion,
  );
}

/** False if it differs, and the plan has no room for it. */
function writeStatus(reconciler: ServiceReconciler, status: CanaryStatus): boolean {
  if (isDeepStrictEqual(status, reconciler.service.CanaryStatus)) return true;
  if (!reconciler.plan.mayWriteService()) return false;
  reconciler.writeService({ CanaryStatus: status });
  return true;
}
