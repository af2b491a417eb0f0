import { exponentialDelay } from '../../model/async/backoff.js';
import { hasReason } from '../../model/reasons/reasons.js';
import type { FollowedImage, Reason, RolledBackImage, Service, ServiceSpec } from '../../model/types.js';
import { imageLabels, retryDelay_ms } from './labels.js';
import { imageOfSpec, isSameImage, type SpecImage } from './spec-image.js';
import { newerVersions } from './versions.js';

// What a service remembers of its images. It is part of the service, so that it changes in one transaction with the spec.

/** Only images that are newer than the present one matter, and a registry has few of those. */
const rolledBack_max = 10;
/** An image that lacks a node's platform fails for good, and each attempt may take a backup. */
const pullRetry_ms_max = 7 * 86_400_000;

export const noFollowedImage: FollowedImage = {
  TakenAt: '',
  IsOnTrial: false,
  RolledBack: [],
  BackupsFrom: '',
  HasMissedWindow: false,
  Replaced: [],
};

/** Also with `off`: a pause in following forgets nothing. */
export const remembersImages = (spec: ServiceSpec | null): boolean =>
  imageLabels.follow.read(spec?.Labels) !== undefined;

export const followedImageOf = ({ FollowedImage }: Service): FollowedImage => FollowedImage ?? noFollowedImage;

/** As in `Replaced`. */
export const endOfDigest = (digest: string): string => digest.slice(-12);

/** What a service remembers with a `spec` that lacks the label: the label may come back, and must not bring an image that was rolled back. */
export function rolledBackImagesOf(service: Service, spec: ServiceSpec | null): FollowedImage | null {
  const RolledBack = followedImageOf(service).RolledBack.filter((one) => !isRecordOf(one, imageOfSpec(spec)));
  return RolledBack.length > 0 ? { ...noFollowedImage, RolledBack } : null;
}

/** What the service remembers once it has gone back to `spec`. `now_ms`: milliseconds since 1970. `Reasons`: why its update has failed. */
export function followedImageAfterRollback(
  service: Service,
  spec: ServiceSpec | null,
  now_ms: number,
  Reasons: readonly Reason[] = [],
): FollowedImage | null {
  if (!remembersImages(spec)) return rolledBackImagesOf(service, spec);
  const [left, image] = [imageOfSpec(service.Spec), imageOfSpec(spec)];
  const state = { ...followedImageOf(service), IsOnTrial: false };
  if (left === undefined || isSameImage(left, image)) return service.FollowedImage && state;
  const pullsBefore = state.RolledBack.find((one) => isRecordOf(one, left))?.FailedPulls ?? 0;
  const added = {
    Repository: left.repository,
    Tag: left.tag,
    Digest: left.digest,
    At: new Date(now_ms).toISOString(),
    FailedPulls: hasReason({ Reasons }, 'image-unavailable') ? pullsBefore + 1 : 0,
  };
  const others = state.RolledBack.filter((one) => !isRecordOf(one, left) && !isRecordOf(one, image));
  return { ...state, RolledBack: [...others, added].slice(-rolledBack_max), BackupsFrom: '' };
}

export function isRecordOf({ Repository, Tag, Digest }: RolledBackImage, image: SpecImage | undefined): boolean {
  return Repository === image?.repository && (Digest === '' ? Tag === image.tag : Digest === image.digest);
}

/** When the image may be tried again, in milliseconds since 1970: never, unless a node could not get it, which says nothing against it. */
export function nextTryOf({ Spec }: Service, { At, FailedPulls }: RolledBackImage): number {
  if (FailedPulls === 0) return Number.POSITIVE_INFINITY;
  return Date.parse(At) + exponentialDelay(FailedPulls, retryDelay_ms(Spec?.Labels), pullRetry_ms_max);
}

/**
 * The rollback that speaks against an image, which the cluster has seen since `firstSeen_ms`. That is also one from a later version, if the image was
 * there by then: else one rollback would be followed by an update to each version in between, most of which have the same fault.
 */
export function rollbackAgainst(
  service: Service,
  image: SpecImage,
  firstSeen_ms: number,
  now_ms: number,
): RolledBackImage | undefined {
  const [present, follow] = [imageOfSpec(service.Spec), imageLabels.follow.read(service.Spec?.Labels)];
  return service.FollowedImage?.RolledBack.findLast((one) => {
    if (one.Repository !== image.repository || nextTryOf(service, one) <= now_ms) return false;
    if (one.Digest === image.digest) return true;
    if (firstSeen_ms > Date.parse(one.At)) return false;
    return isRecordOf(one, image) || (image.tag !== present?.tag && isLaterVersion(one.Tag, image.tag, follow));
  });
}

/** Whether a service with this value of the label gets from the tag `than` to `tag`. */
export function isLaterVersion(tag: string, than: string, follow: string | undefined): boolean {
  return (follow === 'patch' || follow === 'minor') && newerVersions(than, follow, [tag]).length > 0;
}
