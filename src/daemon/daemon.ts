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
import { Backoff } from '../model/async/backoff.js';
import type { Build } from '../model/build.js';
import { messageOf, ShoalError } from '../model/errors.js';
import type { NetworkCheckResult } from '../model/network/network-check.js';
import { parseUnlockKey } from '../security/storage/unlock-key.js';
import type { UnmanagedContainers } from '../worker/networks/unmanaged-containers.js';
import { checkRequestedAddress } from './addresses/check-addresses.js';
import { joinHostPort, parseRemoteAddresses, splitHostPort } from './addresses/node-addresses.js';
import type { DaemonDependencies } from './dependencies.js';
import { ClusterMember } from './membership/cluster-member.js';
import { initCluster } from './membership/init-cluster.js';
import { joinAsMember, joinTimeout_ms, waitUntilFound, waitUntilJoined } from './membership/join-cluster.js';
import { readinessOf } from './membership/readiness.js';
import { restoreCluster } from './membership/restore-cluster.js';
import type { DaemonOptions } from './options.js';
import { ScheduledBackups } from './scheduled-backups.js';
import { saveFormerNode } from './state/former-node-file.js';
import { type NodeState, StateDirectory } from './state/state-directory.js';

// main.ts puts a process together: host/ is the machine's part, process/ the process's own, state/ the state directory. `Daemon` below takes the
// API's init, join and leave, and holds the `ClusterMember` (membership/) while the node is in a cluster.

// An address that comes up late at boot is there within seconds; a file system that is full is emptied within minutes.
const rejoinDelay_ms = { first: 1_000, most: 30_000 };

/** Whether only an operator can fix what keeps the node from its cluster: retrying is useless. */
function needsOperator(error: unknown): boolean {
  return error instanceof ShoalError && ['locked', 'failed-precondition', 'invalid-argument'].includes(error.code);
}

/** The API's backend: knows whether the node is in a cluster, and carries out init, join, unlock and leave. */
export class Daemon implements Backend {
  readonly version: string;
  readonly build: string;
  readonly #dependencies: DaemonDependencies;
  readonly #options: DaemonOptions;
  readonly #directory: StateDirectory;
  readonly #log: Logger;
  #member: ClusterMember | undefined;
  /** Why the node could not rejoin the cluster of its state directory. */
  #resumeError = '';
  /** The node's keys are encrypted: it cannot rejoin its cluster before `unlock`. */
  #isLocked = false;
  #isChangingMembership = false;
  /** The current attempt to rejoin the cluster. */
  #resuming: Promise<void> = Promise.resolve();
  /** The current restart of the member at a new address. What changes the membership waits for it. */
  #restarting: Promise<void> | undefined;
  #cancelRetry = () => {};
  #isStopped = false;
  #setStateRead = () => {};
  /** Resolves once `start` knows whether the node is in a cluster: what is asked before is told that it is in none. */
  readonly stateRead = new Promise<void>((resolve) => {
    this.#setStateRead = resolve;
  });
  readonly #managerListeners = new Set<() => void>();
  readonly #backups: ScheduledBackups | undefined;

