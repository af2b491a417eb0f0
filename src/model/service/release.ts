import { isOneOf } from '../collections.js';
import { hasReason } from '../reasons/reasons.js';
import { awaitsPorts } from '../task/readiness.js';
import { isLaterState } from '../task/task-states.js';
import type {
  DeploymentOutcome,
  Release,
  ReleaseDefaults,
  ReleasePhase,
  Service,
  ServiceSpec,
  Task,
} from '../types.js';
import { optionLabel } from './container-options/container-options.js';
import { httpCheckKey } from './container-options/http-check.js';
import { monitor_ms_default } from './policy-defaults.js';
import { scheduleOf } from './schedule.js';
import { isJob } from './service-mode.js';

// What follows from a release for its services. See docs/decisions/0118-releases-are-objects.md.

/** How long a task must run that offers no evidence that it works. */
const withoutEvidence_ms = 2_000;

/** Whether a command that waits for the release has no outcome yet. */
export const isUndecided = (release: { Phase?: ReleasePhase | undefined } | undefined): boolean =>
  isOneOf(release?.Phase, ['rolling', 'comparing', 'reverting']);

/** Whether the service has the spec from before its release. */
export const hasGoneBack = ({ OpenRelease }: Service): boolean => isOneOf(OpenRelease?.Step, ['compared', 'undone']);

/** False for a release that changes only what running tasks take over, such as a route. */
export const hasNewTaskSpec = ({ OpenRelease, SpecVersion }: Service): boolean =>
  SpecVersion > (OpenRelease?.FormerSpecVersion ?? Number.POSITIVE_INFINITY);

export const isReleaseTask = ({ OpenRelease }: Service, task: Task): boolean =>
  task.SpecVersion > (OpenRelease?.FormerSpecVersion ?? Number.POSITIVE_INFINITY);

export const runsToEnd = (service: Service): boolean => isJob(service.Spec!.Mode) || scheduleOf(service) !== undefined;

/** A stated monitoring period replaces the watch. */
export function isWatched(service: Service): boolean {
  const { Monitor, FailureAction } = service.Spec!.UpdateConfig ?? {};
  return !runsToEnd(service) && !Monitor && FailureAction !== 'continue';
}

/** Both specs that a rollback may lead to, with a change that is to outlast it. */
export function withFormerSpecs(
  { PreviousSpec, OpenRelease }: Service,
  change: (spec: ServiceSpec) => ServiceSpec,
): Pick<Service, 'PreviousSpec' | 'OpenRelease'> {
  return {
    PreviousSpec: PreviousSpec && change(PreviousSpec),
    OpenRelease: OpenRelease?.OtherSpec ? { ...OpenRelease, OtherSpec: change(OpenRelease.OtherSpec) } : OpenRelease,
  };
}

/** What the history shows of a release. */
export function outcomeOf({ Phase, WatchedUntil, Fault, Remark }: Release): DeploymentOutcome {
  if (Phase === 'rolled-back')
    return { State: 'failed', Message: `rolled back: ${Fault?.Message}`, IsRolledBack: true };
  if (Phase === 'failed') return { State: 'failed', Message: `${Fault?.Message}${Remark && `. ${Remark}`}` };
  if (Phase === 'superseded') return { State: Fault ? 'failed' : 'superseded', Message: Fault?.Message ?? '' };
  return { State: WatchedUntil ? 'succeeded' : 'pending', Message: '' };
}

/** For display. The plan of a deployment also knows the data and the history of the service. */
export function releaseDefaultsOf({ Release, Spec }: Service): ReleaseDefaults | undefined {
  if (!Release || isJob(Spec!.Mode)) return undefined;
  const { Order, FailureAction } = Spec!.UpdateConfig ?? {};
  return {
    Order: Order ? '' : Release.StopFirstCause ? 'stop-first' : 'start-first',
    FailureAction: FailureAction ? '' : 'rollback',
  };
}

/** Within this time the end of a new task fails its update, unless the service says otherwise. */
export const defaultMonitor_ms = ({ Release }: Pick<Service, 'Release'>): number =>
  Release ? withoutEvidence_ms : monitor_ms_default;

/** Whether a release need not wait for the running task any longer: it has passed its probe or health check, or listens. */
export function hasEvidence({ Release, Spec: wanted }: Service, task: Task): boolean {
  if (!Release || wanted!.UpdateConfig?.Monitor || awaitsPorts(task)) return false;
  const { Healthcheck, OptionLabels = {} } = task.Spec?.ContainerSpec ?? {};
  const { Ports = [], Probe } = task.Status?.Listening ?? {};
  if (task.Probe?.Requests.length) return Boolean(Probe?.Results.length);
  return Ports.length > 0 || /^CMD/.test(Healthcheck?.Test[0] ?? '') || optionLabel(httpCheckKey) in OptionLabels;
}

/** For a node to compare the files of a task. */
export const dataScan_ms_max = 15_000;
/** Includes the import of the helper image, which a node's first check needs. */
export const dataCheck_ms_max = 60_000;

/** Unless its node has found its data unchanged. A task that was told to start may be running before its node says so. */
export function mayHaveWritten({ NodeID, DesiredState, Status }: Task): boolean {
  if (NodeID === '' || Status?.IsDataUnchanged) return false;
  if (Status?.RunningAt || Status?.LocalRestarts) return true;
  if (Status?.State === 'rejected' || hasReason(Status, 'start-failed')) return false;
  return DesiredState === 'running' || isLaterState(Status?.State ?? '', 'ready');
}
