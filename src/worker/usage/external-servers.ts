import type { Clock } from '../../model/async/clock.js';
import { isInRange } from '../../model/network/proxy-settings.js';
import type { ServerWatch } from '../../model/types.js';
import type { ServerProbe, SocketEnd } from '../readiness/port-probe.js';

/** Loopback, and link-local addresses, which mean something else on the node. */
const localRanges = ['127.0.0.0/8', '169.254.0.0/16', '::1/128', 'fe80::/10'];
/** A crawler must not make its node connect to every site. */
const servers_max = 32;
/** Longer than the watch of a release. */
const memory_ms = 6 * 60_000;
/** A database accepts connections before it has replayed its log, and its clients back off. */
const recovery_ms_max = 60_000;
/** Reading sockets walks the connections of the whole machine, so only young containers are read more often. */
const readInterval_ms_max = 15_000;
/** MySQL blocks a host after 100 connections in a row without a login. */
const testInterval_ms = 5_000;

interface Server extends SocketEnd {
  /** `unknown`: the node has never reached it, so a failed test tells nothing. */
  state: 'unknown' | 'up' | 'down';
  nextTest_ms: number;
  downSince_ms: number;
  excusesUntil_ms: number;
}

/** When the tasks of one service were seen connected to a server. Services share the server and its tests. */
interface Use {
  server: Server;
  first_ms: number;
  last_ms: number;
}

/** Learns which servers outside the cluster the tasks of a service connect to, and finds their outages. It works only when the leader asks. */
export class ExternalServers {
  readonly #probe: ServerProbe;
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** By service, then by address and port. */
  readonly #uses = new Map<string, Map<string, Use>>();
  /** By container. */
  readonly #reads = new Map<string, { first_ms: number; next_ms: number }>();

  constructor(probe: ServerProbe, clock: Pick<Clock, 'monotonic'>) {
    this.#probe = probe;
    this.#clock = clock;
  }

  /** The IDs of the services with a server that is down or recovering. Reads and tests run in the background, and show in later calls. */
  watch(watches: readonly ServerWatch[]): string[] {
    const now_ms = this.#clock.monotonic();
    this.#forgetBefore(now_ms - memory_ms);
    return watches.flatMap((watch) => {
      for (const { ID, PID } of watch.Containers)
        if (this.#takeReadTurn(ID, now_ms))
          this.#probe.readServers({ id: ID, pid: PID }).then(
            (found) => this.#add(watch, found),
            () => {}, // it has ended, or the node reports `ports-not-observed`
          );
      const servers = Array.from(this.#uses.get(watch.ServiceID)?.values() ?? [], ({ server }) => server);
      for (const server of servers) if (watch.IsFailing || server.state === 'down') void this.#test(server);
      return servers.some(({ excusesUntil_ms }) => now_ms < excusesUntil_ms) ? watch.ServiceID : [];
    });
  }

  #takeReadTurn(containerID: string, now_ms: number): boolean {
    const read = this.#reads.getOrInsertComputed(containerID, () => ({ first_ms: now_ms, next_ms: now_ms }));
    if (now_ms < read.next_ms) return false;
    read.next_ms = now_ms + Math.min(readInterval_ms_max, (now_ms - read.first_ms) / 4);
    return true;
  }

  #add({ ServiceID, Subnets, PublishedPorts }: ServerWatch, found: readonly SocketEnd[]): void {
    const [uses, now_ms] = [
      this.#uses.getOrInsertComputed(ServiceID, () => new Map<string, Use>()),
      this.#clock.monotonic(),
    ];
    const isExternal = ({ address, port }: SocketEnd) =>
      !PublishedPorts.includes(port) &&
      ![...localRanges, ...Subnets].some((range) => isInRange(address.replace(/[[\]]/g, ''), range));
    for (const end of found) {
      const key = `${end.address}:${end.port}`;
      if (!uses.has(key) && (uses.size >= servers_max || !isExternal(end))) continue;
      const shared = [...this.#uses.values()].find((others) => others.has(key))?.get(key)?.server;
      const server = shared ?? { ...end, state: 'unknown', nextTest_ms: 0, downSince_ms: 0, excusesUntil_ms: 0 };
      uses.set(key, { server, first_ms: uses.get(key)?.first_ms ?? now_ms, last_ms: now_ms });
      if (server.state === 'unknown') void this.#test(server);
    }
    // The old address of a server that has moved stays down, and must not excuse the rest of the watch.
    const current = [...uses.values()].filter(({ last_ms }) => last_ms === now_ms);
    for (const [key, { server, first_ms, last_ms }] of uses)
      if (last_ms < now_ms && current.some((one) => one.server.port === server.port && one.first_ms > first_ms))
        uses.delete(key);
  }

  async #test(server: Server): Promise<void> {
    const began_ms = this.#clock.monotonic();
    if (began_ms < server.nextTest_ms) return;
    server.nextTest_ms = began_ms + testInterval_ms;
    if (await this.#probe.isServing(server)) server.state = 'up';
    else if (server.state === 'up') [server.state, server.downSince_ms] = ['down', began_ms];
    if (server.state !== 'down') return;
    // A single lost test delays a rollback only briefly.
    const recovery_ms = Math.min(recovery_ms_max, 2 * testInterval_ms + 3 * (began_ms - server.downSince_ms));
    server.excusesUntil_ms = began_ms + recovery_ms;
  }

  #forgetBefore(time_ms: number): void {
    for (const [id, { next_ms }] of this.#reads) if (next_ms < time_ms) this.#reads.delete(id);
    for (const [id, uses] of this.#uses) {
      for (const [key, { last_ms }] of uses) if (last_ms < time_ms) uses.delete(key);
      if (uses.size === 0) this.#uses.delete(id);
    }
  }
}
