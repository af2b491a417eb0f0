import { usesGroup } from '../../model/labels/label-row.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import { isScheduledJob, type OverlapRule, scheduleLabels } from './labels.js';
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
    schedule = parseLabels(service.Spec!);
    known.set(labels, schedule);
  }
  return schedule ?? undefined;
}

function parseLabels(spec: ServiceSpec): ServiceSchedule | null {
  try {
    if (!isScheduledJob(spec.Labels)) return parseCronjobLabels(spec.Labels, isJob(spec.Mode));
    return usesGroup(scheduleLabels, spec) ? parseOwnLabels(spec.Labels) : null;
  } catch {
    return null;
  }
}

function parseOwnLabels(labels: Labels): ServiceSchedule {
  const { times, timezone, overlap, deadline, suspend } = scheduleLabels;
  return {
    times: parseSchedule(times.read(labels)!, timezone.read(labels)),
    overlap: overlap.read(labels),
    deadline_ms: deadline.read(labels) ?? Number.POSITIVE_INFINITY,
    isSuspended: suspend.read(labels) === 'true',
    isOfTool: false,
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
