import type Docker from 'dockerode';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { errorStream } from '../../model/encoding/log-frames.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { codeOf, messageOf } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task, TaskStatus } from '../../model/types.js';
import { currentLabels, labelNames, oneOffLabel } from '../../worker/container/labels.js';
import type { ContainerSummary } from '../../worker/engine/container.js';
import type { EngineAccess } from '../../worker/engine/engine-requests.js';
import { joinLongLines, localEngineGet, readContainerLog } from '../../worker/logs/container-log.js';
import { archivedSizeOf, type LogArchive, logSegment_bytes } from '../../worker/logs/log-archive.js';
import { unixTimeOf, wholeLog } from '../../worker/logs/log-search.js';
import type { LogOrigin } from '../../worker/logs/retention.js';
import { stackKeyOf } from '../../worker/logs/stack-key.js';

/** More than a rotated log has. One without rotation may have gigabytes. */
const lines_max = 500_000;
/** The removal of a container waits for its copy. */
const copyTimeout_ms = 120_000;
const concurrentCopies_max = 4;
/** A task that has run for this long was no part of a crash loop, however it ended. */
const stableAfter_ms = 3_600_000;

export type TaskFilter = (task: Pick<LogOrigin, 'serviceID' | 'stackKey' | 'taskID'>) => boolean;

/** Copies the logs of tasks into the archive. That happens as soon as they end, because `docker system prune` may remove their containers at any time. */
export class TaskArchiver {
  isEnabled = false;
  readonly #tasks = new Map<string, Task>();
  /** By task ID; each resolves with whether nothing is left to copy. */
  readonly #copies = new Map<string, { serviceID: string; done: Promise<boolean> }>();
  readonly #limiter = new Limiter(concurrentCopies_max);
  readonly #running = new Set<AbortController>();

  constructor(
    private readonly archive: LogArchive,
    private readonly engine: Pick<EngineAccess, 'request' | 'socketPath'>,
    private readonly clock: Clock,
  ) {}

  add(task: Task): void {
    this.#tasks.set(task.ID, task);
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
    this.#copies.delete(taskID);
  }

  recordStatus(taskID: string, Status: TaskStatus): void {
    const task = this.#tasks.get(taskID);
    if (task === undefined) return;
    this.#tasks.set(taskID, { ...task, Status });
    const containerID = Status.ContainerStatus?.ContainerID;
    if (!isFinal(Status.State))
      this.#copies.delete(taskID); // a node without managers restarts the same container
    else if (containerID && !Status.LocalRestarts)
      void this.#copyOnce(taskID, task.ServiceID, containerID).catch(() => {}); // repeated before the removal
  }

  /** Copies what is missing: the task may have ended under an earlier daemon, or while the engine was down. */
  async copyRest({ id, labels }: Pick<ContainerSummary, 'id' | 'labels'>): Promise<void> {
    const taskID = labels[labelNames.taskID] ?? '';
    if (await this.#copies.get(taskID)?.done.catch(() => false)) return;
    this.#copies.delete(taskID);
    await this.#copyOnce(taskID, labels[labelNames.serviceID] ?? '', id).catch((error) =>
      this.archive.reportFailure(`cannot copy the log of task ${taskID}: ${messageOf(error)}`),
    );
    this.#copies.delete(taskID);
  }

