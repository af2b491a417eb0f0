import {
  heartbeat_ms_default,
  missedHeartbeats_max,
  nodesAtFixedPeriod_max,
  overloadHeartbeat_ms_max,
} from '../../../model/node/heartbeats.js';
import type { Runtime } from '../../../model/runtime.js';
import type { View } from '../../../store/view.js';

const probe_ms = 100;
const lagHalfLife_ms = 1_000;
/** Reached by one block of that length, or by a steady event loop lag of 30 and 70 ms. */
const periodsByLag = [
  { lag_ms: 600, period_ms: overloadHeartbeat_ms_max },
  { lag_ms: 300, period_ms: 4_000 },
];
/** The period is halved after this many without such lag: by then every node follows it. */
const periodsUntilHalved = 2;

export interface HeartbeatPeriodOptions extends Runtime {
  store: Pick<View, 'cluster' | 'count'>;
  /** `needed_ms` has changed. */
  onChange(): void;
}

/**
 * The heartbeat period in effect: the configured one, or longer while a manager of a large cluster is overloaded. Sessions would time out otherwise, and the
 * handshakes of the new ones would keep it overloaded. All managers use the longest, since the leader must wait for the nodes of one that is lost.
 */
export class HeartbeatPeriod {
  /** What this manager's own load calls for; 0: no more than is configured. */
  needed_ms = 0;
  #neededAt_ms = 0;
  /** The sum of recent delays of the probe. */
  #lag_ms = 0;
  #cancelProbe: (() => void) | undefined;
  readonly #ofPeers = new Map<string, { period_ms: number; until_ms: number }>();
  /** When each period was last in effect. */
  readonly #usedAt_ms = new Map<number, number>();

  constructor(private readonly options: HeartbeatPeriodOptions) {
    this.#usedAt_ms.set(overloadHeartbeat_ms_max, options.clock.monotonic()); // perhaps, before a restart
  }

  get configured_ms(): number {
    const period = this.options.store.cluster()?.Spec?.Dispatcher?.HeartbeatPeriod ?? 0;
    return period > 0 ? period / 1e6 : heartbeat_ms_default;
  }

  get current_ms(): number {
    let longest_ms = Math.max(this.configured_ms, this.needed_ms);
    for (const [nodeID, { period_ms, until_ms }] of this.#ofPeers) {
      if (until_ms < this.options.clock.monotonic()) this.#ofPeers.delete(nodeID);
      else longest_ms = Math.max(longest_ms, period_ms);
    }
    return longest_ms;
  }

  /** How long a node of a lost or restarted manager may take to notice that and move, because it still follows a lengthened period; else 0. */
  get moveWindow_ms(): number {
    if (!this.#isAdaptive) return 0;
    const now_ms = this.options.clock.monotonic();
    const recent = [...this.#usedAt_ms].filter(
      ([period_ms, at_ms]) => period_ms > this.configured_ms && now_ms - at_ms < 2 * missedHeartbeats_max * period_ms,
    );
    return (missedHeartbeats_max + 1) * Math.max(0, ...recent.map(([period_ms]) => period_ms));
  }

  /** Another manager's `needed_ms`. It counts until that one is lost. */
  recordPeer(nodeID: string, period_ms: number): void {
    const until_ms = this.options.clock.monotonic() + missedHeartbeats_max * period_ms;
    this.#ofPeers.set(nodeID, { period_ms, until_ms });
  }

  recordCommit(): void {
    if (this.#cancelProbe === undefined && this.#isAdaptive) this.#probe();
  }

  stop(): void {
    this.#cancelProbe?.();
    this.options.limitations?.set('manager-overloaded', undefined);
  }

  get #isAdaptive(): boolean {
    return this.options.store.count('Node') > nodesAtFixedPeriod_max;
  }

  #probe(): void {
    const { clock } = this.options;
    const began_ms = clock.monotonic();
    this.#cancelProbe = clock.after(probe_ms, () => {
      const took_ms = clock.monotonic() - began_ms;
      this.#lag_ms = this.#lag_ms * 0.5 ** (took_ms / lagHalfLife_ms) + Math.max(0, took_ms - probe_ms);
      this.#adapt(began_ms + took_ms);
      this.#usedAt_ms.set(this.current_ms, began_ms + took_ms);
      if (this.#isAdaptive || this.needed_ms > 0) this.#probe();
      else this.#cancelProbe = undefined;
    });
  }

  #adapt(now_ms: number): void {
    const reached = periodsByLag.find(({ lag_ms }) => this.#lag_ms >= lag_ms);
    const wanted_ms = reached && this.#isAdaptive ? reached.period_ms : 0;
    if (wanted_ms < this.needed_ms && now_ms - this.#neededAt_ms < periodsUntilHalved * this.needed_ms) return;
    this.#neededAt_ms = now_ms;
    const period_ms = Math.max(wanted_ms, this.needed_ms / 2);
    const needed_ms = period_ms > this.configured_ms ? period_ms : 0;
    if (needed_ms === this.needed_ms) return;
    this.needed_ms = needed_ms;
    const { log, limitations, onChange } = this.options;
    log.info('the heartbeat period follows the load of this manager', { period_ms: needed_ms || this.configured_ms });
    limitations?.set('manager-overloaded', needed_ms > 0 ? `the heartbeat period is ${needed_ms / 1000} s` : undefined);
    onChange();
  }
}
