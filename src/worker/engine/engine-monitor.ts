import { Backoff } from '../../model/async/backoff.js';
import { waitAtMost } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { ContainerEvent, ContainerSummary } from './container.js';
import type { Engine, EngineInfo, EventStream } from './engine.js';

// A dead engine ends the event stream at once; pings detect a hanging one. Given their timeouts that takes 13 s from the first
// without an answer, longer than a busy engine needs.
const pingInterval_ms = { usual: 6_000, afterFailure: 3_000 };
const pingFailures_max = 2;
// Engines drop events for a listener that is slow for 100 ms. One list per node makes up for that.
const listInterval_ms = 30_000;
const retryFirst_ms = 250;
const retry_ms_max = 5_000;

export interface EngineMonitorOptions extends Runtime {
  engine: Engine;
  /** Only containers with these labels are monitored. */
  labels: Readonly<Record<string, string>>;
  /** Another monitor pings this engine. When that finds it hanging, it resets the engine, which ends this one's stream too. */
  isPingedElsewhere?: boolean;
  /** Whether the owner needs a list although no event has come since the last one; by default it does. Events are dropped only behind others. */
  needsList?(): boolean;
  onInfo(info: EngineInfo): void;
  onEvent(event: ContainerEvent): void;
  /** All containers, after each (re)connect and periodically. */
  onContainers(containers: readonly ContainerSummary[]): void;
  /** The engine is unavailable until the next `onContainers`. */
  onDown(): void;
  onError(): void;
}

/** Keeps an event stream to the engine open and tracks whether the engine is available. */
export class EngineMonitor {
  private readonly attempted = Promise.withResolvers<void>();
  /** Why the engine is unavailable; '' while it is available. */
  error = 'the engine has not been reached yet';
  /** Resolves after the first attempt to reach the engine. */
  readonly firstAttempt = this.attempted.promise;
  private stopped = false;
  private stream: EventStream | undefined;
  private hadEventSinceList = false;
  private cancelWait: () => void = () => {};
  private readonly running: Promise<void>;
  private readonly backoff: Backoff;

  constructor(private readonly options: EngineMonitorOptions) {
    this.backoff = new Backoff(retryFirst_ms, retry_ms_max, options.random);
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.attempted.resolve();
    this.stream?.close();
    this.cancelWait();
    await this.running;
  }

  private async run(): Promise<void> {
    while (!this.stopped) {
      try {
        const stream = await this.connect();
        if (this.error !== '') this.options.log.info('connected to the engine');
        this.setError('');
        this.attempted.resolve();
        this.backoff.reset();
        const reason = await this.waitUntilLost(stream);
        if (this.stopped) return;
        this.options.log.warn('lost the connection to the engine; reconnecting', { reason });
      } catch (error) {
        this.stream?.close();
        if (this.stopped) return;
        this.options.onDown();
        if (this.error !== messageOf(error)) this.options.log.warn('engine unavailable', { error: messageOf(error) });
        this.setError(messageOf(error));
        this.attempted.resolve();
        await this.pause(this.backoff.next_ms());
      }
    }
  }

  /** Subscribes before it lists, so that no change is missed in between. */
  private async connect(): Promise<EventStream> {
    const { engine, labels } = this.options;
    await engine.ping();
    const info = await engine.info();
    const missing = info.unsupportedLimits;
    this.options.limitations?.set(
      'limits-not-enforced',
      missing && `the engine finds no cgroup controller for ${missing.join(', ')}`,
      missing,
    );
    this.options.onInfo(info);
    const stream = await engine.events(labels, (event) => {
      this.hadEventSinceList = true;
      this.options.onEvent(event);
    });
    this.stream = stream;
    if (this.stopped) stream.close();
    this.options.onContainers(await engine.list(labels));
    return stream;
  }

  /** Resolves with the reason when the stream ends or the engine hangs. */
  private async waitUntilLost(stream: EventStream): Promise<string> {
    let reason: string | undefined;
    let endStreamWait = () => {};
    // One handler for all pings: a race per ping would keep a promise reaction for the lifetime of the stream, which may be months.
    void stream.ended.then((why) => {
      reason = why;
      endStreamWait();
    });
    const orStreamEnd = (work: Promise<void>) =>
      new Promise<void>((resolve, reject) => {
        endStreamWait = resolve;
        work.then(resolve, reject);
      });
    const { isPingedElsewhere = false, needsList = () => true } = this.options;
    let failures = 0;
    let listed_ms = this.options.clock.monotonic();
    while (reason === undefined) {
      const pause_ms = failures > 0 ? pingInterval_ms.afterFailure : pingInterval_ms.usual;
      await orStreamEnd(this.pause(isPingedElsewhere ? listInterval_ms : pause_ms));
      if (reason !== undefined || this.stopped) break;
      const isTime = isPingedElsewhere || this.options.clock.monotonic() - listed_ms >= listInterval_ms;
      const isListDue = isTime && (this.hadEventSinceList || failures > 0 || needsList());
      if (isPingedElsewhere && !isListDue) continue;
      try {
        await orStreamEnd(this.options.engine.ping());
        failures = 0;
        if (!isListDue) continue;
        this.hadEventSinceList = false;
        const containers = await this.options.engine.list(this.options.labels);
        listed_ms = this.options.clock.monotonic();
        if (reason === undefined && !this.stopped) this.options.onContainers(containers);
      } catch (error) {
        failures += 1;
        if (failures >= pingFailures_max) reason ??= messageOf(error);
      }
    }
    this.cancelWait();
    stream.close();
    this.stream = undefined;
    if (!this.stopped) this.options.engine.reset(); // other calls may hang as well
    return reason ?? 'stopped';
  }

  private pause(time_ms: number): Promise<void> {
    if (this.stopped) return Promise.resolve();
    return waitAtMost(this.options.clock, time_ms, (end) => (this.cancelWait = end));
  }

  private setError(error: string): void {
    if (error === this.error) return;
    this.error = error;
    this.options.onError();
  }
}
