import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { Logger } from 'winston';
import { rebalancingLabels } from '../../../src/features/rebalancing/labels.js';
import type { LeveledStateMachine } from '../../../src/manager/runtime/manager-runtime.js';
import { timestamp } from '../../../src/model/async/clock.js';
import { newestLevel } from '../../../src/model/feature-level.js';
import type { NodeInit } from '../../../src/model/types.js';
import type { RaftCore } from '../../../src/raft/core/core.js';
import type { Member } from '../../../src/raft/node.js';
import type { Commit, View } from '../../../src/store/view.js';
import { Invariants } from '../raft/invariants.js';
import { Network } from '../raft/network.js';
import { type Settings, settingIn, withSettings } from '../settings.js';
import { processClock, type World } from '../world.js';
import { type Ground, Host } from './hosts/host.js';
import { ClusterInvariants } from './invariants/cluster-invariants.js';
import { Links } from './network/links.js';
import { Rpc } from './network/rpc.js';
import { SimulatedWeb } from './network/web.js';
import { Trace } from './trace.js';
import { SimulatedTraffic } from './workload/traffic.js';

/** Said at level error of what the simulation does to a daemon, not of what the daemon does. */
const expectedErrors = ['routes could not be applied', 'the disk is full', 'cannot take a snapshot'];

/** Managers, which are workers too, and some workers more: everything on one clock, in one process. */
export class Cluster {
  readonly trace: Trace;
  readonly links: Links;
  readonly rpc: Rpc;
  readonly raft: Network;
  readonly traffic: SimulatedTraffic;
  readonly web = new SimulatedWeb((error) => this.failed(error));
  readonly hosts: Host[] = [];
  managers: readonly Host[];
  readonly checks: ClusterInvariants;
  private invariants = new Invariants();
  failure: unknown;
  /** Told of each entry once, by the manager that applies it first. What it throws ends the simulation. */
  onCommit: (commit: Commit, view: View) => void = () => {};
  private committedIndex = 0;
  private readonly ground: Ground;
  #settings: Settings = {};

  constructor(
    readonly world: World,
    readonly workers: number,
    /** Of the builds that the cluster begins with. */
    readonly level = newestLevel,
    /** Even if the seed's settings do not. */
    private readonly rebalances = false,
    managers = 3,
  ) {
    this.trace = new Trace(() => world.now_ms);
    this.links = new Links(world);
    this.rpc = new Rpc(world, this.links, this.trace);
    this.raft = new Network(world);
    this.traffic = new SimulatedTraffic(world, this.hosts);
    this.checks = new ClusterInvariants(world, this.links, this.hosts);
    const names = [
      ...['m1', 'm2', 'm3'].slice(0, managers),
      ...Array.from({ length: workers }, (_, at) => `w${at + 1}`),
    ];
    const founders: Member[] = names
      .slice(0, managers)
      .map((name, at) => ({ id: at + 1, nodeID: nodeIDOf(name), address: `${name}:2377` }));
    this.ground = {
      world,
      links: this.links,
      rpc: this.rpc,
      trace: this.trace,
      raft: this.raft,
      traffic: this.traffic,
      web: this.web,
      hosts: this.hosts,
      founders,
      failed: (error: unknown) => this.failed(error),
      supportsLevel: (level: number) => this.managers.every(({ process }) => (process?.level ?? 0) >= level),
      watched: (host: Host, store: LeveledStateMachine) => this.watched(host, store),
      opened: (_host: Host, manager: NonNullable<Host['manager']>) =>
        manager.watch((commit) => this.guarded(() => this.committed(commit, manager.view))),
      log: (host: Host, alive: () => boolean) => this.log(host, alive),
    };
    for (const [at, name] of names.entries()) this.addHost(name, at < managers ? at + 1 : 0);
    this.managers = this.hosts.slice(0, managers);
    world.check = () => this.check();
  }

  /** A machine whose daemon does not run yet. `raftID`: 0 of a worker. */
  addHost(name: string, raftID = 0): Host {
    const witness = (host: Host) => this.checks.witness(host, (error) => this.failed(error));
    const host = new Host(name, nodeIDOf(name), raftID, this.ground, witness);
    host.installed = this.level;
    this.hosts.push(host);
    return host;
  }

  /** A new Raft group begins, with this host as its only member. */
  replaceManagers(manager: Host): void {
    this.managers = [manager];
    this.invariants = new Invariants();
    for (const host of this.hosts) host.followManager(manager);
  }

  /** The manager that leads, of several that think so the one of the latest term. */
  get leader(): Host | undefined {
    return this.managers
      .filter(({ core }) => core?.role === 'leader')
      .sort((left, right) => (right.core?.term ?? 0) - (left.core?.term ?? 0))[0];
  }