  async whenCopied(includes: TaskFilter): Promise<void> {
    for (const [taskID, { serviceID, done }] of [...this.#copies])
      if (includes({ serviceID, stackKey: this.#stackKeyOf(taskID), taskID })) await done.catch(() => {});
  }

  stop(): void {
    this.isEnabled = false;
    for (const copy of this.#running) copy.abort();
  }

  #copyOnce(taskID: string, serviceID: string, containerID: string): Promise<boolean> {
    const start = () => ({ serviceID, done: this.#limiter.run(() => this.#copy(taskID, containerID)) });
    return this.#copies.getOrInsertComputed(taskID, start).done;
  }

  async #copy(taskID: string, ID: string): Promise<boolean> {
    if (!this.isEnabled) return false;
    const { engine, clock } = this;
    const abort = new AbortController();
    const cancel = clock.after(copyTimeout_ms, () => abort.abort());
    this.#running.add(abort);
    try {
      const container = await engine.request<Docker.ContainerInspectInfo>(
        'an inspect',
        'GET',
        `/containers/${ID}/json`,
      );
      const { State, Config } = container;
      if (['created', 'removing', 'dead'].includes(State.Status) || Config.Labels[oneOffLabel]) return true;
      // The part of a task whose container has passed to the next one was copied then.
      if (currentLabels(Config.Labels, [container.Name])[labelNames.taskID] !== taskID) return true;
      const get = localEngineGet(engine.socketPath(), clock, abort.signal);
      const reusedAt = this.#tasks.get(taskID)?.Status?.ReusedAt;
      const Since = reusedAt ? unixTimeOf(reusedAt) : wholeLog.Since;
      const log = readContainerLog(get, { ID, TTY: Config.Tty }, { ...wholeLog, Since, Tail: String(lines_max) });
      const followsSlot = !reusedAt && Config.Labels[labelNames.taskID] !== taskID;
      return (await this.#store(this.#originOf(taskID, container), joinLongLines(log), followsSlot)) && !State.Running;
    } catch (error) {
      if (codeOf(error) === 'not-found' || codeOf(error) === 'not-supported') return true;
      throw error;
    } finally {
      cancel();
      abort.abort();
      this.#running.delete(abort);
    }
  }

  #originOf(taskID: string, { Config: { Labels }, State, Created }: Docker.ContainerInspectInfo): LogOrigin {
    const { Status, JobIteration } = this.#tasks.get(taskID) ?? {};
    const hasCrashed = Status?.State === 'failed' || (Status?.State === 'complete' && !JobIteration);
    const ended_ms = Date.parse(State.FinishedAt) > 0 ? Date.parse(State.FinishedAt) : this.clock.now();
    return {
      pool: hasCrashed && ended_ms - Date.parse(Status?.ReusedAt ?? Created) < stableAfter_ms ? 'crashes' : 'tasks',
      serviceID: Labels[labelNames.serviceID] ?? '',
      stackKey: this.#stackKeyOf(taskID),
      taskID,
      slot: Labels[labelNames.taskName]?.split('.').at(-2) ?? '',
      keptSince_ms: ended_ms,
    };
  }

  #stackKeyOf(taskID: string): string | undefined {
    const task = this.#tasks.get(taskID);
    return task && stackKeyOf(task.ServiceName, task.ServiceLabels);
  }

  /** Continues after the last line of an earlier copy. `followsSlot`: of any task in the slot, since it is not known when this one got the container. */
  async #store(origin: LogOrigin, log: LogBatches, followsSlot: boolean): Promise<boolean> {
    const earlier = await this.archive.list(({ taskID, serviceID, slot }) =>
      followsSlot ? serviceID === origin.serviceID && slot === origin.slot : taskID === origin.taskID,
    );
    const last = earlier.sort((a, b) => a.last_ms - b.last_ms).at(-1);
    const copiedUntil = (last && (await this.archive.read(last)).at(-1)?.timestamp) ?? '';
    for await (const messages of inSegments(log, copiedUntil)) {
      if ((await this.archive.write(origin, messages)) === undefined) return false;
      await this.archive.trim();
    }
    return true;
  }
}

async function* inSegments(log: LogBatches, after: string): LogBatches {
  let segment: LogMessage[] = [];
  let bytes = 0;
  for await (const batch of log) {
    for (const message of batch) {
      if (message.stream === errorStream || message.timestamp <= after) continue;
      segment.push(message);
      bytes += archivedSizeOf(message);
    }
    if (bytes < logSegment_bytes) continue;
    yield segment;
    [segment, bytes] = [[], 0];
  }
  if (segment.length > 0) yield segment;
}
