import { complete } from '../../../model/encoding/codec.js';
import { outcomeOf } from '../../../model/service/release.js';
import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, DeploymentFeed, ImageTrial, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { outcomeOfFailedRun } from '../../stacks/history/image-updates.js';
import { automaticAuthor } from '../../stacks/history/summary.js';

/** The image updates of services outside stacks, as a stack's history would have them. `decided`: those with a new outcome. */
export function judgeImageTrials(view: View, feed: DeploymentFeed): { Trials: ImageTrial[]; decided: Deployment[] } {
  const keyOf = ({ Service, StartedAt }: ImageTrial) => `${Service} ${StartedAt}`;
  const byKey = (trials: readonly ImageTrial[]) => new Map(trials.map((trial) => [keyOf(trial), trial]));
  const current = byKey([...view.list('Service')].flatMap((service) => trialOf(service, feed.Since) ?? []));
  const Trials: ImageTrial[] = [];
  const decided: Deployment[] = [];
  for (const [key, trial] of new Map([...current, ...byKey(feed.Trials)])) {
    if (!current.has(key) && trial.State !== 'pending') continue;
    const entry = asHistoryEntry(view, trial);
    const release = [...view.list('Release')].find(
      ({ ServiceIDs, CreatedAt }) => ServiceIDs.includes(entry.Steps[0]!.ID) && CreatedAt >= trial.StartedAt,
    );
    const ofRelease = release ? outcomeOf(release) : entry.Outcome!;
    const Outcome = current.has(key) && hasFailedRun(view, trial) ? outcomeOfFailedRun(trial.Service) : ofRelease;
    if (Outcome.State !== trial.State) decided.push({ ...entry, Outcome });
    if (current.has(key)) Trials.push({ ...trial, State: Outcome.State });
  }
  return { Trials, decided };
}

function hasFailedRun(view: View, { Service: name, State }: ImageTrial): boolean {
  const { Spec, UpdateStatus } = view.byName('Service', name)!;
  return isScheduledJob(Spec!.Labels) && (State === 'failed' || UpdateStatus?.State === 'rollback_completed');
}

function trialOf(service: Service, since: string): ImageTrial | undefined {
  const { TakenAt = '', RolledBack = [] } = service.FollowedImage ?? {};
  if (TakenAt < since || stackOf(service) !== '') return undefined;
  // It may have been rolled back before the leader first looks.
  const left = RolledBack.find(({ At }) => At >= TakenAt);
  const Image = left
    ? `${left.Repository}:${left.Tag}@${left.Digest}`
    : service.Spec!.TaskTemplate!.ContainerSpec!.Image;
  return { Service: service.Spec!.Name, Image, StartedAt: TakenAt, State: 'pending' };
}

function asHistoryEntry(view: View, { Service: Name, Image, StartedAt, State }: ImageTrial): Deployment {
  return complete('Deployment', {
    CreatedAt: StartedAt,
    Author: automaticAuthor,
    Steps: [{ Kind: 'service', Name, Action: 'update', ID: view.byName('Service', Name)?.ID ?? '', Image }],
    Content: { Services: [{ Spec: { Name, TaskTemplate: { ContainerSpec: { Image } } } }] },
    Outcome: { State },
  });
}
