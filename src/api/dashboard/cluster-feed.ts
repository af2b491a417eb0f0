import { X509Certificate } from 'node:crypto';
import type { ClusterEvent } from '../../manager/event-store/cluster-events.js';
import type { Clock } from '../../model/async/clock.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import type { ObjectKind } from '../../store/kinds.js';
import type { Caller } from '../access/caller.js';
import { isVisibleEvent } from '../access/visible-view.js';
import type { Backend, ManagerBackend } from '../backend.js';
import type { EventLog } from '../system/event-log.js';
import { type ClusterStatus, heartbeat_ms, type LiveTable, type LiveUpdate } from './live-data.js';
import { liveRow, liveTables } from './live-rows.js';

/** Changes within this time are sent together. */
const batch_ms = 200;
/** How often the managers' state is read, which changes without a commit. */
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
    Object.values(liveTables).map((table) => [table, new Map()]),
  );
  private readonly changed = new Map<ObjectKind, Set<string>>();
  private events: ClusterEvent[] = [];
  private status = '';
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
    private readonly caller: Pick<Caller, 'stack'> = { stack: '' },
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
    if (this.status !== '') yield `{"cluster":${this.status}}\n`;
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
    this.stops.push(
      this.manager.watch(({ changes }) => {
        for (const { kind, id } of changes) {
          if (liveTables[kind] === undefined) continue;
          const ids = this.changed.get(kind);
          if (ids) ids.add(id);
          else this.changed.set(kind, new Set([id]));
          this.cancelFlush ??= this.sources.clock.after(batch_ms, () => this.flush());
        }
      }),
      this.sources.events.subscribe((event) => {
        if (!isVisibleEvent(this.caller, event)) return;
        this.events.push(event);
        this.cancelFlush ??= this.sources.clock.after(batch_ms, () => this.flush());
      }),
    );
    this.tick();
    this.loading = this.load();
  }

  private stop(): void {
    for (const stop of this.stops.splice(0)) stop();
    this.cancelFlush?.();
    this.cancelFlush = undefined;
    this.cancelTick?.();
    this.changed.clear();
    this.events = [];
    this.status = '';
    for (const rows of this.rows.values()) rows.clear();
  }

  private async load(): Promise<void> {
    const { view } = this.manager;
    let made = 0;
    for (const kind of Object.keys(liveTables) as ObjectKind[]) {
      const rows = this.rows.get(liveTables[kind]!)!;
      // Ids first: objects that change or go meanwhile are sent with the changes.
      for (const id of Array.from(view.list(kind), ({ ID }) => ID)) {
        const object = view.get(kind, id);
        if (object !== undefined) rows.set(id, JSON.stringify(liveRow(kind, object)));
        if (++made % rowsPerChunk === 0) {
          await yieldToEventLoop();
          if (this.pages.size === 0) return;
        }
      }
    }
  }

  /** Sends the rows whose text differs now. */
  private flush(): void {
    this.cancelFlush = undefined;
    const parts: string[] = [];
    for (const [kind, ids] of this.changed) {
      const table = liveTables[kind]!;
      const rows = this.rows.get(table)!;
      const entries: string[] = [];
      for (const id of ids) {
        const object = this.manager.view.get(kind, id);
        const text = object && JSON.stringify(liveRow(kind, object));
        if (text === rows.get(id)) continue;
        if (text === undefined) rows.delete(id);
        else rows.set(id, text);
        entries.push(`${JSON.stringify(id)}:${text ?? 'null'}`);
      }
      if (entries.length > 0) parts.push(`"${table}":{${entries.join(',')}}`);
    }
    this.changed.clear();
    if (this.events.length > 0) parts.push(`"events":${JSON.stringify(this.events)}`);
    this.events = [];
    if (parts.length > 0) this.send(`{${parts.join(',')}}\n`);
  }

  private tick(): void {
    const status = JSON.stringify(clusterStatus(this.sources.backend, this.manager));
    if (status !== this.status) {
      this.status = status;
      this.send(`{"cluster":${status}}\n`);
    } else if (this.sources.clock.monotonic() - this.lastSent_ms >= heartbeat_ms) {
      this.send('\n');
    }
    this.cancelTick = this.sources.clock.after(status_ms, () => this.tick());
  }

  private send(text: string): void {
    this.lastSent_ms = this.sources.clock.monotonic();
    for (const send of this.pages) send(text);
  }
}

function line(update: LiveUpdate): string {
  return `${JSON.stringify(update)}\n`;
}

function clusterStatus(backend: Backend, manager: ManagerBackend): ClusterStatus {
  const root = manager.view.cluster()?.RootCA?.CertificatePEM ?? '';
  return {
    id: backend.clusterID,
    version: backend.version,
    manager: backend.local().nodeID,
    managers: [...manager.managers()].map(([id, { leader, reachable }]) => ({
      id,
      isLeader: leader,
      isReachable: reachable,
    })),
    ...(root !== '' && { rootCertificateEnd: endOf(root) }),
    taskHistory: manager.view.cluster()?.Spec?.Orchestration?.TaskHistoryRetentionLimit,
    ...(backend.lastBackup && { backup: { ...backend.lastBackup } }),
  };
}

let lastRoot = { pem: '', end: '' };

function endOf(pem: string): string {
  if (lastRoot.pem !== pem) lastRoot = { pem, end: new Date(new X509Certificate(pem).validTo).toISOString() };
  return lastRoot.end;
}
