import { memoized } from '../../model/collections.js';
import { type LabelMap, labelGroup, labelRow } from '../../model/labels/label-row.js';
import { durationFrom, oneOf, parseTimezone } from '../../model/labels/label-values.js';
import { followLabelName, followModes, followsImage } from '../../model/service/image-following.js';
import type { ServiceSpec } from '../../model/types.js';
import { imageOfSpec } from './spec-image.js';
import { type VersionStep, whyNoVersions } from './versions.js';
import { parseWindow, type WeeklyWindow } from './window.js';

/** The labels by which a service follows newer images. */
export const imageLabels = labelGroup('follow', {
  follow: labelRow(followLabelName, oneOf(...followModes, 'off'), {
    flag: 'image-follow',
    help: 'Update the service automatically when its tag points to a new image ("digest"), or also to newer "patch" or "minor" versions',
    guide: 'image-updates.md',
    conflict: (follow, spec) => (follow === 'off' ? undefined : whyNotFollowed(follow, spec)),
  }),
  action: labelRow('shoal.image.action', oneOf('update', 'report'), {
    flag: 'image-action',
    help: 'Action when a newer image is found: "update" the service, or only "report" the image in "shoal status"',
    default: 'update',
  }),
  window: labelRow('shoal.image.window', parseWindow, {
    flag: 'image-window',
    help: 'Maintenance window in which automatic image updates may start, such as "Sat,Sun 02:00-05:00"',
    example: 'Sat,Sun 02:00-05:00',
  }),
  timezone: labelRow('shoal.image.timezone', parseTimezone, {
    flag: 'image-timezone',
    help: 'Time zone of the image update window, such as "Europe/Berlin"',
    default: 'UTC',
  }),
  minAge: labelRow('shoal.image.min-age', durationFrom('0s', 'a duration such as 72h'), {
    flag: 'image-min-age',
    help: 'Minimum time between discovering an image and updating to it, such as "72h"',
    default: '0s',
  }),
  interval: labelRow('shoal.image.interval', durationFrom('1s', 'a duration such as 6h, at least 1s'), {
    flag: 'image-interval',
    help: 'How often to check the registry for a new image',
    default: '1h',
  }),
  backup: labelRow('shoal.image.backup', oneOf('auto', 'off'), {
    flag: 'image-backup',
    help: 'Back up the volumes before an automatic image update, if backups are configured ("auto", "off")',
    default: 'auto',
  }),
});

export interface FollowPolicy {
  follow: VersionStep | 'digest';
  action: 'update' | 'report';
  /** Undefined: at any time. */
  window: WeeklyWindow | undefined;
  timezone: string;
  minAge_ms: number;
  interval_ms: number;
  backup: 'auto' | 'off';
}

/** After a failed backup or pull. It is a minute however short the interval of checks is: a backup may pause the service. */
export const retryDelay_ms = (labels: LabelMap | undefined): number =>
  Math.max(imageLabels.interval.read(labels), 60_000);

/** Undefined: the service follows no image. */
export function followPolicyOf(spec: { Labels?: LabelMap | null } | null | undefined): FollowPolicy | undefined {
  return spec?.Labels && followsImage(spec.Labels) ? knownPolicy(spec.Labels) : undefined;
}

type Labels = LabelMap;
/** Reading a time zone is slow, and the status asks every second. */
const knownPolicy = memoized<Labels, FollowPolicy | undefined>(readPolicy);

function readPolicy(labels: Labels): FollowPolicy | undefined {
  const follow = imageLabels.follow.read(labels);
  if (follow === undefined || follow === 'off') return undefined;
  return {
    follow,
    action: imageLabels.action.read(labels),
    window: imageLabels.window.read(labels),
    timezone: imageLabels.timezone.read(labels),
    minAge_ms: imageLabels.minAge.read(labels),
    interval_ms: imageLabels.interval.read(labels),
    backup: imageLabels.backup.read(labels),
  };
}

function whyNotFollowed(follow: FollowPolicy['follow'], spec: ServiceSpec): string | undefined {
  const image = imageOfSpec(spec);
  if (image === undefined) return 'needs an image that is named with a tag, not only by its digest or ID';
  const pullPolicy = 'shoal.pull-policy'; // its row needs Node.js, and the dashboard loads this file
  if (spec.Labels[pullPolicy] === 'never') return `cannot get newer images with ${pullPolicy}=never`;
  const why = follow === 'digest' ? undefined : whyNoVersions(image.tag, follow);
  return why && `cannot be ${follow}: ${why}`;
}
