import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import { replacesTasks } from '../../manager/reconcile/updates/replaces-tasks.js';
import type { ServiceRules, ServiceUpdate } from '../../manager/services/service-rules.js';
import { followsImage, isOwnImageUpdate, isRolledBackDigest } from '../../model/service/image-following.js';
import { isJob } from '../../model/service/service-mode.js';
import { imageLabel, stackOf } from '../../model/service/stack-label.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import { shortImage } from '../../model/wording.js';
import {
  endOfDigest,
  followedImageAfterRollback,
  followedImageOf,
  isLaterVersion,
  isRecordOf,
  noFollowedImage,
  remembersImages,
  rolledBackImagesOf,
} from './followed-image.js';
import { imageLabels } from './labels.js';
import { withObservedPin } from './observed-pins.js';
import { withImageUpdate } from './report/image-update.js';
import { awaitsTrialRun } from './scheduled-trial.js';
import { imageOfSpec, isSameImage, withImageNamed } from './spec-image.js';
import { followWarnings } from './warnings.js';

/** A stack's rollback to an image from before so many updates brings that one. */
const replaced_max = 100;

export const imageUpdateRules: ServiceRules = {
  updated: (after, update) => updated(withObservedPin(after, update), update),
  specWarnings: followWarnings,
  warnings: imageWarnings,
  shown: withImageUpdate,
};

function updated(after: Service, update: ServiceUpdate): Service {
  const { before, given, now } = update;
  if (update.isAutomatic) return withImageOnTrial(after, update);
  const isOutdated = keepsPresentImage(update);
  const service = isOutdated ? withPresentImage(after, before) : after;
  if (!remembersImages(after.Spec)) return { ...service, FollowedImage: replacedImagesOf(before, service.Spec) };
  if (given === undefined || (update.isRestored && !isOutdated) || goesBack(before, service.Spec!))
    return { ...service, FollowedImage: followedImageAfterRollback(before, service.Spec, now) };
  if (before.FollowedImage === null) return service;
  const [state, image] = [before.FollowedImage, imageOfSpec(service.Spec)];
  if (!isSameImage(image, imageOfSpec(before.Spec))) {
    const RolledBack = state.RolledBack.filter((one) => !isRecordOf(one, image));
    return { ...service, FollowedImage: { ...noFollowedImage, RolledBack } };
  }
  if (!isUndecided(update)) return { ...service, FollowedImage: { ...state, IsOnTrial: false } };
  return { ...service, PreviousSpec: specBeforeTrial(before, service.Spec!) };
}

function keepsPresentImage({ before, given, isRestored, restoresImage }: ServiceUpdate): boolean {
  if (given === undefined || restoresImage) return false;
  return isRestored ? wasReplacedByLeader(before, given) : remembersImages(given) && isOutdatedFile(before, given);
}

/** What a service remembers without the label. That of a stack also knows the images before the leader's: its history still has them. */
function replacedImagesOf(before: Service, spec: ServiceSpec | null): Service['FollowedImage'] {
  const { Replaced, TakenAt } = followedImageOf(before);
  const hasLeadersImage = Replaced.length > 0 && isSameImage(imageOfSpec(spec), imageOfSpec(before.Spec));
  const rolledBack = rolledBackImagesOf(before, spec);
  return hasLeadersImage && stackOf(before) !== ''
    ? { ...(rolledBack ?? noFollowedImage), Replaced, TakenAt }
    : rolledBack;
}

function withImageOnTrial(after: Service, { view, before, now }: ServiceUpdate): Service {
  const { RolledBack, Replaced: earlier } = followedImageOf(before);
  const Replaced = [...new Set([...earlier, endOfDigest(imageOfSpec(before.Spec)!.digest)])].slice(-replaced_max);
  return {
    ...after,
    ...(awaitsTrialRun(view, before) && { PreviousSpec: before.PreviousSpec }), // a rollback must lead to a spec that has run
    FollowedImage: { ...noFollowedImage, TakenAt: new Date(now).toISOString(), IsOnTrial: true, RolledBack, Replaced },
  };
}

/** Scaling or a deployment in the middle of the leader's update must not make the new image the one to go back to. What replaces no task stays. */
function specBeforeTrial(before: Service, spec: ServiceSpec): ServiceSpec {
  const [previous, { ContainerSpec, ImagePin }] = [before.PreviousSpec!, spec.TaskTemplate!];
  const apartFromImage = { ...before, Spec: withImageNamed(previous, ContainerSpec!.Image, ImagePin) };
  return replacesTasks(apartFromImage, spec) ? previous : { ...spec, TaskTemplate: previous.TaskTemplate };
}

