import { pause } from '../../../model/async/pause.js';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { messageOf } from '../../../model/errors.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { TaskLimitation } from '../../../model/node/task-limitation.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Task, TaskStatus } from '../../../model/types.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { ownPlaceOf, stacksDirectory, uploadOf } from '../../../model/volume/project-mounts.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import type { NodeContext, NodeFeature } from '../../../worker/tasks/node-feature.js';
import type { OwnMount } from '../installer/orders.js';
import type { InstallerContainers } from './installer-containers.js';
import { fileOwnerOf } from './task-user.js';

const retry_ms = 5_000;
/** One sweep then serves a whole update. */
const sweepDelay_ms = 120_000;

type OnWait = (why: Explanation | undefined) => void;

const stackOfTask = ({ ServiceLabels }: Task) => ServiceLabels[stackLabel] ?? '';
const withinStack = (stack: string, source: string) => source.slice(`${stacksDirectory}/${stack}/`.length);

function ownMountsOf(task: Task): OwnMount[] {
  const stack = stackOfTask(task);
  return (task.Spec?.ContainerSpec?.Mounts ?? []).flatMap(({ Type, Source, Target, ReadOnly, BindOptions }) => {
    const place = Type === 'bind' && ownPlaceOf(stack, Source);
    if (!place) return [];
    const [path, upload] = [withinStack(stack, Source), uploadOf(task.Spec!, cleanPath(Target))];
    const isBorrowed = Boolean(task.OneOff) && !BindOptions?.CreateMountpoint;
    const isExpected = isBorrowed || (task.ExpectedPaths?.Paths ?? []).some(({ Path }) => Path === Source);
    if (place === 'checkout') return { path, isReadOnly: ReadOnly, isExpected, upload };
    // Its name says what it contains, even if a client has dropped or changed the label.
    const digest = path.split(/[/-]/)[1]!;
    return { path, isReadOnly: true, isExpected: false, upload: { isFile: upload?.isFile ?? false, digest } };
  });
}

/** Fetches a task's project files before its container is created, and changes writable places only when it starts: its predecessor has stopped by then. */
export class TaskProjectFiles implements NodeFeature {
  readonly #tasks = new Map<string, Task>();
  /** The IDs of tasks for which nothing is left to install. */
  readonly #installed = new Set<string>();
  readonly #queues = new Map<string, SerialQueue>();
  /** By stack: what cancels it. */
  readonly #sweeps = new Map<string, () => void>();
  readonly #conflicts: TaskLimitation;
  #isStopped = false;

  constructor(
    private readonly node: NodeContext,
    private readonly engine: EngineAccess,
    private readonly installer: Pick<InstallerContainers, 'run'>,
  ) {
    this.#conflicts = new TaskLimitation('project-file-conflict', node.limitations);
  }

  add(task: Task): void {
    const mounts = ownMountsOf(task);
    if (mounts.length === 0) return;
    this.#tasks.set(task.ID, task);
    // After a restart of the daemon, this finds the conflicts again.
    if (task.Status?.State === 'running' && mounts.some(({ upload, isReadOnly }) => upload && !isReadOnly))
      this.#install(task, false).catch((error) =>
        this.node.log.debug('project files were not checked', { reason: messageOf(error) }),
      );
  }

  remove(taskID: string): void {
    const task = this.#tasks.get(taskID);
    this.#tasks.delete(taskID);
    this.recordEnding(taskID);
    if (task && ownMountsOf(task).some(({ upload }) => upload)) this.sweepLater(stackOfTask(task));
  }

  recordEnding(taskID: string): void {
    this.#installed.delete(taskID);
    this.#conflicts.clear(taskID);
  }

  recordStatus(taskID: string, { State }: TaskStatus): void {
    if (isFinal(State)) this.recordEnding(taskID);
  }

  admitsCreation(task: Task, signal: AbortSignal, onWait: OnWait): Promise<boolean> {
    return this.#admit(task, false, signal, onWait);
  }

  admits(task: Task, signal: AbortSignal, onWait: OnWait): Promise<boolean> {
    return this.#admit(task, true, signal, onWait);
  }

  sweepLater(stack: string): void {
    if (this.#isStopped || this.#sweeps.has(stack)) return;
    const sweep = () => {
      this.#sweeps.delete(stack);
      this.#inTurn(stack, () => this.#sweep(stack)).catch((error) => {
        this.node.log.debug('unused project files were not removed', { stack, reason: messageOf(error) });
        this.sweepLater(stack);
      });
    };
    this.#sweeps.set(stack, this.node.clock.after(sweepDelay_ms, sweep));
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#sweeps.values()) cancel();
  }

  async #admit(task: Task, starts: boolean, signal: AbortSignal, onWait: OnWait): Promise<boolean> {
    if (this.#installed.has(task.ID) || ownMountsOf(task).length === 0) return true;
    const ended = new AbortController();
    try {
      const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve, { signal: ended.signal }));
      await Promise.race([this.#install(task, starts, signal), aborted]);
      return !signal.aborted;
    } catch (error) {
      const text = `waits for its project files in ${stacksDirectory}/${stackOfTask(task)}: ${messageOf(error)}`;
      onWait(explained(text, reason('project-files-unavailable', {})));
      await pause(this.node.clock, retry_ms, signal);
      return false;
    } finally {
      ended.abort();
    }
  }

  #install(task: Task, starts: boolean, signal?: AbortSignal): Promise<void> {
    const [stack, mounts] = [stackOfTask(task), ownMountsOf(task)];
    return this.#inTurn(stack, async () => {
      if (signal?.aborted) return;
      const owner = starts ? await fileOwnerOf(this.engine, task) : undefined;
      const { isPending, conflicts } = await this.installer.run('install', { mounts, owner }, stack);
      if (mounts.some(({ upload }) => upload)) this.sweepLater(stack);
      if (signal?.aborted || !this.#tasks.has(task.ID)) return;
      if (starts || !isPending) this.#installed.add(task.ID);
      if (conflicts.length === 0) this.#conflicts.clear(task.ID);
      else this.#conflicts.set(task, abbreviatedList(conflicts.map((path) => `${stacksDirectory}/${stack}/${path}`)));
    });
  }

  /** Containers count too: without a manager, a restarted daemon has no tasks. */
  async #sweep(stack: string): Promise<void> {
    type Listed = { Mounts: { Source: string }[] | null };
    const containers = await this.engine.request<Listed[]>('a list', 'GET', '/containers/json', {
      query: { all: true },
    });
    const mounts = [
      ...containers.flatMap(({ Mounts }) => Mounts ?? []),
      ...[...this.#tasks.values()].flatMap(({ Spec }) => Spec!.ContainerSpec!.Mounts),
    ];
    const kept = mounts.flatMap(({ Source }) =>
      ownPlaceOf(stack, Source) === 'release' ? withinStack(stack, Source) : [],
    );
    await this.installer.run('sweep', { kept }, stack);
  }

  #inTurn(stack: string, work: () => Promise<void>): Promise<void> {
    return this.#queues
      .getOrInsertComputed(stack, () => new SerialQueue())
      .run(() => (this.#isStopped ? undefined : work()));
  }
}
