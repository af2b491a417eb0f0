import type { Clock } from '../../model/async/clock.js';
import { getOrAdd } from '../../model/collections.js';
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
const recovery_ms = 60_000;
/** Reading sockets walks the connections of the whole machine, so only young containers are read more often. */
const readInterval_ms_max = 15_000;
/** MySQL blocks a host after 100 connections in a row without a login. */
const testInterval_ms = 5_000;

interface Server extends SocketEnd {
  seenAt_ms: number;
  /** Infinite during a test. */
  nextTest_ms: number;
  /** `unreachable`: the node has never reached it, so it can tell nothing. */
  state: 'new' | 'unreachable' | 'up' | 'down';
  downAt_ms: number;
}

/** Learns which servers outside the cluster the tasks of a service connect to, and finds their outages. It works only when the leader asks. */
export class ExternalServers {
  readonly #probe: ServerProbe;
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** By service, then by address and port. */
  readonly #servers = new Map<string, Map<string, Server>>();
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
      const servers = [...(this.#servers.get(watch.ServiceID)?.values() ?? [])];
      for (const server of servers)
        if (now_ms >= server.nextTest_ms && (watch.IsFailing || server.state === 'down')) void this.#test(server);
      return servers.some(({ downAt_ms }) => now_ms - downAt_ms < recovery_ms) ? watch.ServiceID : [];
    });
  }

  #takeReadTurn(containerID: string, now_ms: number): boolean {
    const read = getOrAdd(this.#reads, containerID, () => ({ first_ms: now_ms, next_ms: now_ms }));
    if (now_ms < read.next_ms) return false;
    read.next_ms = now_ms + Math.min(readInterval_ms_max, (now_ms - read.first_ms) / 4);
    return true;
  }

  #add({ ServiceID, Subnets, PublishedPorts }: ServerWatch, found: readonly SocketEnd[]): void {
    const [servers, seenAt_ms] = [getOrAdd(this.#servers, ServiceID, () => new Map()), this.#clock.monotonic()];
    const isExternal = ({ address, port }: SocketEnd) =>
      !PublishedPorts.includes(port) &&
      ![...localRanges, ...Subnets].some((range) => isInRange(address.replace(/[[\]]/g, ''), range));
    for (const end of found) {
      const key = `${end.address}:${end.port}`;
      const known = servers.get(key);
      if (known) known.seenAt_ms = seenAt_ms;
      if (known || servers.size >= servers_max || !isExternal(end)) continue;
      const server: Server = { ...end, seenAt_ms, nextTest_ms: 0, state: 'new', downAt_ms: -Infinity };
      servers.set(key, server);
      void this.#test(server);
    }
  }

  async #test(server: Server): Promise<void> {
    const began_ms = this.#clock.monotonic();
    server.nextTest_ms = Infinity;
    if (await this.#probe.isServing(server)) server.state = 'up';
    else server.state = server.state === 'new' ? 'unreachable' : 'down';
    if (server.state === 'down') server.downAt_ms = this.#clock.monotonic();
    if (server.state !== 'unreachable') server.nextTest_ms = began_ms + testInterval_ms;
  }

  #forgetBefore(time_ms: number): void {
    for (const [id, { next_ms }] of this.#reads) if (next_ms < time_ms) this.#reads.delete(id);
    for (const [id, servers] of this.#servers) {
      for (const [key, { seenAt_ms }] of servers) if (seenAt_ms < time_ms) servers.delete(key);
      if (servers.size === 0) this.#servers.delete(id);
    }
  }
}
