import type { Writable } from 'node:stream';
import * as grpc from '@grpc/grpc-js';
import { Backoff } from '../../../model/async/backoff.js';
import { timestamp } from '../../../model/async/clock.js';
import type { Runtime } from '../../../model/runtime.js';
import type { DrainState, DrainStateInit, ManagerPeersClient, ManagerPeersHandlers } from '../../../model/types.js';
import type { IdentityOf } from '../../../security/identity.js';
import type { ManagerAddress } from '../publishing/managers.js';
import type { HeartbeatPeriod } from '../sessions/heartbeat-period.js';
import type { DrainReport } from './drain-gate.js';

const reconnect_ms = { least: 100, most: 2_000 };
const uint32_max = 2 ** 32 - 1;

export interface ManagerPeersOptions extends Runtime {
  self: string;
  connect(manager: ManagerAddress): ManagerPeersClient;
  identityOf: IdentityOf;
  heartbeatPeriod: Pick<HeartbeatPeriod, 'needed_ms' | 'recordPeer'>;
  /** A manager has reported the progress of its sessions. */
  onProgress(nodeID: string, progress: DrainReport): void;
  /** While this manager leads: milliseconds since the last Raft message of each other one, by node id. */
  silenceAsLeader_ms(): ReadonlyMap<string, number> | undefined;
  /** The leader, which may be this manager, has reported that for all managers. */
  onLeaderReport(silence_ms: Readonly<Record<string, number>>, isIdle: boolean): void;
  /** Called with the time of a manager that led when it told it, in milliseconds since 1970. */
  onTime(time_ms: number, nodeID: string): void;
  /** The connection to that manager is lost since `since_ms` (monotonic time). */
  onLost(nodeID: string, since_ms: number): void;
}

type FromPeer = grpc.ServerDuplexStream<DrainState, DrainStateInit>;

interface IncomingStream {
  call: FromPeer;
  /** When its last report came, and whether the manager was idle then. */
  at_ms: number;
  isIdle: boolean;
}

/**
 * Exchanges the progress of draining with every other manager. Nothing of it is stored; only the newest report counts. Silence means a failure,
 * except between two managers that have both said that they are idle.
 */
export class ManagerPeers {
  private readonly outgoing = new Map<string, PeerStream>();
  /** The newest stream of each manager. */
  private readonly incoming = new Map<string, IncomingStream>();
  /** The last report, for new streams. Without the leader's times, which would be outdated. */
  private latest: DrainStateInit | undefined;
  /** Since when the others are told that this manager is not idle; infinite while it is. */
  private awake_ms = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: ManagerPeersOptions) {}

  /** Keeps a stream to each of these managers, and to no others. */
  setManagers(managers: readonly ManagerAddress[]): void {
    const wanted = new Map(managers.filter((one) => one.nodeID !== this.options.self).map((one) => [one.nodeID, one]));
    for (const [id, peer] of this.outgoing) {
      if (wanted.get(id)?.address === peer.manager.address) continue;
      peer.close();
      this.outgoing.delete(id);
    }
    for (const [id, manager] of wanted) {
      if (!this.outgoing.has(id)) this.outgoing.set(id, new PeerStream(manager, this.options, () => this.latest));
    }
  }

  /** Whether this manager's last report said that it is idle. */
  get isIdle(): boolean {
    return this.awake_ms === Number.POSITIVE_INFINITY;
  }

  /** Whether the last reports of all managers said so, this one's too. */
  get areAllIdle(): boolean {
    for (const nodeID of this.outgoing.keys()) if (!this.incoming.get(nodeID)?.isIdle) return false;
    return this.isIdle;
  }

  /** Must be called at every change of progress or `isIdle` and, unless `areAllIdle`, often enough in between that silence means a failure. */
  broadcast({ revision, tasksWithConnections: busy, newestSession }: DrainReport, isIdle = false): void {
    const { self, clock, silenceAsLeader_ms, onLeaderReport } = this.options;
    if (isIdle !== this.isIdle) this.awake_ms = isIdle ? Number.POSITIVE_INFINITY : clock.monotonic();
    this.latest = {
      Revision: revision,
      ConnectedTaskIDs: [...busy],
      NewestSession: newestSession,
      Idle: isIdle,
      HeartbeatMilliseconds: this.options.heartbeatPeriod.needed_ms,
    };
    let report = this.latest;
    const silence_ms = silenceAsLeader_ms();
    if (silence_ms !== undefined) {
      const Silence = { [self]: 0 };
      for (const [nodeID, time_ms] of silence_ms) Silence[nodeID] = Math.min(Math.round(time_ms), uint32_max);
      report = { ...report, Time: timestamp(clock), Silence };
      onLeaderReport(Silence, isIdle);
    }
    for (const peer of this.outgoing.values()) peer.send(report);
  }

  /** The manager's node has missed its heartbeats. So its silence counts although it was idle, unless it reports before the next `expire`. */
  suspect(nodeID: string): void {
    const stream = this.incoming.get(nodeID);
    if (stream !== undefined) stream.isIdle = false;
  }

  /** Disconnects managers without a message for `lost_ms`. If the path was cut, TCP might not try this manager's own stream again for minutes. */
  expire(lost_ms: number): void {
    const before = this.options.clock.monotonic() - lost_ms;
    for (const [nodeID, { call, at_ms, isIdle }] of this.incoming) {
      const silentSince_ms = isIdle ? Math.max(at_ms, this.awake_ms) : at_ms;
      if (silentSince_ms > before) continue;
      this.incoming.delete(nodeID);
      call.end();
      this.outgoing.get(nodeID)?.reopen();
      this.options.onLost(nodeID, silentSince_ms);
    }
  }

  close(): void {
    for (const peer of this.outgoing.values()) peer.close();
    this.outgoing.clear();
    for (const { call } of this.incoming.values()) call.end();
    this.incoming.clear();
  }

  handlers(): ManagerPeersHandlers {
    return { Drained: (call) => this.accept(call) };
  }

  private accept(call: FromPeer): void {
    const { clock, identityOf, onProgress, onTime, onLeaderReport, onLost } = this.options;
    const { nodeID } = identityOf(call);
    this.incoming.get(nodeID)?.call.end();
    const mine = { call, at_ms: clock.monotonic(), isIdle: false };
    this.incoming.set(nodeID, mine);
    call.sendMetadata(new grpc.Metadata()); // tells the other manager that it is connected
    call.on(
      'data',
      ({ Revision, ConnectedTaskIDs, NewestSession, Time, Idle, Silence, HeartbeatMilliseconds }: DrainState) => {
        if (this.incoming.get(nodeID) !== mine) return;
        mine.at_ms = clock.monotonic();
        mine.isIdle = Idle;
        this.options.heartbeatPeriod.recordPeer(nodeID, HeartbeatMilliseconds);
        const time_ms = Date.parse(Time);
        if (!Number.isNaN(time_ms)) {
          onTime(time_ms, nodeID);
          onLeaderReport(Silence, Idle);
        }
        onProgress(nodeID, {
          revision: Revision,
          tasksWithConnections: new Set(ConnectedTaskIDs),
          newestSession: NewestSession,
        });
      },
    );
    const over = () => {
      if (this.incoming.get(nodeID) !== mine) return;
      this.incoming.delete(nodeID);
      onLost(nodeID, clock.monotonic());
    };
    call.on('end', () => {
      call.end();
      over();
    });
    call.on('error', () => {}); // 'close' follows
    call.on('close', over);
  }
}

