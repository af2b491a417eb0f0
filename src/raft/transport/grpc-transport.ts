import * as grpc from '@grpc/grpc-js';
import { isConnected } from '../../model/encoding/rpc.js';
import { ShoalError } from '../../model/errors.js';
import type { ManagerBuild } from '../../model/feature-level.js';
import type { Runtime } from '../../model/runtime.js';
import type { Message } from '../core/types.js';
import type { Member } from '../node.js';
import { type InboundCall, type InboundHandler, serveInbound } from './inbound.js';
import { OutboundLane } from './outbound.js';
import { type Lane, lanes, raftServiceDefinition } from './service.js';
import type { Transport, TransportReceiver } from './transport.js';

export interface GrpcTransportOptions extends Runtime {
  /** How to reach a peer: credentials that accept only it, and channel options if any. Called for each new connection. */
  dial(peer: Member): { credentials: grpc.ChannelCredentials; options?: grpc.ChannelOptions };
  /** Who may call: gives the caller's node id, which must then be the member's; undefined: do not check. Throws ShoalError to refuse. */
  authorise(call: { getPeer(): string; metadata: grpc.Metadata }): string | undefined;
  /** This member's build, and the current feature level of its state. */
  build(): ManagerBuild;
}

/** How long a stream may take to end by itself when the transport stops. */
const streamCloseTimeout_ms = 500;

/**
 * Every message is answered, or a reaction to one that is repeated. Without any for this time, the path may be cut, and TCP might not try it again for
 * minutes after it works. A new connection does. Longer than the stalls of a busy machine: it reads late, and opening streams would add to its load.
 */
const unansweredTimeout_ms = 5_000;

const connectionCheck_ms = 1_000;

// Pings find the connections that nothing is sent on. Each costs both sides a wake-up.
const channelDefaults: grpc.ChannelOptions = {
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.keepalive_permit_without_calls': 1,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1000,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  'grpc.retry_buffer_size': 0, // even so, gRPC would keep a stream's first MiB of messages, and with each the buffer that it is a part of
  'grpc.enable_channelz': 0,
};

function laneOf(message: Message): Lane {
  if (message.type === 'append' || message.type === 'propose') return 'entries';
  return message.type === 'snapshot-chunk' ? 'snapshots' : 'control';
}

interface Peer {
  member: Member;
  client: grpc.Client;
  lanes: Map<Lane, OutboundLane>;
  /** When the first message was sent that nothing has followed from the peer. */
  unanswered_ms: number | undefined;
}

/**
 * The wait goes on while our connection is not established: grpc-js has no time limit for connecting. Meanwhile the peer's messages arrive over its own
 * connection, and new streams fail with the error of an earlier attempt.
 */
function endWait(peer: Peer): void {
  if (isConnected(peer.client)) peer.unanswered_ms = undefined;
}

/** Raft over gRPC: one long-lived stream per peer and lane, opened by the sender. Mount `definition` and `handlers` on the server. */
export class GrpcTransport implements Transport {
  readonly definition = raftServiceDefinition;
  readonly handlers: grpc.UntypedServiceImplementation;
  private self: Member | undefined;
  private receiver: TransportReceiver | undefined;
  private readonly peers = new Map<number, Peer>();
  private members = new Map<number, Member>();
  /** Members that have streams open to us: they can be answered even before the log contains them. */
  private readonly callers = new Map<number, { member: Member; build: ManagerBuild; streams: number }>();
  private readonly closers = new Set<() => void>();
  private checked_ms = Number.NEGATIVE_INFINITY;
  private stopped = false;

  constructor(private readonly options: GrpcTransportOptions) {
    this.handlers = {
      Stream: (call: InboundCall, callback: grpc.sendUnaryData<Buffer>) => this.serve(call, callback),
    };
  }

  start(self: Member, receiver: TransportReceiver): void {
    this.self = self;
    this.receiver = receiver;
  }

  private serve(call: InboundCall, callback: grpc.sendUnaryData<Buffer>): void {
    const owner: InboundHandler = {
      self: this.stopped ? undefined : this.self,
      log: this.options.log,
      authorise: (inbound) => this.options.authorise(inbound),
      build: () => this.options.build(),
      opened: (from, build) => this.addCaller(from, build),
      closed: (from) => {
        this.closers.delete(close);
        this.removeCaller(from);
      },
      received: (from, messages) => {
        const peer = this.peers.get(from.id);
        if (peer !== undefined) endWait(peer);
        this.receiver?.receive(messages);
      },
    };
    const close = serveInbound(owner, call, callback);
    this.closers.add(close);
    call.once('close', () => this.closers.delete(close));
  }

