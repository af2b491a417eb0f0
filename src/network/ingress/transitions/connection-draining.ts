import { messageOf } from '../../../model/errors.js';
import { looksLikeIPv6 } from '../../../model/network/ip.js';
import { formerTasks } from '../../../model/node/restart-window.js';
import type { Runtime } from '../../../model/runtime.js';
import { drainingTaskOf, streamsOf } from '../../../model/task/draining.js';
import { drainTime_ms_max } from '../../../model/task/stop-grace-period.js';
import { halfClosedTimeout_s } from '../../kernel/half-closed-connections.js';
import { StreamDetector } from '../../stream-detector.js';
import {
  deleteConnection,
  deleteConnections,
  listConnections,
  listDestinationsInUse,
  type TrackedConnection,
} from '../../tools/conntrack.js';
import type { KernelTools } from '../../tools/kernel-tools.js';
import type { ReplyTuple } from '../../tools/netlink.js';
import type { Destination, Destinations } from '../dnat-targets.js';

/** How often connections to removed endpoints are read. */
const scanInterval_ms = 500;
/** A connection on which the task sent last is idle after this long, as in the user-space data plane. */
const idle_ms = 1_000;
/** One without traffic since the first scan: it is unknown who sent last, and a response may take a while. */
const unknownIdle_ms = 3_000;
/** A UDP client that never pauses is redirected after this time: UDP has no end of a connection to wait for. */
const datagrams_ms_max = 5_000;
/**
 * A connection that was active in both directions in this many scans since its task left rotation will not end before its server is told to
 * stop, so waiting is useless. By then its client was asked to close it, where that is possible (http-keepalive-close.ts).
 */
const exchanges_max = 4;
/** Connections are not waited for if they could not be listed for this long. */
const unobserved_ms_max = 60_000;
/** Redirecting a connection starts a process: at most this many for one destination in a scan, otherwise all of them in one call. */
const singles_max = 8;
/** Calls of `conntrack -D` in a scan: changes of routes wait for them. */
const calls_max = 32;
/** The kernel's default timeout of half-closed connections, the longer of two. Silent ones are waited for this long. */
const kernelHalfClosed_s = 120;

interface Activity {
  asked_bytes: number;
  answered_bytes: number;
  since_ms: number;
  /** Who sent last. */
  last: 'client' | 'task' | 'unknown';
  /** Number of scans in which both sides had sent something. */
  exchanges: number;
  detector: StreamDetector;
}

/**
 * Watches the kernel's connections to tasks that left rotation. Established TCP connections are never touched. Those being established are redirected to
 * another task, and so are UDP clients once they were answered.
 */
export class ConnectionDraining {
  private readonly destinations = new Map<string, { taskID: string; since_ms: number }>();
  private readonly activity = new Map<string, Activity>();
  private busy: ReadonlySet<string> = new Set();
  private scanning: Promise<void> | undefined;
  private cancelScan: () => void = () => {};
  private readonly listeners = new Set<() => void>();
  private isClosed = false;
  private isFailing = false;

  constructor(private readonly options: { tools: KernelTools } & Pick<Runtime, 'clock' | 'log' | 'limitations'>) {}

  /** The rules' destinations have changed. Resolves once it is known which tasks still have connections. */
  async destinationsChanged(before: Destinations, after: Destinations): Promise<void> {
    const since_ms = this.options.clock.monotonic();
    let isNew = false;
    for (const [destination, { taskID }] of before) {
      if (after.has(destination)) continue;
      this.destinations.set(destination, { taskID, since_ms });
      isNew = true;
    }
    for (const [destination, { taskID }] of this.destinations) {
      // Adopted destinations have a port even where the rules know only the address.
      const isReused = taskID === formerTasks && after.has(addressOf(destination));
      if (isReused || after.has(destination)) this.destinations.delete(destination);
    }
    if (!isNew) return;
    await this.scanning; // which may have begun before the rules changed
    await this.scan();
  }

  /**
   * Call when the first rules are applied. The rules of a former daemon may have sent clients to tasks that have left rotation by now, or are
   * gone, and the kernel keeps a client's destination for as long as it goes on sending. Resolves with false if the connections could not be listed.
   */
  async adoptConnections(current: Destinations): Promise<boolean> {
    const { tools, log } = this.options;
    const former = new Map<string, Destination>();
    try {
      const hasIPv6 = [...current.keys()].some(looksLikeIPv6);
      for (const { protocol, address, port } of await listDestinationsInUse(tools, hasIPv6)) {
        const destination = `${protocol} ${address} ${port}`;
        const isKnown = [destination, address].some((one) => current.has(one) || this.destinations.has(one));
        if (!isKnown) former.set(destination, { taskID: formerTasks, keepsHttpUntouched: true });
      }
    } catch (error) {
      const reason = messageOf(error);
      if (!this.isFailing) log.warn('could not list the connections that the former daemon has left', { reason });
      this.isFailing = true;
      return false;
    }
    await this.destinationsChanged(former, current);
    return true;
  }

