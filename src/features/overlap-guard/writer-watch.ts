import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import type { Task } from '../../model/types.js';
import { describeSource, formatSecondWriter } from '../../model/volume/overlap.js';
import type { EventStream } from '../../worker/engine/engine.js';
import type { NodeContext } from '../../worker/tasks/node-feature.js';
import { isUnmanaged } from './predecessors.js';
import { findOverlaps, taskOf } from './shared-data.js';

/** Between two searches: `least` while containers start and end, and `most` otherwise, since engines drop events. */
const interval_ms = { least: 1_000, most: 60_000 };
/** A node's description has a size limit. */
const reported_max = 20;

/** Reports predecessors that start on the data of a running task, as after `docker compose up`. They are not Shoal's to stop. */
export class WriterWatch {
  readonly #tasks = new Map<string, Task>();
  readonly #stopped = new AbortController();
  #outdated = new AbortController();
  #stream: EventStream | undefined;
  #isRunning = false;
  #reported = '';

  constructor(private readonly node: NodeContext) {}

  add(task: Task): void {
    this.#tasks.set(task.ID, task);
    this.#outdated.abort();
    if (!this.#isRunning) void this.#run();
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
  }

  stop(): void {
    this.#stopped.abort();
    this.#outdated.abort();
  }

  async #run(): Promise<void> {
    const [{ clock, log }, { signal }] = [this.node, this.#stopped];
    this.#isRunning = true;
    for (;;) {
      await pause(clock, interval_ms.least, signal);
      if (signal.aborted || (this.#tasks.size === 0 && this.#reported === '')) break;
      this.#outdated = new AbortController();
      try {
        if (this.#stream === undefined) await this.#subscribe();
        await this.#search();
        await pause(clock, interval_ms.most, this.#outdated.signal);
      } catch (error) {
        log.debug('cannot look for second writers', { reason: messageOf(error) });
      }
    }
    this.#stream?.close();
    this.#isRunning = false;
  }

  async #subscribe(): Promise<void> {
    this.#stream = await this.node.engine.events({}, (event) => {
      if (event.kind !== 'health' && (isUnmanaged(event) || this.#tasks.has(taskOf(event)))) this.#outdated.abort();
    });
    void this.#stream.ended.then(() => {
      this.#stream = undefined;
      this.#outdated.abort();
    });
  }

  async #search(): Promise<void> {
    const { engine, limitations, log } = this.node;
    const running = (await engine.list({})).filter(({ phase }) => phase === 'running');
    const unmanaged = running.filter(isUnmanaged);
    const [causes, subjects] = [[] as string[], [] as string[]];
    for (const own of running) {
      const task = this.#tasks.get(taskOf(own));
      if (task === undefined) continue;
      for (const { container, volume } of await findOverlaps(engine, task, own, unmanaged)) {
        causes.push(`${container.name} uses the ${describeSource(volume)} of ${task.ServiceName}`);
        subjects.push(formatSecondWriter({ taskID: task.ID, container: container.name, volume }));
      }
    }
    const reason = causes.sort().join('; ');
    if (reason !== '' && reason !== this.#reported) log.warn('a second writer uses the data of a task', { reason });
    this.#reported = reason;
    limitations?.set('second-writer', reason, subjects.sort().slice(0, reported_max));
  }
}
