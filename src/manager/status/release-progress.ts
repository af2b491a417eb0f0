import { factsOf, hasReason } from '../../model/reasons/reasons.js';
import { hasFailedRelease } from '../../model/service/release.js';
import { scheduleOf } from '../../model/service/schedule.js';
import { isJob } from '../../model/service/service-mode.js';
import type { ReleaseProgress } from '../../model/status/rollout.js';
import { isTaskReady } from '../../model/task/readiness.js';
import type { Service, Task } from '../../model/types.js';
import { countOf, shortImage } from '../../model/wording.js';
import type { JudgedService } from './judgement.js';
import { verdictByOthers } from './release-verdicts.js';
import { isTaskWanted, runsOnLiveNode, ServiceSlots } from './service-slots.js';
import { culpritOf, judgeSpec } from './spec-outcome.js';

/** `stack`: its services, if a command waits for them all. Those that no deployment has changed yet have no release. */
export function judgeRelease(of: JudgedService, stack: readonly Service[] | undefined): ReleaseProgress | undefined {
  const { service } = of;
  const { Release, Spec } = service;
  if (!(Release || stack)) return undefined;
  const runsToEnd = isJob(Spec!.Mode) || scheduleOf(service) !== undefined;
  const hasFailed = Release && hasFailedRelease(service);
  return {
    IsStable: runsToEnd || judgeSpec(of).state === 'succeeded',
    IsWatched: Release?.State === 'open',
    IsFailing: Release?.State === 'failing' || verdictByOthers(of, stack ?? []) !== undefined,
    Cause: hasFailed ? (hasReason(Release, 'task-failed') && culpritOf(of)) || Release.Message : undefined,
    Outcome: runsToEnd ? [] : [describeRunning(new ServiceSlots(of)), ...adviseOnData(service)],
  };
}

function describeRunning(slots: ServiceSlots): string {
  const { view, service, tasks } = slots;
  const isBack = service.UpdateStatus?.State.startsWith('rollback') ?? false;
  const versionOf = (task: Task) =>
    `the ${slots.hasPresentSpec(task) === isBack ? 'previous' : 'new'} version (${shortImage(task.Spec?.ContainerSpec?.Image ?? '')})`;
  const ready = tasks.filter((task) => isTaskWanted(task) && isTaskReady(task) && runsOnLiveNode(view, task));
  const parts = [...Map.groupBy(ready, versionOf)].map(
    ([version, { length }]) => `${countOf(length, 'task')} of ${version}`,
  );
  return `${service.Spec!.Name} ${parts.length > 0 ? `now runs ${parts.join(' and ')}` : 'has no ready task'}.`;
}

function adviseOnData({ Spec, UpdateStatus }: Service): string[] {
  const path = factsOf(UpdateStatus, 'data-may-be-migrated')?.path;
  return path
    ? [`If the previous version can read the data in ${path}, roll back: shoal service rollback ${Spec!.Name}`]
    : [];
}
