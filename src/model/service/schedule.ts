import { usesGroup } from '../labels/label-row.js';
import { type PlannedTimes, parseSchedule } from '../planned-times.js';
import type { Service, ServiceSpec } from '../types.js';
import { quotedValue } from '../validate/check.js';
import { cronjobLabels } from './cronjob.js';
import { isScheduledJob, manualSchedule, type OverlapRule, scheduleLabels } from './schedule-labels.js';
import { isJob } from './service-mode.js';

/** When a service runs, and how. */
export interface ServiceSchedule {
  times: PlannedTimes;
  timezone: string;
  overlap: OverlapRule;
  /** A run that could not start within this time after it was due is left out. */
  deadline_ms: number;
  isSuspended: boolean;
  /** Set by the labels of the tool swarm-cronjob, not by ours. */
  isOfTool: boolean;
  /** How many replicas a run has, of a service of that tool that is no job. */
  replicas?: number;
}

type Labels = Readonly<Record<string, string>>;

/** Labels are immutable: those of a spec never change. */
const known = new WeakMap<Labels, { toolZone: string; schedule: ServiceSchedule | undefined }>();

/** The schedule that a service's labels ask for. A malformed one, which other tools may have set, is none. */
export function scheduleOf({
  Spec,
  CronjobTimezone: toolZone = '',
}: Pick<Service, 'Spec'> & Partial<Service>): ServiceSchedule | undefined {
  if (Spec === null) return undefined;
  let entry = known.get(Spec.Labels);
  if (entry?.toolZone !== toolZone) {
    entry = { toolZone, schedule: parseLabels(Spec, toolZone) };
    known.set(Spec.Labels, entry);
  }
  return entry.schedule;
}

function parseLabels(spec: ServiceSpec, toolZone: string): ServiceSchedule | undefined {
  try {
    if (!isScheduledJob(spec.Labels)) return parseCronjobLabels(spec.Labels, isJob(spec.Mode), toolZone);
    return usesGroup(scheduleLabels, spec) ? parseOwnLabels(spec.Labels) : undefined;
  } catch {
    return undefined;
  }
}

/** The times of a service with `shoal.schedule`. Throws an Error that says what is wrong. */
export function plannedTimesOf(labels: Labels): PlannedTimes {
  const text = scheduleLabels.times.read(labels)!;
  if (text === manualSchedule) return { next: () => undefined, latest: () => undefined };
  return parseSchedule(text, scheduleLabels.timezone.read(labels));
}

function parseOwnLabels(labels: Labels): ServiceSchedule {
  const { timezone, overlap, deadline, suspend } = scheduleLabels;
  return {
    times: plannedTimesOf(labels),
    timezone: timezone.read(labels),
    overlap: overlap.read(labels),
    deadline_ms: deadline.read(labels) ?? Number.POSITIVE_INFINITY,
    isSuspended: suspend.read(labels) === 'true',
    isOfTool: false,
  };
}

/** As Go's strconv.ParseBool. */
const isTrue = (text: string | undefined) => /^(?:1|t|T|true|TRUE|True)$/.test(text ?? '');

/** The labels of the tool swarm-cronjob, with the same effects. */
function parseCronjobLabels(labels: Labels, isJobMode: boolean, toolZone: string): ServiceSchedule | undefined {
  const label = (name: string) => labels[`swarm.cronjob.${name}`];
  const text = label('schedule');
  if (!isTrue(label('enable')) || text === undefined) return undefined;
  const timezone = labels[scheduleLabels.timezone.name] ?? (toolZone || 'UTC');
  const replicas = Number(label('replicas') ?? 1);
  return {
    times: parseSchedule(text, timezone),
    timezone,
    overlap: isTrue(label('skip-running')) ? 'skip' : 'replace',
    deadline_ms: Number.POSITIVE_INFINITY,
    isSuspended: false,
    isOfTool: true,
    ...(!isJobMode && { replicas: Number.isSafeInteger(replicas) && replicas > 0 ? replicas : 1 }),
  };
}

/** Labels of swarm-cronjob that cannot be read. Docker stores them as well, so they are not refused. */
export function cronjobWarnings({ Name, Labels: labels }: ServiceSpec): string[] {
  const warnings: string[] = [];
  const check = (name: string, form: RegExp, expected: string) => {
    const text = labels[`swarm.cronjob.${name}`];
    if (text !== undefined && !form.test(text))
      warnings.push(`label swarm.cronjob.${name} is ignored: ${quotedValue(text)} is not ${expected}`);
  };
  for (const name of ['enable', 'skip-running'])
    check(name, /^(?:[01tTfF]|true|True|TRUE|false|False|FALSE)$/, 'true or false');
  check('replicas', /^[1-9]\d*$/, 'a whole number, 1 or more');
  if (!isTrue(labels[cronjobLabels.enable]) || isScheduledJob(labels)) return warnings;
  try {
    parseSchedule(labels[cronjobLabels.schedule] ?? '', 'UTC');
  } catch (thrown) {
    warnings.push(`service ${Name} gets no runs: label ${cronjobLabels.schedule}: ${(thrown as Error).message}`);
  }
  return warnings;
}
