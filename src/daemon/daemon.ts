import type { Duplex } from 'node:stream';
import type { Logger } from 'winston';
import type {
  Backend,
  InitRequest,
  JoinRequest,
  LastBackup,
  LocalNode,
  ManagerBackend,
  NodeReadiness,
  RestoreRequest,
} from '../api/backend.js';
import { managerFacts } from '../api/system/status.js';
import * as features from '../features/daemon.js';
import type { Build } from '../model/build.js';
import { messageOf, ShoalError } from '../model/errors.js';
import { joinHostPort } from '../model/network/host-port.js';
import type { NetworkCheckResult } from '../model/network/network-check.js';
import { parseUnlockKey } from '../security/storage/unlock-key.js';
import type { UnmanagedContainers } from '../worker/networks/unmanaged-containers.js';
import { checkRequestedAddress } from './addresses/check-addresses.js';
import { parseRemoteAddresses } from './addresses/node-addresses.js';
import type { DaemonFeature } from './daemon-feature.js';
import type { DaemonDependencies } from './dependencies.js';
import { ClusterMember } from './membership/cluster-member.js';
import { CurrentMember } from './membership/current-member.js';
import { initCluster } from './membership/init-cluster.js';
import { joinAsMember, joinTimeout_ms, waitUntilFound, waitUntilJoined } from './membership/join-cluster.js';
import { LeftClusters } from './membership/left-clusters.js';
import { restoreCluster } from './membership/restore-cluster.js';
import type { DaemonOptions } from './options.js';
import { ScheduledBackups } from './scheduled-backups.js';
import { saveFormerNode } from './state/former-node-file.js';
import { type NodeState, StateDirectory } from './state/state-directory.js';

// main.ts puts a process together: host/ is the machine's part, process/ the process's own, state/ the state directory. `Daemon` below takes the
// API's init, join and leave, and its `CurrentMember` holds the `ClusterMember` while the node is in a cluster.

/** The API's backend: carries out init, join, unlock and leave. */
export class Daemon implements Backend {
  readonly version: string;
  readonly build: string;
  readonly machine: Backend['machine'];
  readonly machineTrash: LeftClusters;
  readonly #dependencies: DaemonDependencies;
  readonly #options: DaemonOptions;
  readonly #directory: StateDirectory;
  readonly #log: Logger;
  readonly #current: CurrentMember;
  readonly #backups: ScheduledBackups | undefined;

