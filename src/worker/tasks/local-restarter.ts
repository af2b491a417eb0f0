import { exponentialDelay } from '../../model/async/backoff.js';
import { timestamp } from '../../model/async/clock.js';
import { complete } from '../../model/encoding/codec.js';
import { factsOf } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import { isRestarting } from '../../model/task/local-restarts.js';
import { awaitsPorts } from '../../model/task/readiness.js';
import {
  allowsRestart,
  compactRestarts,
  hasExited,
  restartsInWindow,
  sumOfRestarts,
  taskRestartPolicy,
} from '../../model/task/restart-policy.js';
import { containerName, taskIDInName } from '../../model/task/task-names.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task, TaskStatus } from '../../model/types.js';
import type { TaskController } from './task-controller.js';
import { interruption } from './task-end.js';
import { initialStatus } from './task-status.js';

export interface LocalRestarterOptions extends Pick<Runtime, 'clock' | 'log'> {
  controllers: ReadonlyMap<string, TaskController>;
  /** Gives the task a new controller, which starts its container again. */
  restart(task: Task): void;
}

/** Longer than an election, or a restart of a manager's daemon: managers can choose a better node. */
const managerWait_ms = 5_000;
const round_ms = 250;
/** The least delay, which doubles with each restart in a row that does not get the task running. */
const delay_ms_first = 1_000;
const delay_ms_max = 30_000;
const engineStop_ms_max = 120_000;
/** Managers drop a status that is too large. */
const exits_max = 5;
const errorLength_max = 300;

/** Of a task that has been running. Times are monotonic. */
interface Run {
  addresses: TaskStatus['Addresses'];
  ports: number[];
  /** Undefined after a restart, until it is running again. */
  began_ms?: number | undefined;
  ended_ms?: number | undefined;
  startsSinceRunning: number;
  /** Since the container was started. */
  hasEngineReconnected?: boolean | undefined;
}

/** Restarts the node's tasks by their restart policies while it has no manager (docs/decisions/0089-nodes-without-managers.md). */
export class LocalRestarter {
  /** The cluster's label `shoal.local-restarts`. */
  isEnabled = false;
  readonly #runs = new Map<string, Run>();
  #cancelRound: (() => void) | undefined;

  constructor(private readonly options: LocalRestarterOptions) {}

  /** The node has lost its manager. */
  begin(): void {
    if (this.isEnabled) this.#cancelRound ??= this.options.clock.after(managerWait_ms, () => this.#round());
  }

  /** Tasks that still await their restart are left to the managers. */
  end(): void {
    this.#cancelRound?.();
    this.#cancelRound = undefined;
  }

