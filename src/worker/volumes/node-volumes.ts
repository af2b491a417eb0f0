import { isDeepStrictEqual } from 'node:util';
import { Backoff } from '../../model/async/backoff.js';
import { pause, waitAtMost } from '../../model/async/pause.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import { isFinal } from '../../model/task/task-states.js';
import type { TaskMount, TaskStatus, VolumeDescription, VolumeReport } from '../../model/types.js';
import { withinReportLimits } from '../../model/volume/report-limits.js';
import { isGeneratedName } from '../../model/volume/storage.js';
import { labelNames, oneOffLabel } from '../container/labels.js';
import type { EngineVolumes, EventStream, VolumeEvent } from '../engine/engine.js';
import { ContentsWatch } from './contents-watch.js';

/** For the volumes of plugins, which other nodes create and remove without an event here. */
const listInterval_ms = 300_000;
/** After a list the next one waits this many times as long as it took: the engine has other work when hundreds of tasks start. */
const restFactor = 3;
/** A volume plugin that does not respond slows every list down, and must not keep tasks from starting. */
const reportWait_ms_max = 30_000;
const retryRange_ms = { least: 250, most: 5_000 };
const removed_max = 1_000;

export interface NodeVolumesOptions extends Runtime {
  nodeID: string;
  engine: EngineVolumes;
  /** Called when `report` has changed. */
  onChange(): void;
}

/** Keeps a report of the engine's volumes up to date: all that have a name, and the anonymous ones of tasks. */
export class NodeVolumes {
  /** Undefined until the engine has answered. */
  report: VolumeReport | undefined;
  /** Named volumes that went while the engine was watched, and are not back: somebody removed them. Others that are gone may be on a missing disk. */
  readonly #removed = new Set<string>();
  readonly #contents: ContentsWatch;
  #stream: EventStream | undefined;
  /** Set while tasks wait for a list that has not begun; aborted at its end. */
  #nextList: AbortController | undefined;
  #isStale = false;
  #isStopped = false;
  #wake = () => {};

  constructor(private readonly options: NodeVolumesOptions) {
    this.#contents = new ContentsWatch(options, () => this.#markStale());
    void this.#run();
  }

