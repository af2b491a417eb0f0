import type { UnreachablePeer } from '../../model/network/network-check.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import type { Runtime } from '../../model/runtime.js';
import type { PeerStatus } from '../../model/status/local-status.js';
import type { Route } from '../../model/types.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { HostCounters } from './host-counters.js';
import { PeerFilter } from './peer-filter.js';
import { type CheckResult, checkPeer, type SendProbe } from './probe.js';
import { type OwnTasks, TaskWatch, type TaskWatchOptions } from './task-watch.js';
import { type PeerPath, type SendingNode, watchedPeers } from './watched-peers.js';

export interface PeerWatchOptions extends Omit<Runtime, 'random'>, SendingNode, Pick<TaskWatchOptions, 'connect'> {
  send: SendProbe;
  counters: () => HostCounters | undefined;
  /** The ids of unreachable peers, which a watch leaves to the next one of the process: `--force-new-cluster` replaces the worker. */
  remembered?: Set<string> | undefined;
}

const round_ms = 1_000;
/** Peers that are checked in one round; with more they take turns. */
const checksPerRound_max = 32;
/** Rounds in which all peers are checked after a sign of traffic or trouble: clients that wait for a dead peer send next to nothing. */
const alertRounds = 3;
/** Rounds between two checks of a peer without such a sign. Answers to the probes of direct routing replace none: they say nothing of the tunnel. */
const quietRounds = 6;
/** Rounds between two such checks, however many peers there are. */
const quietSpacing = 3;

interface WatchedPeer {
  path: PeerPath;
  /** On this path. */
  hasAnswered: boolean;
  /** Undefined before the first check. */
  result: CheckResult | undefined;
  isUnreachable: boolean;
  /** The round of its last check. */
  round: number;
  /** Of the check that is under way. */
  cancel: (() => void) | undefined;
}

/**
 * Finds out, without managers, which peers this node cannot reach (docs/decisions/0067-unreachable-peers.md). A firewall may drop only the probe, so
 * the peer's cluster port must be silent too. Only a probe that no firewall can drop, and that has been answered before, counts without that.
 */
export class PeerWatch {
  private readonly peers = new Map<string, WatchedPeer>();
  /** The addresses of peers that are unreachable, or whose tunnel has never worked, by id. */
  private readonly failing = new Map<string, string>();
  /** What the next round is to derive the peers from: routes may change far more often. */
  private pending: { routes: readonly Route[]; topology: NetworkTopology } | undefined;
  private round = 0;
  private alertUntil = 0;
  private quietCheckRound = 0;
  private counters: HostCounters | undefined;
  /** Forwarded packets in a round that are no traffic: the kernel also counts other nodes' probes of direct routing. */
  private idlePackets_max = 0;
  private cancelRound: (() => void) | undefined;
  private isClosed = false;
  private known: NetworkTopology['peers'] = new Map();
  /** Undefined until the node first loses its manager. */
  tasks: TaskWatch | undefined;
  /** For the nodes that are unreachable now, or cannot see their own tasks. */
  filter: PeerFilter;
  /** Called when there is another `filter`, or `tasks` has other endpoints. */
  onChange = () => {};

  constructor(private readonly options: PeerWatchOptions) {
    this.filter = new PeerFilter(new Set(options.remembered), options);
  }

  get unreachable(): UnreachablePeer[] {
    return [...this.peers]
      .filter(([, { isUnreachable }]) => isUnreachable)
      .map(([nodeID, { path }]) => ({ nodeID, address: path.address }));
  }

  get statuses(): PeerStatus[] {
    return Array.from(this.peers, ([NodeID, { path, isUnreachable }]) => ({
      NodeID,
      Addr: path.address,
      State: isUnreachable ? 'unreachable' : (this.tasks?.stateOf(NodeID) ?? 'unknown'),
    }));
  }

  /** Whether probes of the peer get no response. */
  isFailing(nodeID: string): boolean {
    return this.failing.has(nodeID);
  }

  /** Call with what the managers sent, once the kernel has the paths for it. */
  follow(routes: readonly Route[], topology: NetworkTopology): void {
    if (this.isClosed) return;
    this.pending = { routes, topology };
    this.known = topology.peers;
    if (this.cancelRound === undefined) this.runRound();
  }

  /** Something else has gone wrong: all peers are checked now. */
  checkNow(): void {
    const wasAlert = this.round < this.alertUntil;
    this.alertUntil = this.round + alertRounds;
    if (!wasAlert) this.startChecks();
  }

  /** The node has lost its manager, so peers are also asked about their tasks until `tasks.finish`. */
  watchTasks(own: OwnTasks, sent: TaskWatchOptions['sent']): void {
    if (this.isClosed) return;
    this.tasks ??= new TaskWatch({
      ...this.options,
      own,
      sent,
      peers: () => this.clusterAddresses(),
      onChange: () => this.changed(0),
    });
    this.tasks.begin();
  }

  private clusterAddresses(): Map<string, string> {
    const addresses = new Map<string, string>();
    for (const [id, { isUnreachable }] of this.peers) {
      const address = this.known.get(id)?.ClusterAddress;
      if (address && !isUnreachable) addresses.set(id, address);
    }
    return addresses;
  }

  close(): void {
    this.isClosed = true;
    this.cancelRound?.();
    this.onChange = () => {};
    this.tasks?.close();
    for (const { nodeID } of this.unreachable) this.options.remembered?.add(nodeID);
    this.setPeers(new Map());
  }