  drainingTasks(): readonly string[] {
    return [...this.busy];
  }

  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  /** Whether any removed destination may still have connections. */
  get isWatching(): boolean {
    return this.destinations.size > 0;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.cancelScan();
    await this.scanning;
  }

  private scan(): Promise<void> {
    this.cancelScan();
    this.scanning ??= this.scanNow().finally(() => {
      this.scanning = undefined;
    });
    return this.scanning;
  }

  private async scanNow(): Promise<void> {
    const { tools, clock, log, limitations } = this.options;
    try {
      const now = clock.monotonic();
      const busy = new Set<string>();
      const observed = new Set<string>();
      const moves = new Map<string, Redirects>();
      for (const flow of await listConnections(tools, this.addresses(), (ended) => this.deleteEnded(ended))) {
        const retired = this.destinationOf(flow);
        if (retired === undefined) continue;
        observed.add(flow.key);
        const verdict = this.classify(flow, now, retired.since_ms);
        const isStream = this.activity.get(flow.key)?.detector.isStream(now);
        if (verdict === 'busy') busy.add(isStream ? streamsOf(retired.taskID) : retired.taskID);
        const key = `${flow.protocol} ${flow.address} ${flow.port}`;
        const redirects = moves.getOrInsertComputed(key, () => ({ taskID: retired.taskID, flows: [], isAll: true }));
        if (verdict === 'moves') redirects.flows.push(flow);
        else if (flow.protocol === 'udp') redirects.isAll = false;
      }
      for (const taskID of await this.redirect([...moves.values()])) busy.add(taskID);
      for (const key of this.activity.keys()) if (!observed.has(key)) this.activity.delete(key);
      this.removeExpired(busy, now);
      this.setBusy(this.watchedOf(busy));
      this.isFailing = false;
      limitations?.set('connections-unlisted', undefined);
    } catch (error) {
      if (!this.isFailing) log.warn('could not list the connections of stopping tasks', { reason: messageOf(error) });
      this.isFailing = true;
      limitations?.set('connections-unlisted', messageOf(error));
      this.removeUnobserved();
    }
    if (this.destinations.size > 0 && !this.isClosed) {
      this.cancelScan = clock.after(scanInterval_ms, () => void this.scan());
    }
  }

  /**
   * When a container stops, the engine lists its entries, and then deletes each by the client's addresses and ports. A client that has reused its port
   * by then would lose its new connection to another task. So the entries are deleted here first, by the task's address, which no new connection has.
   */
  private deleteEnded(tuple: ReplyTuple): void {
    if (this.destinationOf({ protocol: 'tcp', ...tuple.server }) === undefined) return;
    try {
      this.options.tools.deleteByReplyTuple?.(tuple);
    } catch (error) {
      this.options.limitations?.set('ended-connections-kept', messageOf(error));
    }
  }

  /** The addresses of the removed destinations. */
  private addresses(): Set<string> {
    return new Set([...this.destinations.keys()].map(addressOf));
  }

  private destinationOf({ protocol, address, port }: Pick<TrackedConnection, 'protocol' | 'address' | 'port'>) {
    return this.destinations.get(`${protocol} ${address} ${port}`) ?? this.destinations.get(address);
  }

  /** A destination without connections needs no further watching: it gets no new ones. */
  private removeExpired(busy: ReadonlySet<string>, now: number): void {
    for (const [destination, { taskID, since_ms }] of this.destinations) {
      const isOver = now - since_ms >= scanInterval_ms && !busy.has(taskID) && !busy.has(streamsOf(taskID));
      if (isOver || now - since_ms > drainTime_ms_max) this.destinations.delete(destination);
    }
  }

  private removeUnobserved(): void {
    const now = this.options.clock.monotonic();
    for (const [destination, { since_ms }] of this.destinations) {
      if (now - since_ms >= unobserved_ms_max) this.destinations.delete(destination);
    }
    // Any of the others may have connections.
    this.setBusy(new Set([...this.destinations.values()].map(({ taskID }) => taskID)));
  }