  constructor(parts: DaemonDependencies, options: DaemonOptions, build: Build) {
    this.version = build.Version;
    this.build = build.Build;
    this.#dependencies = {
      ...parts,
      configuredAddress: options.advertiseAddress,
      onManagerChange: () => this.#notifyManagerListeners(),
      onAddressChange: () => this.#restartMember(),
    };
    this.#options = options;
    this.#directory = new StateDirectory(options.stateDirectory);
    this.#log = parts.log.child({ part: 'daemon' });
    if (options.backups !== undefined) {
      const { clock } = parts;
      this.#backups = new ScheduledBackups({
        settings: options.backups,
        manager: () => this.manager(),
        clock,
        log: parts.log.child({ part: 'backups' }),
      });
    }
  }

  /**
   * Rejoins the node's cluster. An error is logged and shown by the API (state `error`); the daemon keeps running and retries, unless only the user
   * can fix the cause. Resolves after the first attempt.
   */
  start(): Promise<void> {
    const backoff = new Backoff(rejoinDelay_ms.first, rejoinDelay_ms.most, this.#dependencies.random);
    this.#resuming = this.#resumeWithRetry(backoff);
    return this.#resuming;
  }

  async #resumeWithRetry(backoff: Backoff): Promise<void> {
    try {
      const state = await this.#directory.load();
      this.#setStateRead();
      if (state === undefined) return await this.#warnAboutLeftovers();
      if (this.#isStopped || this.#member !== undefined) return;
      if (this.#isChangingMembership) this.#scheduleRetry(backoff, 'an init, join or leave is in progress');
      else await this.#exclusively(() => this.#resume(state));
    } catch (error) {
      this.#recordFailure(error);
      this.#setStateRead();
      if (this.#isLocked) this.#log.warn('this manager is locked; waiting for "swarm unlock"');
      else if (needsOperator(error)) this.#log.error('could not rejoin the cluster', { error });
      else this.#scheduleRetry(backoff, error);
    }
  }

  /** An interrupted init or join leaves these files behind, and so does a lost node.json. */
  async #warnAboutLeftovers(): Promise<void> {
    const files = await this.#directory.leftovers();
    if (files.length === 0) return;
    const file = this.#directory.nodeFile;
    this.#log.warn(
      'node.json is missing, so this node is in no cluster; "swarm init" and "swarm join" will delete these files',
      {
        files,
        file,
      },
    );
  }

  async #resume(state: NodeState): Promise<void> {
    this.#log.info('rejoining cluster', { node: state.nodeID, cluster: state.clusterID, role: state.role });
    this.#setMember(await ClusterMember.start(this.#dependencies, this.#directory, state));
    this.#resumeError = '';
  }

  /** Starts the member again, at the machine's new address. Containers, published ports and networks stay, as in a restart of the daemon. */
  #restartMember(): void {
    const member = this.#member;
    if (member === undefined || this.#isStopped || this.#isChangingMembership) return; // it reports again
    this.#isChangingMembership = true;
    const restart = async () => {
      this.#setMember(undefined);
      await member.stop({ handOver: true });
      const { state, unlockKey } = member;
      this.#setMember(await ClusterMember.start(this.#dependencies, this.#directory, state, { unlockKey }));
    };
    this.#restarting = restart()
      .catch((error) => {
        this.#recordFailure(error);
        void this.start(); // tries again
      })
      .finally(() => {
        this.#restarting = undefined;
        this.#isChangingMembership = false;
      });
  }

  #scheduleRetry(backoff: Backoff, error: unknown): void {
    const wait_ms = backoff.next_ms();
    const what = 'could not rejoin the cluster; retrying';
    this.#log.error(what, { reason: messageOf(error), after_ms: wait_ms });
    this.#cancelRetry = this.#dependencies.clock.after(wait_ms, () => {
      this.#resuming = this.#resumeWithRetry(backoff);
    });
  }

  /** The state directory belongs to a cluster that the node could not rejoin: only `leave` may clear it. */
  #recordFailure(error: unknown): void {
    this.#isLocked = error instanceof ShoalError && error.code === 'locked';
    this.#resumeError = messageOf(error);
  }

  /** Stops the member; containers keep running. A leader transfers leadership first. `shutsDown`: the machine does, so nobody waits for the node. */
  async stop({ shutsDown } = { shutsDown: false }): Promise<void> {
    this.#isStopped = true;
    this.#cancelRetry();
    await this.#restarting;
    await this.#resuming;
    await this.#backups?.stop();
    await this.#member?.stop({ handOver: true, shutsDown });
    this.#setMember(undefined);
  }

  get lastBackup(): LastBackup | undefined {
    const { last_ms, failure } = this.#backups ?? {};
    if (failure === undefined) return undefined;
    const time = last_ms === undefined ? '' : new Date(last_ms).toISOString();
    return { time, failure, interval_ms: this.#options.backups!.interval_ms };
  }

  /** ID of the node's cluster; '' if it is in none. */
  get clusterID(): string {
    return this.#member?.state.clusterID ?? '';
  }

  local(): LocalNode {
    const member = this.#member;
    if (member === undefined) {
      if (this.#isLocked)
        return { state: 'locked', nodeID: '', nodeAddress: '', error: this.#resumeError, remoteManagers: [] };
      const state = this.#resumeError === '' ? (this.#isChangingMembership ? 'pending' : 'inactive') : 'error';
      return { state, nodeID: '', nodeAddress: '', error: this.#resumeError, remoteManagers: [] };
    }
    const { nodeID, advertiseAddress, managers } = member.state;
    return {
      state: member.rejection !== '' ? 'error' : member.isActive ? 'active' : 'pending',
      nodeID,
      nodeAddress: splitHostPort(advertiseAddress, 0, '').host,
      error: member.rejection || member.certificateProblem || (member.hasJoined ? '' : member.roleProblem),
      remoteManagers: managers,
      hasLostManagers: member.hasLostManagers,
    };
  }

  async readiness(): Promise<NodeReadiness> {
    if (this.#member !== undefined) return readinessOf(this.#member);
    const { state, error } = this.local();
    const pendingReason = state === 'inactive' ? '' : error || 'the node is rejoining its cluster';
    return { pendingReason, tasks: { assigned: 0, adopted: 0 } };
  }

  manager(): ManagerBackend | undefined {
    return this.#member?.manager;
  }

  onManagerChange(call: () => void): void {
    this.#managerListeners.add(call);
  }

  #notifyManagerListeners(): void {
    for (const call of this.#managerListeners) call();
  }

  /** The member that the node is from now on; it may have become a manager before anybody could ask it. */
  #setMember<M extends ClusterMember | undefined>(member: M): M {
    this.#member = member;
    this.#notifyManagerListeners();
    return member;
  }

  async verifyNetworks(): Promise<NetworkCheckResult> {
    if (this.#member === undefined) throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
    return this.#member.verifyNetworks();
  }

  containerNetworks(): UnmanagedContainers | undefined {
    return this.#member?.ownContainers;
  }

  connectEngine(): Promise<Duplex> {
    return this.#dependencies.connectEngine();
  }

  connectEngineBuffered(): Promise<Duplex> {
    return this.#dependencies.connectEngineBuffered();
  }

  init(request: InitRequest): Promise<string> {
    return this.#exclusively(async () => {
      if (request.forceNewCluster) return this.#forceNewCluster(request.advertiseAddress);
      this.#rejectIfMember();
      return this.#setMember(await initCluster(this.#dependencies, this.#directory, this.#options, request)).state
        .nodeID;
    });
  }

  restore(request: RestoreRequest): Promise<string> {
    return this.#exclusively(async () => {
      this.#rejectIfMember();
      const member = await restoreCluster(this.#dependencies, this.#directory, this.#options, request);
      return this.#setMember(member).state.nodeID;
    });
  }

  join(request: JoinRequest): Promise<void> {
    return this.#exclusively(async () => {
      const member = this.#member;
      if (member?.hasLostManagers && member.isOfCluster(request.token)) {
        await member.managersMoved(parseRemoteAddresses(request.remoteAddresses).map(joinHostPort));
        return waitUntilFound(member, this.#dependencies.clock);
      }
      this.#rejectIfMember();
      await waitUntilJoined(
        this.#setMember(await joinAsMember(this.#dependencies, this.#directory, this.#options, request)),
        this.#dependencies.clock,
      );
    });
  }

  /** That a manager is asked to `force` it is for the API to say. */
  leave(): Promise<void> {
    return this.#exclusively(async () => {
      const member = this.#member;
      if (member === undefined && this.#resumeError === '') {
        throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
      }
      this.#cancelRetry();
      const nodeID = member?.state.nodeID ?? (await this.#storedNodeID());
      await member?.drain();
      await member?.ownContainers?.disconnectAll();
      this.#setMember(undefined);
      this.#resumeError = '';
      this.#isLocked = false;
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
      await this.#directory.clear();
      this.#log.info('left the cluster', { node: nodeID });
    });
  }

  /** The node ID in a state directory that could not be resumed; undefined, with a warning, when it cannot be read. */
  async #storedNodeID(): Promise<string | undefined> {
    try {
      return (await this.#directory.load())?.nodeID;
    } catch (error) {
      this.#log.warn('could not read the node ID: containers of its tasks are left behind', {
        reason: messageOf(error),
      });
      return undefined;
    }
  }

  unlock(key: string): Promise<void> {
    return this.#exclusively(async () => {
      if (!this.#isLocked) throw new ShoalError('conflict', 'swarm is not locked');
      parseUnlockKey(key);
      const state = await this.#directory.load();
      if (state === undefined) throw new ShoalError('internal', `${this.#directory.nodeFile}: no longer exists`);
      this.#setMember(await ClusterMember.start(this.#dependencies, this.#directory, state, { unlockKey: key }));
      this.#isLocked = false;
      this.#resumeError = '';
      this.#log.info('manager unlocked', { node: state.nodeID });
    });
  }

  #rejectIfMember(): void {
    if (this.#resumeError !== '') {
      throw new ShoalError(
        'already-in-swarm',
        `${this.#resumeError.replace(/\.$/, '')}. Use "docker swarm leave --force" to leave that cluster`,
      );
    }
    if (this.#member === undefined) return;
    throw new ShoalError(
      'already-in-swarm',
      'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
    );
  }

  /** Only one init, join or leave runs at a time; a second one is rejected, as in Docker. */
  async #exclusively<T>(change: () => Promise<T>): Promise<T> {
    if (this.#restarting !== undefined) await this.#restarting;
    if (this.#isChangingMembership) {
      throw new ShoalError('unavailable', 'Another init, join or leave of this node is in progress. Try again later.');
    }
    this.#isChangingMembership = true;
    try {
      return await change();
    } finally {
      this.#isChangingMembership = false;
    }
  }

  /** `swarm init --force-new-cluster`: continues with this manager's state, as the cluster's only manager. */
  async #forceNewCluster(requestedAddress: string): Promise<string> {
    const state = this.#member?.state ?? (await this.#directory.load());
    if (state === undefined || state.role !== 'manager' || state.raftID === 0) {
      throw new ShoalError('invalid-argument', '--force-new-cluster: this node has no manager state to recover from');
    }
    if (requestedAddress !== '') await checkRequestedAddress(state, requestedAddress); // while the manager still runs
    try {
      const before = this.#member;
      await before?.stop({ handOver: false });
      this.#setMember(undefined);
      const how = {
        forceNewCluster: true,
        requestedAddress,
        ...(before !== undefined && { unlockKey: before.unlockKey }),
      };
      const member = this.#setMember(await ClusterMember.start(this.#dependencies, this.#directory, state, how));
      this.#resumeError = '';
      this.#isLocked = false;
      if (member.manager === undefined) throw new ShoalError('internal', member.rejection || 'the manager has stopped');
      const demoted = member.manager.demoteLostManagers();
      demoted.catch(() => {}); // whoever waits below is told; it goes on when that ended for want of a leader
      await member.manager.waitUntilReady(joinTimeout_ms);
      await demoted;
      await member.reportAddress();
    } catch (error) {
      if (this.#member === undefined) this.#recordFailure(error); // else the member that runs tells how it is
      throw error;
    }
    this.#log.warn('cluster reset to a single manager', { node: state.nodeID });
    return state.nodeID;
  }
}