  /** Throws `failed-precondition` if one of the volumes has disappeared: the engine would create it again, empty. */
  async require(names: readonly string[], mustNotStartEmpty = false): Promise<void> {
    for (const name of names) {
      if ((await this.options.engine.has(name)) || (!mustNotStartEmpty && this.#removed.has(name))) continue;
      this.#markStale();
      throw new ShoalError('failed-precondition', `the volume ${name} has disappeared from this node`, {
        reason: reason('volume-missing', { volume: name }),
      });
    }
  }

  /** Resolves once the anonymous volumes among `names` are reported, or the attempt has failed or taken too long. */
  async awaitReport(names: readonly string[], signal: AbortSignal): Promise<void> {
    if (names.filter(isGeneratedName).every((name) => this.#isReported(name))) return;
    this.#nextList ??= new AbortController();
    this.#markStale();
    await pause(this.options.clock, reportWait_ms_max, AbortSignal.any([signal, this.#nextList.signal]));
  }

  /** Managers let a task leave an empty volume behind only once that was read after the task's end. Those of a reused container have another task. */
  recordStatus({ State, ReusedAt }: Pick<TaskStatus, 'State' | 'ReusedAt'>): void {
    if (ReusedAt && State === 'ready') this.#markStale();
    if ((State === 'running' || isFinal(State)) && this.#contents.awaitsWrites) this.#markStale();
  }

  stop(): void {
    this.#isStopped = true;
    this.#contents.follow([]);
    this.#stream?.close();
    this.#wake();
  }

  async #run(): Promise<void> {
    const { engine, random, log } = this.options;
    const backoff = new Backoff(retryRange_ms.least, retryRange_ms.most, random);
    while (!this.#isStopped) {
      try {
        this.#stream = await engine.events((event) => this.#record(event));
        await this.#follow(this.#stream, () => backoff.reset());
      } catch (error) {
        log.debug('cannot list the volumes', { reason: messageOf(error) });
        this.options.limitations?.set('volumes-unlisted', messageOf(error));
      }
      this.#stream?.close();
      await this.#pause(backoff.next_ms(), () => false);
    }
  }

  /** Lists the volumes after each event, until the stream ends. */
  async #follow(stream: EventStream, onListed: () => void): Promise<void> {
    const { clock } = this.options;
    let hasEnded = false;
    void stream.ended.then(() => {
      hasEnded = true;
      this.#wake();
    });
    let before: readonly string[] = [];
    while (!hasEnded && !this.#isStopped) {
      this.#isStale = false;
      const start_ms = clock.monotonic();
      const awaited = this.#nextList;
      this.#nextList = undefined;
      try {
        const volumes = await this.#list();
        if (hasEnded || this.#isStopped) return;
        onListed();
        this.options.limitations?.set('volumes-unlisted', undefined);
        const names = new Set(volumes.map(({ Name }) => Name));
        for (const name of before) if (!names.has(name)) this.#recordRemoval(name); // engines drop events for slow listeners
        for (const name of names) this.#removed.delete(name);
        before = [...names];
        this.#publish(volumes);
      } finally {
        awaited?.abort();
      }
      await this.#pause((clock.monotonic() - start_ms) * restFactor, () => hasEnded || this.#nextList !== undefined);
      await this.#pause(listInterval_ms, () => hasEnded || this.#isStale);
    }
  }

  /** The volumes of tasks come first, since a report has a limit. */
  async #list(): Promise<VolumeDescription[]> {
    const { engine, nodeID } = this.options;
    const all = await engine.list();
    const listed = all.length === 0 ? [] : await engine.mounts({ [labelNames.nodeID]: nodeID });
    // A one-off task only borrows the anonymous volumes of a replica.
    const ofTasks = listed.filter(({ labels }) => !labels[oneOffLabel]);
    if (!this.#isStopped) this.#contents.follow(ofTasks);
    const mounts = new Map<string, TaskMount>();
    for (const { name, target, isReadOnly, labels } of ofTasks) {
      mounts.set(name, { TaskID: labels[labelNames.taskID] ?? '', Target: target, ReadOnly: isReadOnly });
    }
    const isMounted = ({ Name }: VolumeDescription) => Number(mounts.has(Name));
    return all
      .flatMap((plain) => {
        const volume = { ...plain, ...this.#contents.of(plain.Name) };
        if (!isGeneratedName(volume.Name)) return volume;
        const Anonymous = mounts.get(volume.Name);
        return Anonymous === undefined ? [] : { ...volume, Anonymous };
      })
      .sort((a, b) => isMounted(b) - isMounted(a) || (a.Name < b.Name ? -1 : 1));
  }

  #publish(volumes: readonly VolumeDescription[]): void {
    const Volumes = withinReportLimits(volumes);
    const report = { Volumes, Removed: [...this.#removed], IsIncomplete: Volumes.length < volumes.length };
    if (isDeepStrictEqual(report, this.report)) return;
    if (report.IsIncomplete && !this.report?.IsIncomplete)
      this.options.log.warn('too many volumes to report', { volumes: volumes.length, reported: Volumes.length });
    this.report = report;
    this.options.limitations?.set(
      'too-many-volumes',
      report.IsIncomplete ? `only ${Volumes.length} volumes fit in a report` : undefined,
    );
    this.options.onChange();
  }

  #record({ kind, name }: VolumeEvent): void {
    if (kind === 'destroy') this.#recordRemoval(name);
    else this.#removed.delete(name);
    // A volume is created before its container can be listed: whose it is may be known only when it is mounted.
    const isKnown = kind === 'mount' && this.#isReported(name);
    if (!isKnown || this.#contents.isIdle(name)) this.#markStale();
  }

  #isReported(name: string): boolean {
    return this.report?.Volumes.some(({ Name }) => Name === name) ?? false;
  }

  #recordRemoval(name: string): void {
    if (isGeneratedName(name)) return;
    this.#removed.add(name);
    const [oldest = ''] = this.#removed;
    if (this.#removed.size > removed_max) this.#removed.delete(oldest);
  }

  #markStale(): void {
    this.#isStale = true;
    this.#wake();
  }

  #pause(time_ms: number, isOver: () => boolean): Promise<void> {
    return waitAtMost(this.options.clock, time_ms, (end) => {
      this.#wake = () => {
        if (this.#isStopped || isOver()) end();
      };
      this.#wake();
    });
  }
}