  private addCaller(from: Member, build: ManagerBuild): void {
    const known = this.members.get(from.id);
    if (from.id === this.self?.id || (known !== undefined && known.nodeID !== from.nodeID)) {
      throw new ShoalError('forbidden', `member ${from.id} is another node`);
    }
    const caller = this.callers.get(from.id) ?? { member: from, build, streams: 0 };
    caller.member = from;
    caller.build = build;
    caller.streams++;
    this.callers.set(from.id, caller);
    const peer = this.peers.get(from.id);
    if (peer !== undefined && peer.member.address !== from.address) this.disconnect(from.id);
    for (const lane of this.peers.get(from.id)?.lanes.values() ?? []) lane.resetBackoff();
  }

  /** Whether all other members are connected, each with a build that supports the feature level. */
  supportsLevel(level: number): boolean {
    return [...this.members.keys()].every(
      (id) => id === this.self?.id || (this.callers.get(id)?.build.newestLevel ?? 0) >= level,
    );
  }

  private removeCaller(from: Member): void {
    const caller = this.callers.get(from.id);
    if (caller === undefined) return;
    caller.streams--;
    if (caller.streams > 0) return;
    this.callers.delete(from.id);
    if (!this.members.has(from.id)) this.disconnect(from.id);
  }

  setPeers(peers: readonly Member[]): void {
    this.members = new Map(peers.map((member) => [member.id, member]));
    for (const [id, peer] of this.peers) {
      const member = this.reachableMember(id);
      if (member === undefined || member.address !== peer.member.address || member.nodeID !== peer.member.nodeID) {
        this.disconnect(id);
      }
    }
  }

  /** A member that calls says where it is now; the group may still know it by its former address. */
  private reachableMember(id: number): Member | undefined {
    const [member, caller] = [this.members.get(id), this.callers.get(id)?.member];
    return member && caller ? { ...member, address: caller.address } : (member ?? caller);
  }

  private disconnect(id: number): void {
    const peer = this.peers.get(id);
    if (peer === undefined) return;
    this.peers.delete(id);
    for (const lane of peer.lanes.values()) lane.stop();
    this.options.clock.after(streamCloseTimeout_ms, () => {
      for (const lane of peer.lanes.values()) lane.abort();
      peer.client.close();
    });
  }

  private connect(id: number, replaced: Peer | undefined): Peer | undefined {
    const member = this.reachableMember(id);
    if (member === undefined || this.self === undefined) return undefined;
    const { clock, random, log } = this.options;
    const dialled = this.options.dial(member);
    const client = new grpc.Client(member.address, dialled.credentials, { ...channelDefaults, ...dialled.options });
    const parts = {
      self: this.self,
      clock,
      random,
      log,
      build: () => this.options.build(),
      unreachable: (lost: number) => {
        endWait(peer); // the lane opens another stream itself
        this.receiver?.unreachable(lost);
      },
    };
    const peer: Peer = {
      member,
      client,
      unanswered_ms: undefined,
      lanes: new Map(
        lanes.map((lane) => [lane, new OutboundLane(parts, member, client, lane, replaced?.lanes.get(lane))]),
      ),
    };
    this.peers.set(id, peer);
    return peer;
  }

  send(messages: readonly Message[]): void {
    if (this.stopped) return;
    const now_ms = this.options.clock.monotonic();
    const touched = new Set<OutboundLane>();
    for (const message of messages) {
      const peer = this.connectedPeer(message.to, now_ms);
      const lane = peer?.lanes.get(laneOf(message));
      if (peer === undefined || lane === undefined) continue;
      peer.unanswered_ms ??= now_ms;
      lane.send(message);
      touched.add(lane);
    }
    for (const lane of touched) lane.flush();
    if (now_ms - this.checked_ms >= connectionCheck_ms) this.connectToAll(now_ms);
  }

  /**
   * Followers have nothing to say to each other until an election, which would then begin with a handshake of three round trips in each direction. Every
   * member sends something about once a second, so this needs no timer.
   */
  private connectToAll(now_ms: number): void {
    this.checked_ms = now_ms;
    for (const id of this.members.keys()) this.connectedPeer(id, now_ms)?.lanes.get('control')?.prepare();
  }

  /** The peer, with a new connection if nothing has come back over the last one. */
  private connectedPeer(id: number, now_ms: number): Peer | undefined {
    const peer = this.peers.get(id);
    if (peer !== undefined && now_ms - (peer.unanswered_ms ?? now_ms) < unansweredTimeout_ms) return peer;
    if (peer !== undefined) {
      this.options.log.debug('raft peer does not answer; connecting again', { peer: peer.member });
      this.disconnect(id);
    }
    return this.connect(id, peer);
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.receiver = undefined;
    for (const close of [...this.closers]) close();
    const peers = [...this.peers.values()];
    this.peers.clear();
    for (const peer of peers) for (const lane of peer.lanes.values()) lane.stop();
    // Gives the last messages, such as a transfer of leadership, time to be sent.
    if (peers.length > 0)
      await new Promise<void>((resolve) => this.options.clock.after(streamCloseTimeout_ms / 5, resolve));
    for (const peer of peers) {
      for (const lane of peer.lanes.values()) lane.abort();
      peer.client.close();
    }
  }
}