  constructor(parts: DaemonDependencies, options: DaemonOptions, build: Build) {
    this.version = build.Version;
    this.build = build.Build;
    this.machine = parts.machine;
    this.#options = options;
    this.#directory = new StateDirectory(options.stateDirectory);
    this.#log = parts.log.child({ part: 'daemon' });
    this.#current = new CurrentMember(
      { ...parts, configuredAddress: options.advertiseAddress, configuredListenAddress: options.listenAddress },
      this.#directory,
      this.#log,
    );
    this.#dependencies = this.#current.dependencies;
    this.machineTrash = new LeftClusters(this.#current, this.#directory, this.#log);
    if (options.backups !== undefined) {
      const { clock } = parts;
      this.#backups = new ScheduledBackups({
        settings: options.backups,
        manager: () => this.manager(),
        onChecked: () => this.#reportBackups(clock.now()),
        clock,
        log: parts.log.child({ part: 'backups' }),
      });
      this.#current.onManagerChange(() => this.#backups?.checkNow());
    }
  }

  /** See CurrentMember. */
  start(): Promise<void> {
    void this.machineTrash.states.expire();
    return this.#current.start();
  }

  get stateRead(): Promise<void> {
    return this.#current.stateRead;
  }

  /** Stops the member; containers keep running. A leader transfers leadership first. `shutsDown`: the machine does, so nobody waits for the node. */
  async stop({ shutsDown } = { shutsDown: false }): Promise<void> {
    this.machineTrash.states.stop();
    await this.#current.stopRejoining();
    await this.#backups?.stop();
    await this.#current.member?.stop({ handOver: true, shutsDown });
    this.#current.setMember(undefined);
  }

  get lastBackup(): LastBackup | undefined {
    const { last_ms, failure } = this.#backups ?? {};
    if (failure === undefined) return undefined;
    const time = last_ms === undefined ? '' : new Date(last_ms).toISOString();
    return { time, failure, interval_ms: this.#options.backups!.interval_ms };
  }

  async #reportBackups(now_ms: number): Promise<void> {
    const manager = this.manager();
    if (!manager) return;
    const facts = managerFacts(this, manager, now_ms);
    for (const feature of Object.values<DaemonFeature>(features))
      await feature.recordManagerFacts?.(manager, this.local().nodeID, facts, now_ms);
  }

  /** ID of the node's cluster; '' if it is in none. */
  get clusterID(): string {
    return this.#current.member?.state.clusterID ?? '';
  }

  local(): LocalNode {
    return this.#current.local();
  }

  async readiness(): Promise<NodeReadiness> {
    if (this.#current.member !== undefined) return readinessOf(this.#current.member);
    const { state, error } = this.local();
    const pendingReason = state === 'inactive' ? '' : error || 'the node is rejoining its cluster';
    return { pendingReason, tasks: { assigned: 0, adopted: 0 } };
  }

  manager(): ManagerBackend | undefined {
    return this.#current.member?.manager;
  }

  onManagerChange(call: () => void): void {
    this.#current.onManagerChange(call);
  }

  localStatus() {
    return this.#current.member?.localStatus();
  }

  async verifyNetworks(): Promise<NetworkCheckResult> {
    if (this.#current.member === undefined) throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
    return this.#current.member.verifyNetworks();
  }

  containerNetworks(): UnmanagedContainers | undefined {
    return this.#current.member?.ownContainers;
  }

  connectEngine(): Promise<Duplex> {
    return this.#dependencies.connectEngine();
  }

  connectEngineBuffered(): Promise<Duplex> {
    return this.#dependencies.connectEngineBuffered();
  }

  init(request: InitRequest): Promise<string> {
    return this.#current.exclusively(async () => {
      if (request.forceNewCluster) return this.#forceNewCluster(request.advertiseAddress);
      this.#current.rejectIfMember();
      return this.#current.setMember(await initCluster(this.#dependencies, this.#directory, this.#options, request))
        .state.nodeID;
    });
  }

  restore(request: RestoreRequest): Promise<string> {
    return this.#current.exclusively(async () => {
      this.#current.rejectIfMember();
      const member = await restoreCluster(this.#dependencies, this.#directory, this.#options, request);
      return this.#current.setMember(member).state.nodeID;
    });
  }

  join(request: JoinRequest): Promise<void> {
    return this.#current.exclusively(async () => {
      const member = this.#current.member;
      if (member?.hasLostManagers && member.isOfCluster(request.token)) {
        await member.managersMoved(parseRemoteAddresses(request.remoteAddresses).map(joinHostPort));
        return waitUntilFound(member, this.#dependencies.clock);
      }
      this.#current.rejectIfMember();
      await this.#dependencies.beforeJoin?.();
      await waitUntilJoined(
        this.#current.setMember(await joinAsMember(this.#dependencies, this.#directory, this.#options, request)),
        this.#dependencies.clock,
      );
    });
  }

  /** That a manager is asked to `force` it is for the API to say. */
  leave(): Promise<{ isStateKept: boolean }> {
    return this.#current.exclusively(async () => {
      const member = this.#current.member;
      if (member === undefined && this.#current.resumeError === '') {
        throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
      }
      this.#current.cancelRetry();
      const { nodeID, managers: known = [] } = member?.state ?? (await this.#storedState()) ?? {};
      await member?.drain();
      await member?.ownContainers?.disconnectAll();
      const others = member?.otherManagers ?? known.filter(({ NodeID }) => NodeID !== nodeID).map(({ Addr }) => Addr);
      this.#current.setMember(undefined);
      this.#current.clearFailure();
      try {
        await member?.leaveRaft();
        await member?.stop({ handOver: true, leaves: true });
      } catch (error) {
        // Whatever could not be stopped in good order: the user gave the cluster up, and a node that comes back into it has not left.
        this.#log.error('left the cluster, but shutdown was incomplete', { error });
      }
      if (nodeID !== undefined) await this.#dependencies.removeNodeResources(nodeID);
      await saveFormerNode(this.#directory, member?.unlockKey).catch((error) =>
        this.#log.warn('this machine will not get its labels back if it joins again', { reason: messageOf(error) }),
      );
      const isStateKept = await this.machineTrash.keepIfLast(nodeID, others);
      await this.#directory.clear();
      this.#log.info('left the cluster', { node: nodeID });
      return { isStateKept };
    });
  }

  /** Of a state directory that could not be resumed; undefined, with a warning, when it cannot be read. */
  async #storedState(): Promise<NodeState | undefined> {
    try {
      return await this.#directory.load();
    } catch (error) {
      this.#log.warn('could not read the node ID: containers of its tasks are left behind', {
        reason: messageOf(error),
      });
      return undefined;
    }
  }

  unlock(key: string): Promise<void> {
    return this.#current.exclusively(async () => {
      if (!this.#current.isLocked) throw new ShoalError('conflict', 'swarm is not locked');
      parseUnlockKey(key);
      const state = await this.#directory.load();
      if (state === undefined) throw new ShoalError('internal', `${this.#directory.nodeFile}: no longer exists`);
      this.#current.setMember(
        await ClusterMember.start(this.#dependencies, this.#directory, state, { unlockKey: key }),
      );
      this.#current.clearFailure();
      this.#log.info('manager unlocked', { node: state.nodeID });
    });
  }

  /** `swarm init --force-new-cluster`: continues with this manager's state, as the cluster's only manager. */
  async #forceNewCluster(requestedAddress: string): Promise<string> {
    const state = this.#current.member?.state ?? (await this.#directory.load());
    if (state === undefined || state.role !== 'manager' || state.raftID === 0) {
      throw new ShoalError('invalid-argument', '--force-new-cluster: this node has no manager state to recover from');
    }
    if (requestedAddress !== '') await checkRequestedAddress(state, requestedAddress); // while the manager still runs
    try {
      const before = this.#current.member;
      const how = {
        forceNewCluster: true,
        requestedAddress,
        ...(before !== undefined && { unlockKey: before.unlockKey }),
      };
      const member = await this.#current.ports.keepDuring(async () => {
        await before?.stop({ handOver: false });
        this.#current.setMember(undefined);
        return this.#current.setMember(await ClusterMember.start(this.#dependencies, this.#directory, state, how));
      });
      this.#current.clearFailure();
      if (member.manager === undefined) throw new ShoalError('internal', member.rejection || 'the manager has stopped');
      const demoted = member.manager.demoteLostManagers();
      demoted.catch(() => {}); // whoever waits below is told; it goes on when that ended for want of a leader
      await member.manager.waitUntilReady(joinTimeout_ms);
      await demoted;
      await member.reportAddress();
    } catch (error) {
      if (this.#current.member === undefined) this.#current.recordFailure(error); // else the member that runs tells how it is
      throw error;
    }
    this.#log.warn('cluster reset to a single manager', { node: state.nodeID });
    return state.nodeID;
  }
}

/** How far a member has come since its daemon started. */
async function readinessOf(member: ClusterMember): Promise<NodeReadiness> {
  const tasks = member.taskAdoption ?? { assigned: 0, adopted: 0 };
  return { pendingReason: await pendingReason(member), tasks };
}

async function pendingReason(member: ClusterMember): Promise<string> {
  const { taskAdoption: tasks, manager } = member;
  if (member.rejection !== '') return member.rejection;
  if (!member.hasSession) return manager?.diskProblem ?? 'this node is not connected to a manager';
  if (!member.hasJoined) return 'this manager does not count towards quorum yet';
  if (manager?.raft.status().isBehind) return manager.diskProblem!;
  try {
    await manager?.read();
  } catch (error) {
    return `this manager has not caught up yet: ${messageOf(error)}`;
  }
  if (tasks === undefined) return 'the node has not received its tasks yet';
  if (tasks.adopted < tasks.assigned) return `${tasks.adopted} of ${tasks.assigned} tasks are adopted`;
  return member.hasAppliedRoutes ? '' : 'the routes of published ports and networks are not applied yet';
}
