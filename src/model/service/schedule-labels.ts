import { type LabelMap, labelGroup, labelRow } from '../labels/label-row.js';
import { durationFrom, oneOf, parseTimezone } from '../labels/label-values.js';
import type { ServiceSpec } from '../types.js';
import { cronjobLabels, isEndingCronjob } from './cronjob.js';
import { followLabelName, followsImage } from './image-following.js';
import { isMovableName, withoutDigestOfTag } from './image-name.js';
import { isJob } from './service-mode.js';

const parseDeadline = durationFrom('1ns', 'a duration such as 10m, which must be more than 0');

/** The schedule of a job that runs only when it is asked to. */
export const manualSchedule = 'manual';

/** The labels by which a service runs at planned times. */
export const scheduleLabels = labelGroup('times', {
  // validation.ts checks the expression, as that needs a package.
  times: labelRow('shoal.schedule', String, {
    flag: 'schedule',
    help: 'Run the service as a job on a cron schedule, such as "0 3 * * *" or "@every 1h", or only on request ("manual")',
    example: '0 3 * * *',
    guide: 'schedules.md',
  }),
  timezone: labelRow('shoal.schedule.timezone', parseTimezone, {
    flag: 'schedule-timezone',
    help: 'Time zone of the schedule, such as "Europe/Berlin"',
    default: 'UTC',
    otherMain: cronjobLabels.schedule,
  }),
  overlap: labelRow('shoal.schedule.overlap', oneOf('skip', 'allow', 'replace'), {
    flag: 'schedule-overlap',
    help: 'What to do when a run is due while the previous run is still active ("skip", "allow", "replace")',
    default: 'skip',
  }),
  deadline: labelRow('shoal.schedule.deadline', parseDeadline, {
    flag: 'schedule-deadline',
    help: 'Skip scheduled runs that cannot start within this time, such as "10m"',
    example: '10m',
  }),
  image: labelRow('shoal.schedule.image', oneOf('pinned', 'current'), {
    flag: 'schedule-image',
    help: 'Image for scheduled runs: the image "pinned" at deployment, or the "current" image of the tag',
    default: 'pinned',
    otherMain: cronjobLabels.schedule,
    conflict(value, { Labels, TaskTemplate }) {
      if (value !== 'current') return undefined;
      if (followsImage(Labels)) return `cannot be current together with ${followLabelName}`;
      const hasTag = isMovableName(withoutDigestOfTag(TaskTemplate?.ContainerSpec?.Image ?? ''));
      return hasTag ? undefined : 'needs an image that is named with a tag, not only by its digest or ID';
    },
  }),
  suspend: labelRow('shoal.schedule.suspend', oneOf('true', 'false'), {
    flag: 'schedule-suspend',
    help: 'Suspend the schedule ("true", "false")',
    default: 'false',
  }),
});

export type OverlapRule = ReturnType<typeof scheduleLabels.overlap.read>;

/** Whether tasks are only started by a schedule. Such a service is a job, whatever mode its spec asked for. */
export function isScheduledJob(labels: Readonly<Record<string, string>>): boolean {
  return labels[scheduleLabels.times.name] !== undefined;
}

/** The cron expression: that of our label, or that of swarm-cronjob's, also while it is not enabled. */
export function scheduleTextOf(labels: LabelMap | undefined): string | undefined {
  return labels?.[scheduleLabels.times.name] ?? labels?.[cronjobLabels.schedule];
}

/** Whether the service has runs, and `--force` starts one. */
export const hasSchedule = (labels: LabelMap): boolean => scheduleTextOf(labels) !== undefined;

/** Whether the service has no tasks between its runs. */
export const hasEndingRuns = (spec: ServiceSpec | null): boolean => isJob(spec?.Mode) || isEndingCronjob(spec);

/** Whether the image's tag is looked up before each scheduled run. */
export function runsCurrentImage(Labels: Readonly<Record<string, string>>): boolean {
  return Labels[scheduleLabels.image.name] === 'current' && hasSchedule(Labels);
}
