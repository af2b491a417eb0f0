import { isPaused, isUpdating } from '../../../manager/reconcile/policy.js';
import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import { isInTheFuture, parseTime } from '../../../manager/reconcile/time.js';
import { CurrentTasks } from '../../../manager/reconcile/updates/current-tasks.js';
import { failedFrontendProbeOf } from '../../../manager/reconcile/updates/frontend-probes.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { isTaskWanted } from '../../../manager/status/service-slots.js';
import type { LoadSource, ServiceLoad } from '../../../manager/usage/service-load.js';
import type { Explanation } from '../../../model/reasons/reasons.js';
import { asBackgroundWrite } from '../../../model/service/background-writes.js';
import { canaryPolicyOf } from '../../../model/service/canary-policy.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { isSuspended } from '../../../model/service/downtime.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { hasNewTaskSpec, isReleaseTask, mayHaveMigrated, withFailedRelease } from '../../../model/service/release.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import { explainProbe, mayBeStarting } from '../../../model/task/probe.js';
import { isTaskReady, slowStart_ms, usualStart_ms } from '../../../model/task/readiness.js';
import { slotKey } from '../../../model/task/task-names.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Release, ReleaseBaseline, Service, Task, TaskTraffic } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { CrashRecord, usualCrashes } from './crashes.js';
import { frontendsOf, hasSuspectBackend, isBlamedBefore, mayBeLoadingData } from './frontends.js';
import { Outages } from './outages.js';
import { RequestSamples, sample_ms } from './request-samples.js';

const watch_ms = 5 * 60_000;
/** Unlike canaries, the two releases are measured at different times, with different visitors. */
const tolerance_min = 0.05;
/** Nodes have been polled within this time. */
const firstFigures_ms = 7_000;
/** A task that has run this long has enough requests of its own. */
const ownFigures_ms = 20_000;
/** A frontend reconnects to a restarted server within this time. */
const probeErrors_ms_max = 30_000;

/** Whether nothing can be learnt about an open release until its update is resumed, or it gets its first task. */
export function isDormant(view: View, service: Service): boolean {
  const { ID, Release, UpdateStatus } = service;
  if (isPaused(UpdateStatus) || isSuspended(service)) return true;
  if (Release!.Watch || !hasNewTaskSpec(service) || scheduleOf(service)) return false;
  return ![...view.tasksOfService(ID)].some((task) => isTaskWanted(task) || isReleaseTask(service, task));
}

/** The stored end comes first, because scaling clears the update's status. */
const endOfWatch_ms = ({ service: { Release, UpdateStatus }, now_ms }: JudgedService) =>
  parseTime(Release!.Watch?.Until) ?? (parseTime(UpdateStatus?.CompletedAt) ?? now_ms) + watch_ms;

const keyOf = ({ Release }: Service) => `${Release!.FormerSpecVersion} ${Release!.DeploymentID}`;

/** What this leader has seen of one release. The next leader has the stored baseline, and collects its own evidence. */
export class ReleaseObservation {
  readonly #key: string;
  readonly #load: LoadSource;
  readonly #since_ms: number;
  readonly #formerTaskIDs: ReadonlySet<string>;
  readonly frontendIDs: readonly string[];
  readonly #requests = new RequestSamples();
  readonly #crashes: CrashRecord;
  readonly #outages: Outages;
  #baseline: ReleaseBaseline;
  #mayHaveMigrated = false;
  #probeFailsSince_ms: number | undefined;

  constructor(of: JudgedService, load: LoadSource) {
    const { service, now_ms } = of;
    const former = formerTasksOf(of);
    this.#key = keyOf(service);
    this.#load = load;
    this.#since_ms = now_ms;
    this.#formerTaskIDs = new Set(withoutLongReplaced(former, now_ms).map(({ ID }) => ID));
    this.frontendIDs = frontendsOf(of).map(({ ID }) => ID);
    this.#outages = new Outages(parseTime(service.UpdateStatus?.StartedAt) ?? now_ms);
    // A leader that takes over a watch needs a few samples before it can tell whether a burst of errors led to a crash.
    const informedAt_ms = now_ms + (service.Release!.Watch ? 3 * sample_ms : 0);
    this.#crashes = new CrashRecord(informedAt_ms, this.#outages, this.#requests);
    this.#baseline = service.Release!.Watch?.Baseline ?? {
      Requests: 0,
      FailedRequests: 0,
      ...usualCrashes(of, former, this.#outages),
    };
  }

