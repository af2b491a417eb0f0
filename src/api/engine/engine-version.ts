import type { Clock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { minorMax } from '../http/api-version.js';
import { type Connect, getJSON } from './engine-request.js';

/** How long a ping response is cached. The engine can be upgraded or reconfigured while the daemon runs. */
const cacheTime_ms = 1_000;
const refresh_ms_max = 500;

/** What an engine reports in its ping response. */
export interface EnginePing {
  /** Minor of the newest API version that the engine speaks. */
  minor: number;
  experimental: boolean;
  /** `Builder-Version`: which of its builders the engine recommends. Empty when it does not say. */
  builder: string;
}

/** An engine's API version and the rest of its ping, refreshed on demand. */
export class EngineVersion {
  private last: EnginePing | undefined;
  private lastAt_ms = 0;
  private pending: Promise<EnginePing> | undefined;

  constructor(
    private readonly connect: Connect,
    private readonly clock: Clock,
  ) {}

  /** The last response; undefined before the first one. */
  get lastPing(): EnginePing | undefined {
    return this.last;
  }

  /** The current response or, while the engine does not respond, the last one. Throws `unavailable` if there was none. */
  async ping(): Promise<EnginePing> {
    if (this.last !== undefined && this.clock.monotonic() - this.lastAt_ms < cacheTime_ms) return this.last;
    this.pending ??= this.fetchPing().finally(() => {
      this.pending = undefined;
    });
    try {
      return await this.pending;
    } catch (thrown) {
      if (this.last === undefined) throw thrown;
      return this.last;
    }
  }

  /** The same, but a call for which the last response will do is not held up by an engine that hangs. */
  async recentPing(): Promise<EnginePing> {
    return (this.last && (await this.pingWithin(refresh_ms_max))) ?? this.ping();
  }

  /** The same, but undefined instead of a wait beyond `patience_ms` or an error. */
  async pingWithin(timeout_ms: number): Promise<EnginePing | undefined> {
    await waitAtMost(this.clock, timeout_ms, (end) => this.ping().then(end, end));
    return this.last;
  }

  private async fetchPing(): Promise<EnginePing> {
    const { headers } = (await getJSON(this.connect, '/_ping')).response;
    const match = /^1\.(\d{1,4})$/.exec(String(headers['api-version'] ?? ''));
    this.last = {
      minor: match === null ? minorMax : Number(match[1]),
      experimental: headers['docker-experimental'] === 'true',
      builder: String(headers['builder-version'] ?? ''),
    };
    this.lastAt_ms = this.clock.monotonic();
    return this.last;
  }
}