  /** No later scan would release the others. */
  private watchedOf(busy: ReadonlySet<string>): Set<string> {
    const watched = new Set([...this.destinations.values()].map(({ taskID }) => taskID));
    return new Set([...busy].filter((one) => watched.has(drainingTaskOf(one))));
  }

  private setBusy(busy: ReadonlySet<string>): void {
    const before = this.busy;
    this.busy = busy;
    if ([...before].some((taskID) => !busy.has(taskID))) for (const call of this.listeners) call();
  }

  private classify(flow: TrackedConnection, now: number, since_ms: number): 'busy' | 'idle' | 'moves' {
    // Not answered yet: the client's next SYN goes to another task.
    if (flow.protocol === 'udp') return this.mayRedirect(flow, now, since_ms) ? 'moves' : 'busy';
    if (flow.state === 'SYN_SENT') return 'moves';
    if (!openStates.has(flow.state) || isLongHalfClosed(flow)) return 'idle';
    const { last, since_ms: quietSince_ms, exchanges } = this.trackActivity(flow, now);
    if (exchanges >= exchanges_max) return 'idle';
    if (flow.state !== 'ESTABLISHED' || last === 'client') return 'busy';
    return now - quietSince_ms < (last === 'task' ? idle_ms : unknownIdle_ms) ? 'busy' : 'idle';
  }

  /** Deletes connections from connection tracking, up to the limits of a scan. Returns the tasks that have some left for the next scan. */
  private async redirect(moves: readonly Redirects[]): Promise<Set<string>> {
    const { tools } = this.options;
    const left = new Set<string>();
    let calls = 0;
    for (const { taskID, flows, isAll } of moves) {
      const isOneCall = isAll && flows.length > singles_max;
      const now = isOneCall ? flows.slice(0, 1) : flows.slice(0, singles_max);
      for (const flow of now) {
        if (this.isClosed || calls >= calls_max) {
          left.add(taskID);
          break;
        }
        calls += 1;
        await (isOneCall ? deleteConnections(tools, flow) : deleteConnection(tools, flow));
      }
      if (!isOneCall && flows.length > now.length) left.add(taskID);
    }
    return left;
  }

  /** Whether a UDP client may be redirected: at once if it was never answered, else once all its packets are answered, or it is idle. */
  private mayRedirect(flow: TrackedConnection, now: number, since_ms: number): boolean {
    if (flow.isUnanswered || flow.serverPackets >= flow.clientPackets || now - since_ms > datagrams_ms_max) return true;
    return now - this.trackActivity(flow, now).since_ms >= idle_ms;
  }

  private trackActivity({ key, clientPayload_bytes, serverPayload_bytes }: TrackedConnection, now: number): Activity {
    const known = this.activity.get(key);
    const hasAsked = known?.asked_bytes !== clientPayload_bytes;
    const hasAnswered = known?.answered_bytes !== serverPayload_bytes;
    if (known !== undefined && !hasAsked && !hasAnswered) return known;
    const last = hasAsked && hasAnswered ? 'unknown' : hasAnswered ? 'task' : 'client';
    const exchanges = known === undefined ? 0 : known.exchanges + (hasAsked && hasAnswered ? 1 : 0);
    known?.detector.record(clientPayload_bytes - known.asked_bytes, serverPayload_bytes - known.answered_bytes, now);
    const watched: Activity = {
      asked_bytes: clientPayload_bytes,
      answered_bytes: serverPayload_bytes,
      since_ms: now,
      last,
      exchanges,
      detector: known?.detector ?? new StreamDetector(now),
    };
    this.activity.set(key, watched);
    return watched;
  }
}

/** A destination is an address, or a protocol, an address and a port. */
const addressOf = (destination: string) => destination.split(' ')[1] ?? destination;

/** Connections to one destination that are to be redirected. */
interface Redirects {
  taskID: string;
  flows: TrackedConnection[];
  /** Whether one call may delete all: no UDP flow waits for a response. TCP connections are told apart by their state. */
  isAll: boolean;
}

/** Mostly a kept connection that the server has closed, and whose client has not noticed. One with the kernel's own timeout ends by itself. */
function isLongHalfClosed({ state, expiresIn_s }: TrackedConnection): boolean {
  const hasOurTimeout = state !== 'ESTABLISHED' && expiresIn_s > kernelHalfClosed_s;
  return hasOurTimeout && halfClosedTimeout_s - expiresIn_s > kernelHalfClosed_s;
}

/** TCP states in which at least one side may still send. */
const openStates = new Set(['SYN_RECV', 'ESTABLISHED', 'FIN_WAIT', 'CLOSE_WAIT']);