  private runRound(): void {
    this.round += 1;
    const { pending } = this;
    this.pending = undefined;
    const isNeeded = pending !== undefined || this.peers.size > 0;
    this.cancelRound = isNeeded ? this.options.clock.after(round_ms, () => this.runRound()) : undefined;
    if (pending !== undefined) {
      this.idlePackets_max = 2 + pending.topology.peers.size / 4;
      this.setPeers(watchedPeers(pending.routes, pending.topology, this.options));
      this.takeOverRemembered();
    }
    if (this.peers.size === 0) return;
    if (this.hasSeenTraffic()) this.alertUntil = this.round + alertRounds;
    this.startChecks();
  }

  private takeOverRemembered(): void {
    const { remembered } = this.options;
    if (!remembered?.size) return;
    for (const [id, peer] of this.peers) peer.isUnreachable = remembered.has(id);
    remembered.clear();
    this.changed(this.unreachable.length);
  }

  private hasSeenTraffic(): boolean {
    const [before, now] = [this.counters, this.options.counters()];
    this.counters = now;
    if (before === undefined || now === undefined) return now === undefined;
    return now.forwarded - before.forwarded > this.idlePackets_max || now.retransmitted !== before.retransmitted;
  }

  private setPeers(paths: ReadonlyMap<string, PeerPath>): void {
    for (const [id, peer] of this.peers) {
      if (paths.get(id)?.probe.host === peer.path.probe.host) continue;
      peer.cancel?.();
      if (paths.has(id)) this.peers.set(id, { ...peer, ...unchecked });
      else this.forget(id, peer);
    }
    for (const [id, path] of paths) {
      const known = this.peers.get(id);
      if (known === undefined) this.peers.set(id, { path, isUnreachable: false, ...unchecked });
      else known.path = path;
    }
  }

  private forget(id: string, peer: WatchedPeer): void {
    this.peers.delete(id);
    this.setFailing(id, peer, false);
    if (peer.isUnreachable) this.changed(-1);
  }

  /** Those first that have waited longest. */
  private startChecks(): void {
    const isAlert = this.round < this.alertUntil;
    const isUrgent = ({ result, isUnreachable }: WatchedPeer) =>
      result === undefined || isUnreachable || (isAlert && result !== 'witnessed');
    const due = [...this.peers]
      .filter(([, peer]) => peer.cancel === undefined && (isUrgent(peer) || this.round - peer.round >= quietRounds))
      .sort(([, a], [, b]) => a.round - b.round);
    let started = 0;
    for (const [id, peer] of due) {
      if (!isUrgent(peer) && !this.failing.has(id)) {
        if (this.round - this.quietCheckRound < quietSpacing) continue;
        this.quietCheckRound = this.round;
      }
      this.check(id, peer);
      if (++started === checksPerRound_max) return;
    }
  }

  private check(id: string, peer: WatchedPeer): void {
    const { probe, witness, isTunnelled } = peer.path;
    // A tunnel that has worked must go on working, so the witness is asked through it.
    const isInside = isTunnelled && peer.hasAnswered;
    const path = { probe, witness: isInside ? witness && { ...probe, port: witness.port } : witness };
    peer.round = this.round;
    this.options.metrics?.child('peers').count('checks_total');
    peer.cancel = checkPeer(path, this.options, (result) => {
      peer.cancel = undefined;
      const isTunnelBlocked = isTunnelled && !isInside && result === 'witnessed' && peer.result === result;
      peer.result = result;
      peer.hasAnswered ||= result === 'answered';
      if (result === 'answered' || result === 'witnessed') this.setUnreachable(id, peer, false);
      else if (result === 'silent' && (isInside || witness !== undefined)) this.setUnreachable(id, peer, true);
      this.setFailing(id, peer, peer.isUnreachable || isTunnelBlocked);
    });
  }

  private setFailing(id: string, { path }: WatchedPeer, isFailing: boolean): void {
    if (this.failing.has(id) === isFailing) return;
    if (isFailing) this.failing.set(id, path.address);
    else this.failing.delete(id);
    const addresses = [...this.failing.values()].sort();
    this.options.limitations?.set(
      'peers-unreachable',
      addresses[0] && `no response to probes from ${abbreviatedList(addresses)}`,
    );
  }

  private setUnreachable(node: string, peer: WatchedPeer, isUnreachable: boolean): void {
    if (peer.isUnreachable === isUnreachable) return;
    peer.isUnreachable = isUnreachable;
    const { address, isTunnelled } = peer.path;
    const { log } = this.options;
    if (isUnreachable) {
      log.warn('peer unreachable; its tasks are avoided', { node, address, tunnel: isTunnelled });
      this.checkNow(); // peers seldom fail alone
    } else log.info('peer reachable again', { node, address });
    this.changed(isUnreachable ? 1 : -1);
  }

  private changed(by: number): void {
    this.options.metrics?.child('peers').count('unreachable', {}, by);
    const avoided = [...this.unreachable.map(({ nodeID }) => nodeID), ...(this.tasks?.unobserved ?? [])];
    this.filter = new PeerFilter(new Set(avoided), this.options);
    this.onChange();
  }
}

const unchecked = { hasAnswered: false, result: undefined, round: Number.MIN_SAFE_INTEGER, cancel: undefined };
