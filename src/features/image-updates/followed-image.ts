import type { FollowedImage, RolledBackImage, Service, ServiceSpec } from '../../model/types.js';
import { followsImage, imageLabels } from './labels.js';
import { imageOfSpec, isSameImage, type SpecImage } from './spec-image.js';
import { newerVersions } from './versions.js';

// What a service remembers of its images. It is part of the service, so that it changes in one transaction with the spec.

/** Only images that are newer than the present one matter, and a registry has few of those. */
const rolledBack_max = 10;

/** Also with `off`: a pause in following forgets nothing. */
export const remembersImages = (spec: ServiceSpec | null): boolean =>
  imageLabels.follow.read(spec?.Labels) !== undefined;

export const followedImageOf = ({ FollowedImage }: Service): FollowedImage =>
  FollowedImage ?? { TakenAt: '', IsOnTrial: false, RolledBack: [], BackupsFrom: '' };

/** Whether the update that replaces the service's tasks now is one that the leader began for a newer image. */
export const isOwnImageUpdate = ({ FollowedImage, UpdateStatus }: Service): boolean =>
  FollowedImage?.IsOnTrial === true && !UpdateStatus?.Restart;

/** What the service remembers once it has gone back to `spec`. `now_ms`: milliseconds since 1970. */
export function followedImageAfterRollback(
  service: Service,
  spec: ServiceSpec | null,
  now_ms: number,
): FollowedImage | null {
  if (!remembersImages(spec)) return null;
  const [left, image] = [imageOfSpec(service.Spec), imageOfSpec(spec)];
  const state = { ...followedImageOf(service), IsOnTrial: false };
  if (left === undefined || isSameImage(left, image)) return service.FollowedImage && state;
  const added = { Repository: left.repository, Tag: left.tag, Digest: left.digest, At: new Date(now_ms).toISOString() };
  const others = state.RolledBack.filter((one) => !isRecordOf(one, left) && !isRecordOf(one, image));
  return { ...state, RolledBack: [...others, added].slice(-rolledBack_max), BackupsFrom: '' };
}

export function isRecordOf({ Repository, Tag, Digest }: RolledBackImage, image: SpecImage | undefined): boolean {
  return Repository === image?.repository && (Digest === '' ? Tag === image.tag : Digest === image.digest);
}

export function isRolledBackDigest(service: Service | undefined, digest: string | undefined): boolean {
  if (!digest || !followsImage(service?.Spec?.Labels)) return false;
  return service?.FollowedImage?.RolledBack.some(({ Digest }) => Digest === digest) ?? false;
}

/**
 * The rollback that speaks against an image, which the cluster has seen since `firstSeen_ms`. That is also one from a later version, if the image was
 * there by then: else one rollback would be followed by an update to each version in between, most of which have the same fault.
 */
export function rollbackAgainst(service: Service, image: SpecImage, firstSeen_ms: number): RolledBackImage | undefined {
  const [present, follow] = [imageOfSpec(service.Spec), imageLabels.follow.read(service.Spec?.Labels)];
  return service.FollowedImage?.RolledBack.findLast((one) => {
    if (one.Repository !== image.repository) return false;
    if (one.Digest === image.digest) return true;
    if (firstSeen_ms > Date.parse(one.At)) return false;
    return isRecordOf(one, image) || (image.tag !== present?.tag && isLaterVersion(one.Tag, image.tag, follow));
  });
}

/** Whether a service with this value of the label gets from the tag `than` to `tag`. */
export function isLaterVersion(tag: string, than: string, follow: string | undefined): boolean {
  return (follow === 'patch' || follow === 'minor') && newerVersions(than, follow, [tag]).length > 0;
}
