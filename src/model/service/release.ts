import { isOneOf } from '../collections.js';
import { type Explanation, hasReason } from '../reasons/reasons.js';
import { isLaterState } from '../task/task-states.js';
import type { Release, ReleaseDefaults, Service, Task } from '../types.js';
import { monitor_ms_default } from './policy-defaults.js';
import { isJob } from './service-mode.js';

// What follows from Service.Release. A service without it is updated as in Docker Swarm.

/** A routed task has passed its probe, and the watch notices later failures. */
const routedMonitor_ms = 1_500;

/** The release that is being rolled out or watched. */
export const openReleaseOf = ({ Release }: Pick<Service, 'Release'>): Release | undefined =>
  Release?.State === 'open' ? Release : undefined;

/** Whether the release has not passed yet, and nothing was done about a failure. */
export const isReleaseUndecided = ({ Release }: Pick<Service, 'Release'>): boolean =>
  Release?.State === 'open' || Release?.State === 'failing';

export const hasFailedRelease = (service: Service | undefined): boolean =>
  isOneOf(service?.Release?.State, ['rolled-back', 'failed']);

/** Whether one deployment gave both the same image. The service that builds an image has its ID, and those that reuse it have only its name. */
export function runSameBuild({ Release: a }: Service, { Release: b }: Service): boolean {
  if (!a || !b || a.DeploymentID !== b.DeploymentID) return false;
  return a.Build === b.Build || a.Image.startsWith(`${b.Image}@`) || b.Image.startsWith(`${a.Image}@`);
}

/** False for a release that changes only what running tasks take over, such as a route. */
export const hasNewTaskSpec = ({ Release, SpecVersion }: Service): boolean =>
  SpecVersion > (Release?.FormerSpecVersion ?? Number.POSITIVE_INFINITY);

export const isReleaseTask = ({ Release }: Service, task: Task): boolean =>
  task.SpecVersion > (Release?.FormerSpecVersion ?? Number.POSITIVE_INFINITY);

/** The service with a verdict against its release. The next plan rolls it back, or pauses its update. */
export function withFailedRelease(service: Service, { text, reasons }: Explanation): Service {
  const { FormerSpec, ...last } = service.Release!;
  const Release = { ...last, State: 'failing' as const, Message: text, Reasons: [...reasons] };
  return { ...service, PreviousSpec: FormerSpec ?? service.PreviousSpec, Release, BackgroundWrites: null };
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

/** How long an update watches a new task, unless the service says so. */
export const defaultMonitor_ms = ({ Release }: Pick<Service, 'Release'>): number =>
  Release?.StartsFirst ? routedMonitor_ms : monitor_ms_default;

/** For a node to compare the files of a task. */
export const dataScan_ms_max = 15_000;
/** Includes the import of the helper image, which a node's first check needs. */
export const dataCheck_ms_max = 60_000;

/** Whether the release may have changed the service's data, which an older program may no longer be able to read. */
export function mayHaveMigrated(service: Service, tasks: Iterable<Task>): boolean {
  if (!service.Release?.Data) return false;
  return (
    service.Release.MayHaveMigrated || [...tasks].some((task) => isReleaseTask(service, task) && mayHaveWritten(task))
  );
}

/** A task that was told to start may be running before its node says so. */
function mayHaveWritten({ NodeID, DesiredState, Status }: Task): boolean {
  if (NodeID === '' || Status?.IsDataUnchanged) return false;
  if (Status?.RunningAt || Status?.LocalRestarts) return true;
  if (Status?.State === 'rejected' || hasReason(Status, 'start-failed')) return false;
  return DesiredState === 'running' || isLaterState(Status?.State ?? '', 'ready');
}