  isOf(service: Service): boolean {
    return keyOf(service) === this.#key;
  }

  /** Takes a sample. Returns the service if it is to be written. */
  advance(of: JudgedService): Service | undefined {
    const { view, service, now_ms } = of;
    const isJudged = !scheduleOf(service) && !service.UpdateStatus?.State.startsWith('rollback');
    const tasks = isJudged ? [...view.tasksOfService(service.ID)].filter((task) => isReleaseTask(service, task)) : [];
    // The task history may forget them. One that runs may yet end with its data unchanged.
    const decided = tasks.filter(({ Status }) => isFinal(Status?.State ?? ''));
    this.#mayHaveMigrated ||= mayHaveMigrated(service, decided);
    const withRelease = (fields: Partial<Release>) => ({
      ...service,
      Release: { ...service.Release!, MayHaveMigrated: this.#mayHaveMigrated, ...fields },
    });
    const progress = this.#progress(of, tasks);
    const hasNewTasks = isJudged && hasNewTaskSpec(service);
    const cause =
      hasNewTasks && progress?.State !== 'settled' ? (this.#judge(of, tasks) ?? this.#judgeProbes(of)) : undefined;
    // After its update it serves visitors, and is not stopped for a data check.
    if (cause && !isUpdating(service.UpdateStatus)) this.#mayHaveMigrated ||= mayHaveMigrated(service, tasks);
    if (cause) return withFailedRelease(withRelease({}), cause);
    return progress && asBackgroundWrite(withRelease(progress), new Date(now_ms).toISOString());
  }

  #judge(of: JudgedService, tasks: readonly Task[]): Explanation | undefined {
    const { view, service } = of;
    const { Monitor, MaxFailureRatio = 0 } = service.Spec!.UpdateConfig ?? {};
    if (openCanariesOf(service)) return undefined; // they have their own verdict
    const frontends = this.frontendIDs.flatMap((id) => view.get('Service', id) ?? []);
    if (frontends.length > 0) this.#countAtFrontends(of, tasks, frontends);
    else if (isRouted(view, service) || this.#crashes.isUndecided)
      this.#count(of, tasks, this.#load.of(service.ID, ['traffic']));
    if (this.#load.of(service.ID, ['servers']).hasServerOutage) this.#outages.noteExternalOutage(of.now_ms);
    // The update itself counts the crashes within a stated monitoring period.
    const crashed = Monitor ? undefined : this.#crashes.judge(of, tasks, this.#baseline);
    const tolerance = Math.max(tolerance_min, MaxFailureRatio, canaryPolicyOf(service.Spec)?.tolerance ?? 0);
    // Servers outside the cluster are tested only while something fails, because they may log each connection.
    if (this.#crashes.isUndecided || this.#requests.isFailingNow(this.#baseline, tolerance, of.now_ms))
      this.#load.of(service.ID, ['outages']);
    if (crashed || !this.#requests.judge(this.#baseline, tolerance)) return crashed;
    // Only now, because the search for outages reads other services.
    if (hasSuspectBackend(of)) this.#requests.forgetUntil(of.now_ms);
    this.#requests.forgetUntil(this.#outages.find(of).reduce((last, { to_ms }) => Math.max(last, to_ms), 0));
    return this.#requests.judge(this.#baseline, tolerance);
  }

  #judgeProbes(of: JudgedService): Explanation | undefined {
    const { view, service, now_ms } = of;
    const failure = failedFrontendProbeOf(view, service);
    this.#probeFailsSince_ms = failure && (this.#probeFailsSince_ms ?? now_ms);
    if (!failure) return undefined;
    this.#load.of(service.ID, ['outages']);
    const { task, result } = failure;
    const excusedUntil_ms = Math.max(this.#probeFailsSince_ms!, ...this.#outages.find(of).map(({ to_ms }) => to_ms));
    // The update waits for this verdict, and the other server may never return.
    const since_ms = Math.min(excusedUntil_ms, this.#probeFailsSince_ms! + slowStart_ms);
    const limit_ms = mayBeStarting(result.Result)
      ? listenLabels.timeout.read(service.Spec!.Labels)
      : probeErrors_ms_max;
    if (now_ms - since_ms < limit_ms) return undefined;
    const { text, reasons } = explainProbe(task, result);
    return { text: `errors of the service in front of it: ${task.ServiceName} ${text}`, reasons };
  }

  #count({ view, now_ms }: JudgedService, tasks: readonly Task[], load: ServiceLoad): void {
    this.#outages.noteSilence(load.silentNodes, now_ms);
    const reachable = tasks.filter(({ NodeID }) => !this.#outages.isLost(view, NodeID, now_ms)).map(({ ID }) => ID);
    this.#requests.add(load.tasks, new Set(reachable), this.#formerTaskIDs, now_ms);
    this.#noteBaseline(load.latest.filter(({ TaskID }) => this.#formerTaskIDs.has(TaskID)));
  }

  /** The same tasks serve both releases, so only their first figures describe the old one. */
  #countAtFrontends(of: JudgedService, tasks: readonly Task[], frontends: readonly Service[]): void {
    const loads = frontends.map(({ ID }) => this.#load.of(ID, ['traffic']));
    this.#outages.noteSilence(
      loads.flatMap(({ silentNodes }) => silentNodes),
      of.now_ms,
    );
    const totals = new Map(loads.flatMap((load) => [...load.tasks]));
    const serves = (task: Task) =>
      isTaskWanted(task) && isTaskReady(task) && !this.#outages.isLost(of.view, task.NodeID, of.now_ms);
    // Without figures from before the release, the errors may be the frontend's own.
    const isCounted =
      this.#baseline.Requests > 0 &&
      tasks.some(serves) &&
      !mayBeLoadingData(of, endOfWatch_ms(of) - watch_ms) &&
      !frontends.some((one) => isBlamedBefore(of.view, one, of.service) || hasSuspectBackend(of, one));
    const counted = isCounted ? frontends.flatMap(({ ID }) => [...of.view.tasksOfService(ID)]).filter(serves) : [];
    this.#requests.add(totals, new Set(counted.map(({ ID }) => ID)), new Set(), of.now_ms);
    if (this.#baseline.Requests === 0 && of.now_ms - this.#since_ms < firstFigures_ms)
      this.#noteBaseline(loads.flatMap(({ latest }) => latest));
  }

  #noteBaseline(traffic: readonly TaskTraffic[]): void {
    const Requests = traffic.reduce((sum, one) => sum + one.Requests, 0);
    const FailedRequests = traffic.reduce((sum, one) => sum + one.Failed, 0);
    // With fewer, a node has forgotten its part.
    if (Requests >= this.#baseline.Requests) this.#baseline = { ...this.#baseline, Requests, FailedRequests };
  }

  /** What is to be stored of a release that has not failed. */
  #progress(of: JudgedService, tasks: readonly Task[]): Partial<Release> | undefined {
    const { service, now_ms } = of;
    const { Release, UpdateStatus, Spec, LastChange } = service;
    const [stored, settled] = [Release!.Watch, { State: 'settled' as const, Watch: undefined }];
    if (isUpdating(UpdateStatus)) return undefined;
    if (!stored && tasks.length === 0) {
      // An update may still follow, if a route now leads to a closed port.
      const changedAt_ms = Math.max(this.#since_ms, parseTime(LastChange?.At) ?? 0);
      return Math.abs(now_ms - changedAt_ms) > usualStart_ms ? settled : undefined;
    }
    const until_ms = endOfWatch_ms(of);
    if (Spec!.UpdateConfig?.Monitor || now_ms >= until_ms || isInTheFuture(until_ms - watch_ms, now_ms)) return settled;
    if (stored?.Baseline?.Requests === this.#baseline.Requests) return undefined;
    return { Watch: { Until: new Date(until_ms).toISOString(), Baseline: this.#baseline } };
  }
}

/** The tasks of the spec that a rollback leads to. The history may also have those of failed releases. */
function formerTasksOf({ view, service }: JudgedService): Task[] {
  if (service.PreviousSpec === null) return [];
  const [current, former] = [new CurrentTasks(view), { ...service, Spec: service.PreviousSpec }];
  return [...view.tasksOfService(service.ID)].filter(
    (task) => !isReleaseTask(service, task) && current.has(former, task),
  );
}

/** The last requests to a task that crashed or lost its node have failed, and say nothing about how its release did afterwards. */
function withoutLongReplaced(tasks: readonly Task[], now_ms: number): Task[] {
  return [...Map.groupBy(tasks, slotKey).values()].flatMap((slot) => {
    const measured = slot.filter(({ Status }) => now_ms - Date.parse(Status?.RunningAt ?? '') > ownFigures_ms);
    return slot.filter((task) => !measured.some(({ CreatedAt }) => CreatedAt > task.CreatedAt));
  });
}
