import type { LabelMap } from '../labels/label-row.js';
import type { Service } from '../types.js';

export const followLabelName = 'shoal.image.follow';
export const followModes = ['digest', 'patch', 'minor'] as const;

export const followsImage = (labels: LabelMap | null | undefined): boolean =>
  followModes.some((mode) => mode === labels?.[followLabelName]);

/** Whether the update that replaces the service's tasks now is one that the leader began for a newer image. */
export const isOwnImageUpdate = ({ FollowedImage, UpdateStatus }: Service): boolean =>
  FollowedImage?.IsOnTrial === true && !UpdateStatus?.Restart;

export function isRolledBackDigest(service: Service | undefined, digest: string | undefined): boolean {
  if (!digest || !followsImage(service?.Spec?.Labels)) return false;
  return service?.FollowedImage?.RolledBack.some((one) => one.Digest === digest && one.FailedPulls === 0) ?? false;
}