  failed(error: unknown): void {
    this.failure ??= error;
  }

  /** Nothing gets from one host to the other any more, Raft's messages included. The other direction stays. */
  cut(from: Host, to: Host): void {
    this.links.cut(from.name, to.name);
    if (from.raftID > 0 && to.raftID > 0) this.raft.cut(from.raftID, to.raftID);
  }

  heal(): void {
    this.links.heal();
    this.raft.heal();
  }

  private committed(commit: Commit, view: View): void {
    this.checks.committed(commit, view);
    if (commit.index <= this.committedIndex) return;
    this.committedIndex = commit.index;
    this.onCommit(commit, view);
  }

  private guarded(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.failed(error);
    }
  }

  private check(): void {
    if (this.failure !== undefined) throw this.failure;
    const observed: { id: number; core: RaftCore }[] = [];
    for (const { raftID, core } of this.managers) if (core !== undefined) observed.push({ id: raftID, core });
    this.invariants.check(observed);
    if (this.world.steps % 2000 === 0) this.invariants.checkLogMatching(observed);
  }

  private watched(host: Host, store: LeveledStateMachine): LeveledStateMachine {
    return {
      get featureLevel() {
        return store.featureLevel;
      },
      apply: (index, data) => {
        const hash = createHash('sha256').update(data).digest('hex').slice(0, 16);
        this.guarded(() => this.invariants.checkApplied(host.raftID, index, hash));
        this.trace.add(`${host.name} applies ${index} ${hash}`);
        return store.apply(index, data);
      },
      snapshot: () => store.snapshot(),
      restore: (index, chunks) => {
        this.trace.add(`${host.name} restores ${index}`);
        return store.restore(index, chunks);
      },
    };
  }

  /** Nobody lies here and no disk breaks: an error is a bug. */
  private log(host: Host, alive: () => boolean): Logger {
    const say = (level: string) => (message: string, details?: object) => {
      if (!alive()) return;
      if (process.env.SIMULATION_LOG !== undefined) {
        console.log(Math.round(this.world.now_ms), host.name, level, message, JSON.stringify(details ?? {}));
      }
      if ((level === 'error' && !expectedErrors.includes(message)) || message === 'dropped a raft message') {
        this.failed(new Error(`${host.name} says: ${message} ${JSON.stringify(details)}`));
      }
    };
    const log = { debug: say('debug'), info: say('info'), warn: say('warn'), error: say('error'), child: () => log };
    return log as unknown as Logger;
  }

  /** Starts everything and waits until the nodes are part of it. `settings`: those that the scenario tests, whatever the seed's settings are. */
  async found(settings: Record<string, string> = {}): Promise<void> {
    const required = { ...(this.rebalances && { [rebalancingLabels.cluster.name]: 'on' }), ...settings };
    this.#settings = withSettings(this.world.settings, required);
    for (const host of this.hosts) host.start();
    await this.world.run(20_000, () => this.leader !== undefined);
    const { leader } = this;
    assert.ok(leader !== undefined, 'nobody came to lead');
    const nodes: NodeInit[] = this.hosts.map(({ nodeID, raftID, address }) => ({
      ID: nodeID,
      Spec: { Role: raftID > 0 ? 'manager' : 'worker', Availability: 'active', Labels: {} },
      Status: { State: 'unknown' },
      ...(raftID > 0 && { ManagerStatus: { Addr: address }, RaftID: raftID }),
    }));
    const Raft = { SnapshotInterval: 60, LogEntriesForSlowFollowers: 20 }; // so that some managers need one
    leader
      .propose({
        Origin: 'init',
        Time: timestamp(processClock(this.world, 1, () => true)),
        Operations: [
          {
            Action: 'create',
            Cluster: {
              ID: 'cluster',
              FeatureLevel: this.level,
              Spec: { Name: 'default', Labels: this.#settings, Raft },
              NextRaftID: 4,
            },
          },
          ...nodes.map((Node) => ({ Action: 'create', Node })),
        ],
      })
      .catch((error) => this.failed(error));
    await this.world.run(this.world.now_ms + 30_000, () => this.isWhole());
    assert.ok(this.isWhole(), 'not every node became part of the cluster');
  }

  /** The value with which the cluster was founded, by default or by a label. */
  setting(label: string): string {
    return settingIn(this.#settings, label) ?? assert.fail(`${label} has no default`);
  }

  private isWhole(): boolean {
    const nodes = [...(this.leader?.view?.list('Node') ?? [])];
    return nodes.length > 0 && nodes.every(({ Status }) => Status?.State === 'ready');
  }
}

/** Of the form that node ids have. */
function nodeIDOf(name: string): string {
  return name.padEnd(25, '0');
}
