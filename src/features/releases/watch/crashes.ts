import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { ServiceSlots, stateTimeOf } from '../../../manager/status/service-slots.js';
import { type Explanation, explained, hasReason, reason, taskFailure } from '../../../model/reasons/reasons.js';
import { slotKey } from '../../../model/task/task-names.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { ReleaseBaseline, Task } from '../../../model/types.js';
import { failMoreOften } from '../../canaries/failure-rates.js';
import type { Outages, Period } from './outages.js';
import type { RequestSamples } from './request-samples.js';

/** A crash is judged this much later: by then a database that has stopped, or its lost node, has been noticed. */
const evidence_ms = 10_000;
/** Crashes within this time may have one cause: it hits all replicas, and also their first restarts. */
const incident_ms = 20_000;
/** Older crashes of the old release say nothing about how it ran in the end. */
const history_ms = 3_600_000;
/** An old release that has run this long since its only crash is taken to be stable. */
const recovered_ms = 120_000;
/** What programs print when their server goes away. Of a database outside the cluster, there may be no other sign. */
const lostConnection =
  /ECONN(REFUSED|RESET)|connection\W.{0,20}(refused|reset|closed|lost|terminated)|(lost|closed the|terminating) connection|(could not|can't|cannot|unable to) connect|gone away|closed unexpectedly|57P0[1-3]|ProcessInterrupts/i;

interface Crash {
  at_ms: number;
  slot: string;
  /** Undefined if the task history did not keep it. */
  task: Task | undefined;
  taskID: string;
  /** `doubtful`: it counts only if another incident follows. */
  blame?: 'none' | 'doubtful' | 'release';
}

/** The crashes of a release, and whether they are its fault. */
export class CrashRecord {
  /** By slot and time. */
  readonly #crashes = new Map<string, Crash>();
  readonly #since_ms: number;
  readonly #outages: Outages;
  readonly #requests: RequestSamples;

  constructor(since_ms: number, outages: Outages, requests: RequestSamples) {
    this.#since_ms = since_ms;
    this.#outages = outages;
    this.#requests = requests;
  }

  get isUndecided(): boolean {
    return [...this.#crashes.values()].some(({ blame }) => blame === undefined);
  }

  /** Why the release has failed, if it has. `tasks`: those of the release. */
  judge(of: JudgedService, tasks: readonly Task[], baseline: ReleaseBaseline): Explanation | undefined {
    for (const crash of exitsOf(of, tasks))
      this.#crashes.getOrInsertComputed(`${crash.slot} ${crash.at_ms}`, () => crash);
    const all = [...this.#crashes.values()].sort((a, b) => a.at_ms - b.at_ms);
    const due = all.filter(({ blame, at_ms }) => blame === undefined && of.now_ms - at_ms >= evidence_ms);
    const outages = due.length > 0 ? this.#outages.find(of) : [];
    for (const crash of due) crash.blame = isDuring(outages, crash) ? 'none' : this.#blameFor(of, crash, baseline);

    const counted = all.filter(({ blame }) => blame === 'doubtful' || blame === 'release');
    const [first, last] = [counted[0], counted.at(-1)];
    if (first === undefined || last === undefined) return undefined;
    const slots = new ServiceSlots(of);
    const isRepeated = last.at_ms > Math.max(first.at_ms + incident_ms, this.#since_ms);
    const isDown = slots.all.some((slot) => slot[0].ID === last.taskID && slots.isAbandoned(slot));
    if (first.blame === 'doubtful' && !isRepeated && !isDown) return undefined;
    const ratio = new Set(counted.map(({ slot }) => slot)).size / slots.desiredCount();
    if (slots.desiredCount() === 0 || Math.min(1, ratio) <= (of.service.Spec!.UpdateConfig?.MaxFailureRatio ?? 0))
      return undefined;
    if (baseline.Crashes > 0 && !crashesMoreOften(countCrashes(of, tasks), baseline)) return undefined;
    const text = `a crash of task ${last.taskID}`;
    return last.task ? taskFailure(last.task, text) : explained(text, reason('task-failed', { task: last.taskID }));
  }

  /** A server's first crash is enough, unless something points to another cause. No visitor waits for a worker. */
  #blameFor(of: JudgedService, { at_ms, task }: Crash, baseline: ReleaseBaseline): 'doubtful' | 'release' {
    const isDoubtful =
      !(hasVisitors(of) || task?.Status?.Listening?.Ports.length) ||
      baseline.Crashes > 0 ||
      at_ms < this.#since_ms || // the evidence is gone with the last leader
      hasLostConnection(task) ||
      this.#requests.hasBurstSince(at_ms - incident_ms, baseline);
    return isDoubtful ? 'doubtful' : 'release';
  }
}

type CrashCounts = Pick<ReleaseBaseline, 'Crashes' | 'RunSeconds'>;

/** How often the old release's tasks crashed as a rule: not during `outages`, or in one incident that they got over. */
export function usualCrashes(of: JudgedService, tasks: readonly Task[], outages: Outages): CrashCounts {
  const all = recentCrashesOf(of, tasks);
  const excuses = all.length > 0 ? outages.find(of) : [];
  const crashes = all.filter((crash) => !isDuring(excuses, crash));
  const isOneIncident = crashes.every(
    ({ at_ms, task }) =>
      Math.abs(at_ms - crashes[0]!.at_ms) <= incident_ms &&
      (of.now_ms - at_ms > recovered_ms || hasLostConnection(task)),
  );
  return countCrashes(of, tasks, isOneIncident ? [] : crashes);
}

const recentCrashesOf = (of: JudgedService, tasks: readonly Task[]) =>
  exitsOf(of, tasks).filter(({ at_ms, blame }) => at_ms > of.now_ms - history_ms && blame !== 'none');

function countCrashes(of: JudgedService, tasks: readonly Task[], crashes = recentCrashesOf(of, tasks)): CrashCounts {
  const run_ms = tasks.reduce((sum, task) => {
    const from_ms = Math.max(of.now_ms - history_ms, Date.parse(task.Status?.RunningAt ?? ''));
    const to_ms = isFinal(task.Status?.State ?? '') ? Date.parse(stateTimeOf(task)) : of.now_ms;
    return to_ms > from_ms ? sum + to_ms - from_ms : sum;
  }, 0);
  return { Crashes: crashes.length, RunSeconds: Math.max(crashes.length, Math.round(run_ms / 1000)) };
}

/** Clearly more than twice as often. Each second of running counts as one request. */
function crashesMoreOften({ Crashes, RunSeconds }: CrashCounts, old: CrashCounts): boolean {
  const others = { OtherRequests: old.RunSeconds, OtherFailedRequests: 2 * old.Crashes };
  return failMoreOften({ Requests: RunSeconds, FailedRequests: Crashes, ...others }, 0, 'final');
}

/** The ends of these tasks, and the failures of their predecessors that only they remember. */
function exitsOf(of: JudgedService, tasks: readonly Task[]): Crash[] {
  return tasks.flatMap((task) => {
    const slot = slotKey(task);
    const exits: Crash[] = [];
    const failedAt = task.Failures.at(-1)?.At;
    if (failedAt && !of.view.get('Task', task.ReplacesTaskID))
      exits.push({ slot, at_ms: Date.parse(failedAt), task: undefined, taskID: task.ReplacesTaskID });
    if (!isFinal(task.Status?.State ?? '')) return exits;
    const exit = { slot, at_ms: Date.parse(stateTimeOf(task)), task, taskID: task.ID };
    return [...exits, hasCrashed(of, task) ? exit : { ...exit, blame: 'none' as const }];
  });
}

/** A worker may exit with 0 by design. What a node could not start, or somebody has stopped, says nothing about the program. */
function hasCrashed(of: JudgedService, { Status }: Task): boolean {
  if (Status?.State === 'complete') return hasVisitors(of);
  if (Status?.State !== 'failed' || hasReason(Status, 'outside-change', 'interrupted')) return false;
  return Status.RunningAt !== '' || hasReason(Status, 'exited', 'unhealthy', 'http-check-failed');
}

const hasVisitors = ({ view, service }: JudgedService) =>
  Boolean(service.Spec!.EndpointSpec?.Ports.length) || isRouted(view, service);

const hasLostConnection = (task: Task | undefined) =>
  task?.Status?.Output?.Log.some((line) => lostConnection.test(line));

const isDuring = (outages: readonly Period[], { at_ms }: Crash) =>
  outages.some(({ from_ms, to_ms }) => from_ms <= at_ms && at_ms <= to_ms);
