import { featureLevelOf, newestLevel } from '../../model/feature-level.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { hasNewTaskSpec, outcomeOf, runsToEnd } from '../../model/service/release.js';
import type { ReleaseProgress } from '../../model/status/rollout.js';
import type { Release, Service, Task } from '../../model/types.js';
import { countOf, shortImage } from '../../model/wording.js';
import type { JudgedService } from './judgement.js';
import { ServiceSlots } from './service-slots.js';
import { judgeSpec } from './spec-outcome.js';

/** What a command that waits for the service shows of the release with that ID. Without one, the command judges the service by itself. */
export function judgeRelease(of: JudgedService, id: string): ReleaseProgress {
  const { view, service } = of;
  const release = view.get('Release', id);
  const entry = view.get('Deployment', id);
  const isComing = service.OpenRelease?.ID === id || entry?.Outcome?.State === 'pending';
  // No command waits for an idle service to be woken.
  const isOverdue = release?.Phase === 'watching' && Date.parse(release.WatchedUntil) < of.now_ms;
  return {
    Phase: isOverdue
      ? 'succeeded'
      : (release?.Phase ?? (isComing && featureLevelOf(view.cluster()) === newestLevel ? 'rolling' : undefined)),
    Deployment: entry?.Number,
    IsStable: runsToEnd(service) || judgeSpec(of).state === 'succeeded',
    IsWatched: service.OpenRelease?.ID === id && hasNewTaskSpec(service) && !runsToEnd(service),
    ...(release?.Fault && faultOf(of, release)),
    Outcome: runsToEnd(service) ? [] : [describeRunning(new ServiceSlots(of)), ...adviseOnData(service)],
  };
}

function faultOf({ view, service }: JudgedService, release: Release): Partial<ReleaseProgress> {
  const { ServiceID, Reasons, Message } = release.Fault!;
  const task = ServiceID === service.ID ? view.get('Task', factsOf({ Reasons }, 'task-failed')?.task ?? '') : undefined;
  return {
    Cause: Message,
    IsAtFault: ServiceID === service.ID,
    Message: outcomeOf(release).Message,
    FailedTask: task && { ID: task.ID, Slot: String(task.Slot || task.NodeID) },
  };
}

function describeRunning(slots: ServiceSlots): string {
  const { service } = slots;
  const isBack = service.UpdateStatus?.State.startsWith('rollback') ?? false;
  const versionOf = (task: Task) =>
    `the ${slots.hasPresentSpec(task) === isBack ? 'previous' : 'new'} version (${shortImage(task.Spec?.ContainerSpec?.Image ?? '')})`;
  const parts = [...Map.groupBy(slots.ready(), versionOf)].map(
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
