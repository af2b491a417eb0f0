import { isJob } from '../../model/service/service-mode.js';
import type { Service } from '../../model/types.js';
import { parseDuration } from '../../model/units.js';
import { checkOneOf, fail, quotedValue } from '../../model/validate/check.js';
import { isScheduledJob, type OverlapRule, overlapRules, scheduleLabels } from './labels.js';
import { type PlannedTimes, parseSchedule } from './planned-times.js';

/** When a service runs, and how. */
export interface ServiceSchedule {
  times: PlannedTimes;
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
const known = new WeakMap<Labels, ServiceSchedule | null>();

/** The schedule that a service's labels ask for. A malformed one, which other tools may have set, is none. */
export function scheduleOf(service: Pick<Service, 'Spec'>): ServiceSchedule | undefined {
  const labels = service.Spec?.Labels;
  if (labels === undefined) return undefined;
  let schedule = known.get(labels);
  if (schedule === undefined) {
    schedule = parseLabels(labels, isJob(service.Spec?.Mode));
    known.set(labels, schedule);
  }
  return schedule ?? undefined;
}

function parseLabels(labels: Labels, isJobMode: boolean): ServiceSchedule | null {
  try {
    return isScheduledJob(labels) ? parseOwnLabels('', labels) : parseCronjobLabels(labels, isJobMode);
  } catch {
    return null;
  }
}

/** Throws `invalid-argument` on a label `shoal.schedule…` with a wrong value, or without a schedule. */
export function validateSchedule(where: string, labels: Labels): void {
  const allowed: readonly string[] = Object.values(scheduleLabels);
  for (const name of Object.keys(labels)) {
    if (!/^shoal\.schedule(?:$|\.)/.test(name)) continue;
    const path = `${where}[${quotedValue(name)}]`;
    if (!allowed.includes(name)) fail(path, `is not known; expected one of ${allowed.join(', ')}`);
    if (!isScheduledJob(labels)) fail(path, `has no effect without the label ${scheduleLabels.times}`);
  }
  if (isScheduledJob(labels)) parseOwnLabels(where, labels);
}

function parseOwnLabels(where: string, labels: Labels): ServiceSchedule {
  const at = (name: string) => `${where}[${quotedValue(name)}]`;
  const read = <T>(name: string, parse: () => T): T => {
    try {
      return parse();
    } catch (thrown) {
      fail(at(name), (thrown as Error).message);
    }
  };
  const { timezone, overlap = 'skip', deadline, suspend = 'false' } = namedValues(labels);
  const zone = timezone ?? 'UTC';
  if (timezone !== undefined) read(scheduleLabels.timezone, () => parseSchedule('@daily', zone));
  checkOneOf(at(scheduleLabels.overlap), overlap, overlapRules);
  checkOneOf(at(scheduleLabels.suspend), suspend, ['true', 'false']);
  const deadline_ms = deadline === undefined ? undefined : read(scheduleLabels.deadline, () => parseDuration(deadline));
  if (deadline_ms !== undefined && deadline_ms <= 0) fail(at(scheduleLabels.deadline), 'must be more than 0');
  return {
    times: read(scheduleLabels.times, () => parseSchedule(labels[scheduleLabels.times]!, zone)),
    overlap: overlap as OverlapRule,
    deadline_ms: deadline_ms === undefined ? Number.POSITIVE_INFINITY : deadline_ms / 1e6,
    isSuspended: suspend === 'true',
    isOfTool: false,
  };
}

function namedValues(labels: Labels) {
  return {
    timezone: labels[scheduleLabels.timezone],
    overlap: labels[scheduleLabels.overlap],
    deadline: labels[scheduleLabels.deadline],
    suspend: labels[scheduleLabels.suspend],
  };
}

/** As Go's strconv.ParseBool. */
const isTrue = (text: string | undefined) => /^(?:1|t|T|true|TRUE|True)$/.test(text ?? '');

/** The labels of the tool swarm-cronjob, with the same effects. */
function parseCronjobLabels(labels: Labels, isJobMode: boolean): ServiceSchedule | null {
  const label = (name: string) => labels[`swarm.cronjob.${name}`];
  const text = label('schedule');
  if (!isTrue(label('enable')) || text === undefined) return null;
  const replicas = Number(label('replicas') ?? 1);
  return {
    times: parseSchedule(text, 'UTC'),
    overlap: isTrue(label('skip-running')) ? 'skip' : 'replace',
    deadline_ms: Number.POSITIVE_INFINITY,
    isSuspended: false,
    isOfTool: true,
    ...(!isJobMode && { replicas: Number.isSafeInteger(replicas) && replicas > 0 ? replicas : 1 }),
  };
}
