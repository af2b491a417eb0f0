import type { ManagerFacts } from '../../manager/status/cluster-problems.js';
import { StatusBoard } from '../../manager/status/status-board.js';
import type { Clock } from '../../model/async/clock.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import type { ClusterEvent } from '../../model/events/cluster-event.js';
import type { ObjectKind, ObjectTypes } from '../../store/kinds.js';
import type { Caller } from '../access/caller.js';
import { isVisibleEvent } from '../access/visible-view.js';
import type { Backend, ManagerBackend } from '../backend.js';
import type { EventLog } from '../system/event-log.js';
import { managerFacts } from '../system/status.js';
import { type ClusterStatus, heartbeat_ms, type LiveTable, type LiveUpdate } from './live-data.js';
import { liveRow, liveTables } from './live-rows.js';

/** Changes within this time are sent together. */
const batch_ms = 200;
/** How often the managers' state and the problems are read, which change without a commit. */
const status_ms = 1_000;
/** About a millisecond's work. */
const rowsPerChunk = 200;
const events_max = 500;
const day_ms = 24 * 60 * 60 * 1000;

export interface FeedSources {
  backend: Backend;
  clock: Clock;
  events: EventLog;
}

/**
 * What all open pages show of the cluster: each change becomes text once, however many pages there are. Works only while at least one page
 * is open.
 */
export class ClusterFeed {
  private readonly rows = new Map<LiveTable, Map<string, string>>(
    [...Object.values(liveTables), 'problems' as const].map((table) => [table, new Map()]),
  );
  private readonly changed = new Map<ObjectKind, Set<string>>();
  private events: ClusterEvent[] = [];
  /** The line of what concerns the whole cluster. */
  private status = '';
  private board: StatusBoard | undefined;
  private readonly pages = new Set<(text: string) => void>();
  private readonly stops: (() => void)[] = [];
  private cancelFlush: (() => void) | undefined;
  private cancelTick: (() => void) | undefined;
  private lastSent_ms = 0;
  private loading: Promise<void> | undefined;

  constructor(
    private readonly sources: FeedSources,
    private readonly manager: ManagerBackend,
    /** Whose pages they are. */
    private readonly caller: Pick<Caller, 'stack'>,
  ) {}

  get isUsed(): boolean {
    return this.pages.size > 0;
  }

  /**
   * Calls back with each line from now on; the result stops it. Call `snapshot` next: it and the lines may be sent in any order, since each row
   * is as new as what was sent before.
   */
  subscribe(send: (text: string) => void): () => void {
    if (this.pages.size === 0) this.start();
    this.pages.add(send);
    return () => {
      this.pages.delete(send);
      if (this.pages.size === 0) this.stop();
    };
  }

  /** Everything that a new page needs, in pieces that take about a millisecond each. */
  async *snapshot(): AsyncGenerator<string> {
    yield line({ isStart: true });
    await this.loading;
    if (this.status !== '') yield this.status;
    const now_ms = this.sources.clock.now();
    const events = await this.sources.events.read((now_ms - day_ms) * 1e6, Number.MAX_VALUE);
    const visible = events.filter((event) => isVisibleEvent(this.caller, event));
    yield line({ events: visible.slice(-events_max) });
    for (const [table, rows] of this.rows) {
      let chunk: string[] = [];
      for (const [id, row] of rows) {
        chunk.push(`${JSON.stringify(id)}:${row}`);
        if (chunk.length < rowsPerChunk) continue;
        yield `{"${table}":{${chunk.join(',')}}}\n`;
        chunk = [];
      }
      if (chunk.length > 0) yield `{"${table}":{${chunk.join(',')}}}\n`;
    }
    yield line({ isComplete: true });
  }

  private start(): void {
    const board = new StatusBoard(this.manager.view);
    this.board = board;
    this.stops.push(
      this.manager.watch(({ changes }) => {
        for (const { kind, id } of changes) if (liveTables[kind] !== undefined) this.noteChange(kind, id);
        for (const id of board.forget(changes)) this.noteChange('Service', id);
      }),
      this.sources.events.subscribe((event) => {
        if (!isVisibleEvent(this.caller, event)) return;
        this.events.push(event);
        this.cancelFlush ??= this.sources.clock.after(batch_ms, () => this.flush());
      }),
    );
    this.loading = this.load(board);
  }

