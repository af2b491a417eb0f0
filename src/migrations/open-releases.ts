// 0.5.0 kept a release as flags on its services. They become a `Release` as soon as the cluster can store one.

import { type FeatureController, transactionsOf } from '../manager/controllers/controller.js';
import { updateIfUnchanged } from '../manager/replicated-store/optimistic-updates.js';
import { versionOfJob, withRecordedRun } from '../manager/services/job-runs.js';
import { complete } from '../model/encoding/codec.js';
import { featureLevelOf, newestLevel } from '../model/feature-level.js';
import { isReleaseJob } from '../model/service/release-jobs.js';
import { stackOf } from '../model/service/stack-label.js';
import type { Deployment, JobRun, OpenRelease, Service } from '../model/types.js';
import type { View } from '../store/view.js';

export const createReleaseMigration: FeatureController = ({ upToDate }) =>
  upToDate
    ? undefined
    : {
        name: 'releases of 0.5.0',
        isUrgent: true, // before a deployment without an outcome is taken for one that was superseded
        concerns: ({ kind }) => kind === 'Cluster',
        plan: (view, now) => ({
          transactions:
            featureLevelOf(view.cluster()) < newestLevel ? [] : transactionsOf('reconcile', now, migrate(view)),
        }),
      };

function migrate(view: View) {
  const histories = Map.groupBy(
    [...view.list('Deployment')].sort((a, b) => a.Number - b.Number),
    stackOf,
  );
  const services = [...view.list('Service')];
  return services.flatMap((service) => {
    const { Release } = service;
    if (!Release?.State) return [];
    const history = histories.get(stackOf(service)) ?? [];
    const OpenRelease = service.OpenRelease ?? openReleaseOf(service, history);
    const { StartsFirst, StopFirstCause, Message, BackendIDs } = Release;
    const isBack = Release.State === 'rolled-back';
    const kept = { StartsFirst, StopFirstCause, BackendIDs, SkipsJobs: Release.SkipsJobs || isBack };
    const settings = complete('ReleaseSettings', {
      ...kept,
      DeploymentID: OpenRelease?.ID,
      Message: isBack ? Message : '',
    });
    const JobRuns = isReleaseJob(service) ? runsIn(history, service) : [];
    return updateIfUnchanged('Service', { ...service, Release: settings, OpenRelease, JobRuns });
  });
}

/** A service that had nothing to go back to is still part of a deployment without an outcome. */
function openReleaseOf(service: Service, history: readonly Deployment[]): OpenRelease | undefined {
  const { State, DeploymentID, RollsBack, FormerSpec, FormerSpecVersion, Data, MayHaveMigrated } = service.Release!;
  const entry = history.findLast(({ Steps }) => Steps.some(({ ID, Action }) => ID === service.ID && Action !== 'none'));
  if (State === 'settled' || State === 'rolled-back')
    return entry?.Outcome?.State === 'pending' && State === 'settled'
      ? complete('OpenRelease', { ID: entry.ID, Step: 'applied', FormerSpecVersion: service.SpecVersion })
      : undefined;
  const goesBack =
    RollsBack || service.Spec!.UpdateConfig?.FailureAction === 'rollback' || service.FollowedImage?.IsOnTrial;
  return complete('OpenRelease', {
    ID:
      (DeploymentID || entry?.Outcome?.State === 'pending' ? entry?.ID : '') || `${service.ID}.${service.SpecVersion}`,
    Step: 'applied',
    OtherSpec: goesBack ? (FormerSpec ?? service.PreviousSpec) : undefined,
    OtherRegistryAuth: service.PreviousRegistryAuth,
    FormerSpecVersion,
    Data,
    MayHaveMigrated,
  });
}

function runsIn(history: readonly Deployment[], { Spec }: Service): JobRun[] {
  return history.reduce((runs: JobRun[], { Author, Steps, Content, Outcome }) => {
    const spec = Content?.Services.find((one) => one.Spec!.Name === Spec!.Name)?.Spec;
    const hasRun = Author === null || Steps.some(({ Name, IsSkippedJob }) => Name === Spec!.Name && !IsSkippedJob);
    const IsComplete = Outcome?.State !== 'failed' && Outcome?.State !== 'pending' && Outcome?.State !== 'superseded';
    return spec && hasRun ? withRecordedRun(runs, { ...versionOfJob(spec), IsComplete }) : runs;
  }, []);
}