/** The stream to one manager. It is reopened when it breaks. */
class PeerStream {
  private client: ManagerPeersClient | undefined;
  private stream: grpc.ClientDuplexStream<DrainStateInit, DrainState> | undefined;
  private sender: ConflatingStream<DrainStateInit> | undefined;
  private cancelRetry = () => {};
  private readonly backoff: Backoff;
  private closed = false;

  constructor(
    readonly manager: ManagerAddress,
    private readonly options: ManagerPeersOptions,
    private readonly latest: () => DrainStateInit | undefined,
  ) {
    this.backoff = new Backoff(reconnect_ms.least, reconnect_ms.most, options.random);
    this.connect();
  }

  send(state: DrainStateInit): void {
    this.sender?.send(state);
  }

  /** Replaces the stream, unless there is none at the moment. */
  reopen(): void {
    this.stream?.cancel();
  }

  close(): void {
    this.closed = true;
    this.cancelRetry();
    this.stream?.cancel();
    this.client?.close();
  }

  private connect(): void {
    this.client = this.options.connect(this.manager);
    const stream = this.client.Drained();
    this.stream = stream;
    this.sender = new ConflatingStream(stream);
    let wasOpen = false;
    stream.on('metadata', () => {
      wasOpen = true;
    });
    stream.on('data', () => {}); // read, so that its end is noticed
    const over = (reason: string) => {
      if (this.stream !== stream || this.closed) return;
      this.stream = undefined;
      this.sender = undefined;
      this.client?.close();
      this.options.log.debug('stream to another manager closed', { manager: this.manager.nodeID, reason });
      this.retry(wasOpen);
    };
    // A manager that is stopping, or had no message for too long, ends the call without an error.
    stream.on('end', () => {
      stream.cancel();
      over('closed by the peer');
    });
    stream.on('error', (error: Error) => over(error.message));
    const latest = this.latest();
    if (latest !== undefined) this.send(latest);
  }

  private retry(wasOpen: boolean): void {
    if (wasOpen) this.backoff.reset();
    this.cancelRetry = this.options.clock.after(this.backoff.next_ms(), () => this.connect());
  }
}

/**
 * Writes to a stream of which only the newest message counts. While the receiver is slow, a waiting message is replaced instead of queued.
 */
export class ConflatingStream<Message> {
  private next: Message | undefined;
  private full = false;

  constructor(private readonly stream: Writable) {
    stream.on('drain', () => {
      this.full = false;
      const { next } = this;
      this.next = undefined;
      if (next !== undefined) this.send(next);
    });
  }

  send(message: Message): void {
    if (this.full) this.next = message;
    else this.full = !this.stream.write(message);
  }
}