/** Whether the spec is from a compose file that names the image as it did last time, and the service knows better by now. */
function isOutdatedFile(before: Service, given: ServiceSpec): boolean {
  const written = given.Labels[imageLabel];
  // `service update` sends back what it has read, with the runtime that was stored as a default. No client makes one of a file.
  if (written === undefined || written !== before.Spec?.Labels[imageLabel] || given.TaskTemplate?.Runtime) return false;
  const [asked, present] = [imageOfSpec(given), imageOfSpec(before.Spec)];
  if (!asked || asked.repository !== present?.repository) return false;
  const isTaken = followedImageOf(before).TakenAt !== '';
  // What the leader has taken stays, also if the file follows less from now on.
  const follow = isTaken ? 'minor' : imageLabels.follow.read(given.Labels);
  if (asked.tag !== present.tag) return isLaterVersion(present.tag, asked.tag, follow);
  // Any other digest is the one that the client has just found, and so the newest.
  return isRolledBackDigest(before, asked.digest) || (isTaken && (asked.digest === '' || written.includes('@')));
}

/** Of a spec that a stack's rollback restores. That takes deployments back: a database must not lose months of updates because another service has failed. */
function wasReplacedByLeader(before: Service, restored: ServiceSpec): boolean {
  const [asked, { Replaced }] = [imageOfSpec(restored), followedImageOf(before)];
  if (!asked || Replaced.length === 0 || restored.Labels[imageLabel] !== before.Spec?.Labels[imageLabel]) return false;
  // The leader leaves neither a repository nor a major version: a user has named such an image.
  const present = imageOfSpec(before.Spec);
  if (asked.repository !== present?.repository) return false;
  if (asked.tag !== present.tag && !isLaterVersion(present.tag, asked.tag, 'minor')) return false;
  return asked.digest === '' || Replaced.includes(endOfDigest(asked.digest));
}

function withPresentImage(after: Service, before: Service): Service {
  const { ContainerSpec, ImagePin, Placement } = before.Spec!.TaskTemplate!;
  const Spec = withImageNamed(after.Spec!, ContainerSpec!.Image, ImagePin);
  // Clients send those of the image that they have found, if any, and Shoal's the file's.
  const template = Spec.TaskTemplate!;
  const isOfOtherImage = isRolledBackDigest(before, imageOfSpec(after.Spec)?.digest);
  if (Placement?.Platforms.length && (isOfOtherImage || !template.Placement?.Platforms.length)) {
    const { Constraints = [], Preferences = [], MaxReplicas = 0 } = template.Placement ?? {};
    template.Placement = { Constraints, Preferences, MaxReplicas, Platforms: Placement.Platforms };
  }
  return { ...after, Spec };
}

/** Whether a user asks for an earlier image, which the leader must not replace at once with the present one. Digests have no order but the service's own. */
function goesBack({ Spec, PreviousSpec }: Service, spec: ServiceSpec): boolean {
  const [asked, present] = [imageOfSpec(spec), imageOfSpec(Spec)];
  if (!asked || asked.repository !== present?.repository || !followsImage(Spec?.Labels)) return false;
  if (asked.tag !== present.tag) return isLaterVersion(present.tag, asked.tag, imageLabels.follow.read(spec.Labels));
  return asked.digest !== '' && asked.digest !== present.digest && isSameImage(asked, imageOfSpec(PreviousSpec));
}

/** Whether the leader's update can still fail. */
function isUndecided({ before, view }: ServiceUpdate): boolean {
  const { UpdateStatus: status } = before;
  if (awaitsTrialRun(view, before)) return true;
  if (!isOwnImageUpdate(before) || before.PreviousSpec === null || isJob(before.Spec?.Mode)) return false;
  if (status !== null) return isUpdating(status) || isPaused(status);
  return ![...view.tasksOfService(before.ID)].some(({ SpecVersion }) => SpecVersion === before.SpecVersion);
}

function imageWarnings(after: Service, before: Service, given: ServiceSpec, isRestored = false): string[] {
  const [{ Name }, asked] = [given, given.TaskTemplate?.ContainerSpec?.Image];
  const present = before.Spec?.TaskTemplate?.ContainerSpec?.Image;
  if (asked !== present && wasReplacedByLeader(before, given)) {
    const [isKept, image] = [isSameImage(imageOfSpec(after.Spec), imageOfSpec(before.Spec)), shortImage(present ?? '')];
    if (isKept && isRestored) {
      const pinned = given.TaskTemplate?.ImagePin?.Digest;
      const downgrade = `shoal service update --image ${asked}${pinned ? `@${pinned}` : ''} ${Name}`;
      return [`service ${Name} keeps ${image} from an automatic update. To downgrade it: ${downgrade}`];
    }
    if (!isKept && !remembersImages(given) && isOutdatedFile(before, given))
      return [
        `service ${Name} loses its automatic update to ${image}: the file names ${given.Labels[imageLabel]}, and has no label ${imageLabels.follow}`,
      ];
  }
  if (!followsImage(after.Spec?.Labels)) return [];
  if (isOutdatedFile(before, given) && isRolledBackDigest(before, imageOfSpec(given)?.digest)) {
    const again = `shoal service update --image ${asked} ${Name}`;
    return [`service ${Name} keeps its image: the image in the registry was rolled back. To retry it: ${again}`];
  }
  if (!goesBack(before, after.Spec!)) return [];
  return [`service ${Name} is reverted from ${present}, and will not be updated to that image again automatically`];
}