  recordStatus(taskID: string, Status: TaskStatus | null): void {
    const [run, now_ms] = [this.#runs.get(taskID), this.options.clock.monotonic()];
    if (run !== undefined && isFinal(Status?.State ?? '')) run.ended_ms ??= now_ms;
    if (Status?.State !== 'running' || (run !== undefined && isRestarting({ Status }))) return;
    const { Ports = [], Awaited = [] } = Status.Listening ?? {};
    this.#runs.set(taskID, {
      addresses: Status.Addresses.length > 0 ? Status.Addresses : (run?.addresses ?? []),
      ports: [...Ports, ...Awaited],
      began_ms: run?.began_ms ?? now_ms,
      startsSinceRunning: 0,
      hasEngineReconnected: run?.hasEngineReconnected,
    });
  }

  recordEngineConnection(): void {
    for (const run of this.#runs.values()) run.hasEngineReconnected = true;
  }

  remove(taskID: string): void {
    this.#runs.delete(taskID);
  }

  /** Why the node does not restart this ended task at present; undefined if it does. */
  obstacle(task: Task): string | undefined {
    if (task.JobIteration !== null) return 'it is a job';
    if (task.Spec?.LeaseMilliseconds !== undefined) return 'it needs a lease';
    if (!this.isEnabled) return 'local restarts are off';
    if (task.DesiredState !== 'running') return 'a manager has stopped it';
    if (!this.#runs.has(task.ID)) return 'it has not been running';
    if (this.options.controllers.get(task.ID)?.hasLostVolumes)
      return 'its container was removed, and a new one would lack its anonymous volumes';
    if (!this.#hasNamespaces(task)) return 'the task whose namespaces it shares is not running';
    if (factsOf(task.Status, 'interrupted')?.cause === 'namespace') return undefined; // managers also let it follow, whatever its policy
    const policy = taskRestartPolicy(task.Spec, task.RestartCondition);
    const all = [...task.Restarts, ...(task.Status?.LocalRestarts?.Attempts ?? [])];
    const attempts = () => sumOfRestarts(restartsInWindow(policy, all, Date.parse(task.Status?.Timestamp ?? '')));
    return allowsRestart(policy, task, attempts) ? undefined : 'its restart policy does not allow it';
  }

  #round(): void {
    const { clock, controllers } = this.options;
    this.#cancelRound = clock.after(round_ms, () => this.#round());
    for (const [id, run] of this.#runs) {
      const controller = controllers.get(id);
      if (run.ended_ms === undefined || !controller?.isAtRest) continue;
      const task = controller.current;
      if (this.obstacle(task) !== undefined) continue;
      if (clock.monotonic() >= run.ended_ms + restartDelay_ms(task, run)) this.#restart(task, run);
    }
  }

  /** Whether the container runs whose namespaces the task shares, if any. */
  #hasNamespaces({ NamespaceContainer: name }: Task): boolean {
    if (name === '') return true;
    const status = this.options.controllers.get(taskIDInName(name))?.current.Status;
    return status?.State === 'running' && Boolean(status.ContainerStatus?.PID);
  }

  #restart(task: Task, run: Run): void {
    const { log, clock, controllers } = this.options;
    log.warn('restarting a task without a manager', {
      task: task.ID,
      service: task.ServiceName,
      error: task.Status?.Err,
    });
    const name = containerName(task);
    for (const other of controllers.values())
      if (other.current.NamespaceContainer === name) other.interrupt(interruption('namespace'));
    const restarted = restartedTask(task, run, timestamp(clock));
    this.#runs.set(task.ID, {
      ...run,
      began_ms: undefined,
      ended_ms: undefined,
      hasEngineReconnected: false,
      startsSinceRunning: run.startsSinceRunning + 1,
    });
    this.options.restart(restarted);
  }
}

function restartDelay_ms(task: Task, run: Run): number {
  // An engine that is shutting down still takes requests on open connections, and a start would fail.
  if (factsOf(task.Status, 'interrupted')?.cause === 'engine' && !run.hasEngineReconnected) return engineStop_ms_max;
  const least_ms = exponentialDelay(run.startsSinceRunning + 1, delay_ms_first, delay_ms_max);
  return Math.max(least_ms, hasExited(task) ? taskRestartPolicy(task.Spec).delay_ms : 0);
}

/** The ended task as it begins again: at the same ports of the node, and expected to listen where it did. */
function restartedTask(task: Task, { addresses, ports, ended_ms = 0, began_ms = ended_ms }: Run, now: string): Task {
  const { Timestamp, State, Err, ContainerStatus, LocalRestarts } = task.Status!;
  const { Count = 0, Exits = [], Attempts = [] } = LocalRestarts ?? {};
  const policy = taskRestartPolicy(task.Spec);
  const attempt = policy.maxAttempts > 0 && hasExited(task) ? [{ At: Timestamp, Count: 1 }] : [];
  const exit = {
    Timestamp,
    State,
    Err: Err.slice(0, errorLength_max),
    RunMilliseconds: Math.round(ended_ms - began_ms),
  };
  const [first = exit, ...later] = [...Exits, exit];
  return {
    ...task,
    ChecksHealthEarly: true,
    Readiness: complete('TaskReadiness', { ...task.Readiness, ExpectedPorts: ports }),
    ...(task.Probe && !awaitsPorts(task) && { Probe: { ...task.Probe, IsRequired: false } }),
    Status: {
      ...initialStatus,
      Timestamp: now,
      State: 'ready',
      ContainerStatus: ContainerStatus && { ...ContainerStatus, PID: 0, ExitCode: 0 },
      Addresses: addresses,
      ...(task.Status?.ImagePorts && { ImagePorts: task.Status.ImagePorts }),
      ...(task.Status?.ReusedAt && { ReusedAt: task.Status.ReusedAt }),
      AppliedBy: task.NodeID,
      LocalRestarts: {
        Count: Count + 1,
        Exits: [first, ...later.slice(1 - exits_max)],
        Attempts: compactRestarts(policy, restartsInWindow(policy, [...Attempts, ...attempt], Date.parse(Timestamp))),
      },
    },
  };
}
