import { imageFallbackOf } from '../../manager/images/decide-pin.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import type { ImageUpdateState, OperationInit, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { lossOfImageUpdate } from '../data-guard/unattended-losses.js';
import { backupsBeforeChange } from '../volume-data/backups/before-change.js';
import { whyBusy } from './busy.js';
import type { ImageCandidate, ImageFindings } from './checks/findings.js';
import { followedImageOf, nextTryOf, rollbackAgainst } from './followed-image.js';
import { type FollowPolicy, followPolicyOf, imageLabels, retryDelay_ms } from './labels.js';
import { windowOpensAt } from './window.js';

export type ImageVerdictCode = Exclude<ImageUpdateState, 'off'>;

/** What happens next to a service that follows its image, and why. Times are in milliseconds since 1970. */
export interface ImageVerdict {
  code: ImageVerdictCode;
  /** For people; it names neither the service nor the candidate, nor `changesAt_ms`. */
  message: string;
  /** The newer image that it is about. `image` is `repository:tag@digest`. */
  candidate?: { image: string; tag: string; digest: string; firstSeen_ms: number } | undefined;
  /** When it becomes another verdict although nothing else changes. */
  changesAt_ms?: number | undefined;
  /** Of `check-failed`, `rolled-back`, `reported` and `backup-failed`: since when that is so. */
  since_ms?: number | undefined;
  /** Of `backing-up` and `backup-failed`: what begins the backups that are due. */
  operations?: OperationInit[] | undefined;
}

/** Undefined: the service follows no image. `findings`: those of `findingsOf`, or of a question that was just asked. */
export function imageVerdictOf(
  view: View,
  service: Service,
  findings: ImageFindings | undefined,
  now_ms: number,
): ImageVerdict | undefined {
  const policy = followPolicyOf(service.Spec);
  if (policy === undefined) return undefined;
  if (findings === undefined) {
    const failure = imageFallbackOf(service)?.Cause;
    const message = failure
      ? `it runs a node's image, and is followed once its registry confirms that image: ${failure}`
      : 'its image was built or loaded on a node, so no registry is checked';
    return { code: 'no-registry', message };
  }
  const choice = chooseCandidate(service, policy, findings, now_ms);
  if (findings.failure !== undefined) {
    const { message, since_ms } = findings.failure;
    return { code: 'check-failed', message, since_ms, candidate: choice.candidate };
  }
  if (choice.code !== 'due') return choice;
  if (policy.action === 'report') {
    const since_ms = choice.candidate!.firstSeen_ms + policy.minAge_ms;
    return {
      ...choice,
      code: 'reported',
      message: `the image is only reported: ${imageLabels.action} is report`,
      since_ms,
    };
  }
  const loss = lossOfImageUpdate(view, service, choice.candidate!.image);
  if (loss) return { ...choice, code: 'reported', message: loss, since_ms: choice.candidate!.firstSeen_ms };
  const hold = holdOf(view.all ?? view, service, policy, now_ms);
  return { ...choice, ...hold, changesAt_ms: hold?.changesAt_ms ?? choice.changesAt_ms };
}

/** `due` with the newest image that may be taken, or why there is none. */
function chooseCandidate(
  service: Service,
  { action, minAge_ms }: FollowPolicy,
  { registry, repository, present, candidates, otherSuffix, answered_ms }: ImageFindings,
  now_ms: number,
): ImageVerdict {
  if (answered_ms === undefined) return { code: 'unchecked', message: `${registry} has not responded yet` };
  if (candidates.length === 0 && otherSuffix)
    return { code: 'other-suffix', message: `${otherSuffix} is newer, but is skipped because its suffix differs` };
  if (candidates.length === 0) return { code: 'up-to-date', message: `${registry} has nothing newer` };
  const named = (one: ImageCandidate) => ({ ...one, image: `${repository}:${one.tag}@${one.digest}` });
  // An update gives the service a digest, once. A report would be made for ever, and may be false.
  const newer = candidates.filter(({ tag }) => action === 'update' || present.digest !== '' || tag !== present.tag);
  if (newer.length === 0)
    return { code: 'unchecked', message: 'it has no digest to compare: update it once with --image' };
  const rollbackOf = (one: ImageCandidate) =>
    rollbackAgainst(service, { ...one, repository }, one.firstSeen_ms, now_ms);
  const untried = newer.filter((one) => rollbackOf(one) === undefined);
  if (untried.length === 0) {
    const unpulled = newer.find((one) => rollbackOf(one)!.FailedPulls > 0);
    const candidate = named(unpulled ?? newer[0]!);
    const rollback = rollbackOf(candidate)!;
    const left = { candidate, since_ms: Date.parse(rollback.At) };
    if (!unpulled) return { code: 'rolled-back', message: 'the image was rolled back, and is not retried', ...left };
    const message = 'a node could not pull the image, and the update will be retried';
    return { code: 'pull-failed', message, ...left, changesAt_ms: nextTryOf(service, rollback) };
  }
  const ripeAt = ({ firstSeen_ms }: ImageCandidate) => (minAge_ms === 0 ? 0 : firstSeen_ms + minAge_ms);
  const at = untried.findIndex((one) => ripeAt(one) <= now_ms);
  const [next] = (at < 0 ? untried : untried.slice(0, at)).toSorted((a, b) => ripeAt(a) - ripeAt(b));
  const retries = newer.flatMap((one) => rollbackOf(one) ?? []).map((one) => nextTryOf(service, one));
  const changesAt_ms = earliestOf([...(next ? [ripeAt(next)] : []), ...retries.filter(Number.isFinite)]);
  if (at >= 0) return { code: 'due', message: 'the update begins now', candidate: named(untried[at]!), changesAt_ms };
  return {
    code: 'too-young',
    message: `the image is younger than ${imageLabels.minAge}`,
    candidate: named(next!),
    changesAt_ms,
  };
}

/** What keeps an update from beginning now. */
function holdOf(view: View, service: Service, policy: FollowPolicy, now_ms: number): ImageVerdict | undefined {
  const { BackupsFrom, HasMissedWindow } = followedImageOf(service);
  const opens_ms = policy.window ? windowOpensAt(policy.window, policy.timezone, now_ms) : now_ms;
  if (opens_ms > now_ms) {
    const times = `${service.Spec?.Labels[imageLabels.window.name]} (${policy.timezone})`;
    const message = `updates begin only at ${times}`;
    const isLate = policy.backup !== 'off' && (HasMissedWindow || BackupsFrom !== '');
    if (!isLate) return { code: 'outside-window', message, changesAt_ms: opens_ms };
    return {
      code: 'backup-late',
      message: `${message}, and the backup did not succeed in time`,
      changesAt_ms: opens_ms,
    };
  }
  const busy = whyBusy(view, service);
  if (busy !== undefined) return { code: 'busy', message: busy };
  if (policy.backup === 'off') return undefined;
  const from_ms = Math.min(Date.parse(BackupsFrom) || now_ms, now_ms);
  const retry_ms = retryDelay_ms(service.Spec?.Labels);
  const backups = backupsBeforeChange(view, service, { from_ms, now_ms, retry_ms });
  if (backups === undefined) return undefined;
  const { failure, operations, retryAt_ms: changesAt_ms } = backups;
  if (failure === undefined) return { code: 'backing-up', message: 'its volumes are backed up first', operations };
  const message = `the backup before its update has failed: ${failure}`;
  return { code: 'backup-failed', message, operations, changesAt_ms, since_ms: from_ms };
}
