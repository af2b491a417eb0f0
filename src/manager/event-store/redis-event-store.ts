import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { Redis } from 'ioredis';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { type ClusterEvent, isClusterEvent } from '../../model/events/cluster-event.js';
import { tryParseJSON } from '../../model/text.js';
import { type EventStore, storedEvents_max } from './event-store.js';

const answerTimeout_ms = 2_000;
/** Delay before the next attempt when Redis responds but refuses writes; it grows with each attempt. */
const retryStep_ms = 200;
const retry_ms_max = 5_000;

/** An event with its place in the stream. */
interface Entry {
  index: number;
  /** Its number among the events of the index. */
  at: number;
  event: ClusterEvent;
}

/**
 * An event store that all managers share and that outlives them: one Redis stream per cluster. All managers write the same events in the same order,
 * with the id `<raft index>-<number>`. Redis refuses an id that is not above the last one, so each event is stored once. Events that Redis lacks,
 * because it is unreachable, refuses writes (a replica, full memory) or lost them, come from this manager's own memory.
 */
export class RedisEventStore implements EventStore {
  private readonly redis: Redis;
  private readonly key: string;
  private own: Entry[] = [];
  /** The number of events at the end of `own` that are not written yet. */
  private unwritten = 0;
  private lastIndex = 0;
  private isWriting = false;
  private failures = 0;
  private retry: NodeJS.Timeout | undefined;
  private isAvailable = true;

  /** `url`: redis://[:password@]host:port[/db], rediss:// for TLS. */
  constructor(
    url: string,
    clusterID: string,
    private readonly log: Logger,
  ) {
    this.key = `shoal:${clusterID}:events`;
    // ioredis has no option for it. The default of 250 ms for each address is too short for a distant server.
    setDefaultAutoSelectFamilyAttemptTimeout(answerTimeout_ms / 2);
    this.redis = new Redis(url, {
      maxRetriesPerRequest: 0, // an answer or an error now: what is unwritten waits here
      enableOfflineQueue: false,
      connectTimeout: answerTimeout_ms,
      socketTimeout: answerTimeout_ms, // reconnects when Redis hangs
      retryStrategy: (attempt) => Math.min(retryStep_ms * attempt, retry_ms_max),
    });
    this.redis.on('error', (error) => this.setAvailable(false, messageOf(error)));
    this.redis.on('ready', () => void this.write());
  }

  append(index: number, events: readonly ClusterEvent[]): void {
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    for (const [at, event] of events.entries()) this.own.push({ index, at, event });
    this.unwritten += events.length;
    if (this.own.length > storedEvents_max * 2) {
      this.own = this.own.slice(-storedEvents_max); // seldom, so that an append stays cheap
      this.unwritten = Math.min(this.unwritten, this.own.length);
    }
    if (this.retry === undefined) void this.write();
  }

  async read(since: number, until: number): Promise<ClusterEvent[]> {
    const entries = new Map<string, Entry>();
    for (const entry of await this.readFromRedis()) entries.set(idOf(entry), entry);
    for (const entry of this.own) entries.set(idOf(entry), entry);
    return [...entries.values()]
      .sort((one, other) => one.index - other.index || one.at - other.at)
      .slice(-storedEvents_max)
      .map(({ event }) => event)
      .filter((event) => event.timeNano >= since && event.timeNano <= until);
  }

  async close(): Promise<void> {
    clearTimeout(this.retry);
    this.redis.disconnect();
    this.own = [];
    this.unwritten = 0;
  }

  /** Empty when Redis does not answer. */
  private async readFromRedis(): Promise<Entry[]> {
    try {
      const found = (await this.redis.xrange(this.key, '-', '+')) as [id: string, fields: string[]][];
      return found.flatMap(([id, fields]) => {
        const [index = 0, at = 0] = id.split('-').map(Number);
        const event = tryParseJSON(fields[1]);
        return isClusterEvent(event) ? { index, at, event } : []; // others may write to the stream too
      });
    } catch {
      return [];
    }
  }

  private async write(): Promise<void> {
    if (this.isWriting || this.redis.status !== 'ready') return;
    this.isWriting = true;
    clearTimeout(this.retry);
    this.retry = undefined;
    try {
      for (let next = this.nextUnwritten(); next !== undefined; next = this.nextUnwritten()) {
        await this.add(next);
        if (this.nextUnwritten() === next) this.unwritten--;
      }
      this.failures = 0;
      this.setAvailable(true, '');
    } catch (error) {
      this.setAvailable(false, messageOf(error));
      this.retryLater(messageOf(error));
    } finally {
      this.isWriting = false;
    }
  }

  private nextUnwritten(): Entry | undefined {
    return this.unwritten > 0 ? this.own.at(-this.unwritten) : undefined;
  }

  private async add(entry: Entry): Promise<void> {
    try {
      await this.redis.xadd(
        this.key,
        'MAXLEN',
        '~',
        storedEvents_max,
        idOf(entry),
        'event',
        JSON.stringify(entry.event),
      );
    } catch (error) {
      if (!/equal or smaller|must be greater/.test(messageOf(error))) throw error; // else another manager was first
    }
  }

  /** Schedules another write. A broken connection reopens by itself, but an open one does not tell when Redis accepts writes again. */
  private retryLater(reason: string): void {
    this.failures++;
    const delay_ms = Math.min(retryStep_ms * this.failures, retry_ms_max);
    this.retry = setTimeout(() => {
      this.retry = undefined;
      // After a failover the address may lead to the new primary, but an open connection stays with the old one.
      if (reason.startsWith('READONLY') && this.redis.status === 'ready') this.redis.disconnect(true);
      else void this.write();
    }, delay_ms).unref();
  }

  /** Logs each change once. */
  private setAvailable(isAvailable: boolean, reason: string): void {
    if (this.isAvailable === isAvailable) return;
    this.isAvailable = isAvailable;
    if (isAvailable) this.log.info('event store available again');
    else this.log.warn('event store unavailable; keeping events in memory', { reason });
  }
}

const idOf = ({ index, at }: Entry) => `${index}-${at}`;