  private noteChange(kind: ObjectKind, id: string): void {
    this.changed.getOrInsertComputed(kind, () => new Set()).add(id);
    this.cancelFlush ??= this.sources.clock.after(batch_ms, () => this.flush());
  }

  private stop(): void {
    for (const stop of this.stops.splice(0)) stop();
    this.cancelFlush?.();
    this.cancelFlush = undefined;
    this.cancelTick?.();
    this.changed.clear();
    this.events = [];
    this.status = '';
    this.board = undefined;
    for (const rows of this.rows.values()) rows.clear();
  }

  private async load(board: StatusBoard): Promise<void> {
    const { view } = this.manager;
    let made = 0;
    for (const kind of Object.keys(liveTables) as ObjectKind[]) {
      const rows = this.rows.get(liveTables[kind]!)!;
      // Ids first: objects that change or go meanwhile are sent with the changes.
      for (const id of Array.from(view.list(kind), ({ ID }) => ID)) {
        const object = view.get(kind, id);
        if (object !== undefined) rows.set(id, this.rowOf(kind, object));
        if (++made % rowsPerChunk === 0) {
          await yieldToEventLoop();
          if (this.board !== board) return;
        }
      }
    }
    this.tick(board);
  }

  private rowOf<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): string {
    return JSON.stringify(
      liveRow(kind, object, (service) => this.board!.judge(service, this.sources.clock.now()).health),
    );
  }

  /** Stores the rows of a table, undefined for one that is gone. Returns those that differ, as a part of a line. */
  private differences(table: LiveTable, texts: Iterable<readonly [id: string, text: string | undefined]>): string[] {
    const rows = this.rows.get(table)!;
    const entries: string[] = [];
    for (const [id, text] of texts) {
      if (text === rows.get(id)) continue;
      if (text === undefined) rows.delete(id);
      else rows.set(id, text);
      entries.push(`${JSON.stringify(id)}:${text ?? 'null'}`);
    }
    return entries.length === 0 ? [] : [`"${table}":{${entries.join(',')}}`];
  }

  /** Sends the rows whose text differs now. */
  private flush(): void {
    this.cancelFlush = undefined;
    const parts: string[] = [];
    for (const [kind, ids] of this.changed) {
      const texts = Array.from(ids, (id) => {
        const object = this.manager.view.get(kind, id);
        return [id, object && this.rowOf(kind, object)] as const;
      });
      parts.push(...this.differences(liveTables[kind]!, texts));
    }
    this.changed.clear();
    if (this.events.length > 0) parts.push(`"events":${JSON.stringify(this.events)}`);
    this.events = [];
    if (parts.length > 0) this.send(`{${parts.join(',')}}\n`);
  }

  private tick(board: StatusBoard): void {
    const { backend, clock } = this.sources;
    const now_ms = clock.now();
    for (const id of board.outdated(now_ms)) this.noteChange('Service', id);
    const facts = managerFacts(backend, this.manager, now_ms);
    const { Summary: summary, Problems } = board.report(facts, now_ms);
    const texts = new Map<string, string | undefined>(
      Array.from(this.rows.get('problems')!, ([id]) => [id, undefined]),
    );
    for (const problem of Problems) texts.set(problem.ID, JSON.stringify(problem));
    for (const part of this.differences('problems', texts)) this.send(`{${part}}\n`);
    const status = line({ cluster: clusterStatus(backend, facts), summary });
    if (status !== this.status) this.send(status);
    else if (clock.monotonic() - this.lastSent_ms >= heartbeat_ms) this.send('\n');
    this.status = status;
    this.cancelTick = clock.after(status_ms, () => this.tick(board));
  }

  private send(text: string): void {
    this.lastSent_ms = this.sources.clock.monotonic();
    for (const send of this.pages) send(text);
  }
}

function line(update: LiveUpdate): string {
  return `${JSON.stringify(update)}\n`;
}

function clusterStatus(backend: Backend, { managers, rootCertificateEnd_ms: end_ms }: ManagerFacts): ClusterStatus {
  return {
    id: backend.clusterID,
    version: backend.version,
    manager: backend.local().nodeID,
    managers: [...managers].map(([id, { leader, reachable }]) => ({
      id,
      isLeader: leader,
      isReachable: reachable,
    })),
    ...(end_ms !== undefined && { rootCertificateEnd: new Date(end_ms).toISOString() }),
    ...(backend.lastBackup && { backup: { time: backend.lastBackup.time } }),
  };
}
