import { DeadlineTimer } from '../../model/async/deadline-timer.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import { relabelledMounts } from '../../model/service/container-options/selinux-mounts.js';
import { isFinal } from '../../model/task/task-states.js';
import type { HostPath, HostPathRequest, Task, TaskStatus, ToNode } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import type { NodeContext, NodeFeature } from '../../worker/tasks/node-feature.js';
import { type InspectedPath, isPathLost } from './lost-paths.js';

/** Each inspection starts a container, so the node looks only when something is likely to have changed. */
const delay_ms = {
  afterEnd: 2_000,
  awaited: 15_000,
  afterFailure: 60_000,
  afterStart: 60_000,
  routine: 3_600_000,
};
/** The first inspection imports an image. */
const timeout_ms = 120_000;

type InspectPaths = (paths: readonly string[]) => Promise<InspectedPath[]>;

/** Tells the managers what this node has at the paths that they ask for. */
export class PathReporter implements NodeFeature {
  #request: HostPathRequest = { Paths: [], IsAwaited: false };
  /** The assigned tasks that mount host paths. */
  readonly #tasks = new Map<string, { task: Task; watchEnds: (() => void)[] }>();
  /** Waiting for the next inspection to begin and end. */
  readonly #listeners: ((paths: readonly HostPath[]) => void)[] = [];
  readonly #timer: DeadlineTimer;
  #state: 'idle' | 'inspecting' | 'outdated' = 'idle';
  #cancelTimeout = () => {};

  constructor(
    private readonly node: NodeContext,
    private readonly inspect: InspectPaths,
    private readonly watchFile?: (path: string, onChange: () => void) => () => void,
  ) {
    this.#timer = new DeadlineTimer(node.clock, () => {
      this.#state = this.#state === 'idle' ? 'inspecting' : 'outdated';
      if (this.#state === 'inspecting') void this.#report();
    });
  }

  receive({ HostPathRequest }: ToNode): void {
    if (!HostPathRequest) return;
    this.#request = HostPathRequest;
    this.#timer.callWithin(0);
  }

  add(task: Task): void {
    const mounts = hostMountsOf(task.Spec);
    // An uploaded file keeps its task on this node only once it has changed.
    const watchEnds = mounts
      .filter(({ isWritable, upload }) => isWritable && upload?.isFile)
      .flatMap(({ path }) => this.watchFile?.(path, () => this.#timer.callWithin(0)) ?? []);
    if (mounts.length > 0) this.#tasks.set(task.ID, { task, watchEnds });
  }

  remove(taskID: string): void {
    for (const end of this.#tasks.get(taskID)?.watchEnds ?? []) end();
    this.#tasks.delete(taskID);
  }

  recordStatus(taskID: string, { State }: TaskStatus): void {
    if (this.#tasks.has(taskID)) this.#timer.callWithin(isFinal(State) ? delay_ms.afterEnd : delay_ms.afterStart);
  }

  /** Rejects the task where the engine would not: it takes an empty mount point, and creates what it is to label for SELinux, or what a reused container has created before. */
  async admitsCreation({ ExpectedPaths, Spec, ReusedContainerID }: Task, signal: AbortSignal): Promise<boolean> {
    const isCreated = () => ReusedContainerID || relabelledMounts(Spec!.ContainerSpec!.OptionLabels).size > 0;
    const expected = ExpectedPaths?.Paths.filter((one) => one.Kind === 'shared' || one.IsMountPoint || isCreated());
    if (!expected?.length) return true;
    const found = await new Promise<readonly HostPath[]>((resolve) => {
      signal.addEventListener('abort', () => resolve([]), { once: true });
      this.#listeners.push(resolve);
      this.#timer.callWithin(0);
    });
    const lost = expected.find((one) => found.some((now) => now.Path === one.Path && isPathLost(one, now)));
    if (lost === undefined) return !signal.aborted;
    throw new ShoalError('failed-precondition', `${lost.Path} has disappeared from this node, or is not mounted`, {
      reason: reason('host-path-missing', { path: lost.Path }),
    });
  }

  stop(): void {
    this.#timer.stop();
    this.#cancelTimeout();
    for (const id of this.#tasks.keys()) this.remove(id);
  }

  async #report(): Promise<void> {
    const listeners = this.#listeners.splice(0);
    // After a boot, tasks may arrive before the request.
    const expected = [...this.#tasks.values()].flatMap(({ task }) => task.ExpectedPaths?.Paths ?? []);
    const Paths = [...new Set([...this.#request.Paths, ...expected.map(({ Path }) => Path)])];
    const { found = [], failure } = Paths.length === 0 ? {} : await this.#inspectInTime(Paths);
    if (this.#timer.isStopped) return;
    this.node.limitations?.set('host-paths-uninspected', failure);
    const report = Paths.map((Path, at): HostPath => ({ Path, Kind: 'unknown', IsLost: false, ...found[at] }));
    this.node.send({ HostPathReport: { Paths: report } });
    for (const listener of listeners) listener(report);
    if (this.#state === 'outdated') this.#timer.callWithin(0);
    else if (Paths.length > 0)
      this.#timer.callWithin(delay_ms[failure ? 'afterFailure' : this.#request.IsAwaited ? 'awaited' : 'routine']);
    this.#state = 'idle';
  }

  #inspectInTime(paths: readonly string[]): Promise<{ found?: InspectedPath[]; failure?: string }> {
    return new Promise((resolve) => {
      const failure = `no result within ${timeout_ms / 1000} s`;
      this.#cancelTimeout = this.node.clock.after(timeout_ms, () => resolve({ failure }));
      this.inspect(paths)
        .then(
          (found) => resolve({ found }),
          (error) => resolve({ failure: messageOf(error) }),
        )
        .finally(this.#cancelTimeout);
    });
  }
}
