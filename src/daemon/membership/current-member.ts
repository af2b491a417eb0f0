import type { Logger } from 'winston';
import type { LocalNode } from '../../api/backend.js';
import { Backoff } from '../../model/async/backoff.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { splitHostPort } from '../addresses/node-addresses.js';
import type { DaemonDependencies } from '../dependencies.js';
import type { NodeState, StateDirectory } from '../state/state-directory.js';
import { ClusterMember } from './cluster-member.js';
import { PortKeeper } from './port-keeper.js';

// An address that comes up late at boot is there within seconds; a file system that is full is emptied within minutes.
const rejoinDelay_ms = { first: 1_000, most: 30_000 };

/** Whether only an operator can fix what keeps the node from its cluster: retrying is useless. */
function needsOperator(error: unknown): boolean {
  return ['locked', 'failed-precondition', 'invalid-argument'].includes(codeOf(error));
}

/** Whether the node is in a cluster: holds its member, brings that back after a restart of the daemon, and knows why it could not. */
export class CurrentMember {
  #member: ClusterMember | undefined;
  /** Why the node could not rejoin the cluster of its state directory. */
  resumeError = '';
  /** The node's keys are encrypted: it cannot rejoin its cluster before `unlock`. */
  isLocked = false;
  #isChangingMembership = false;
  /** The current attempt to rejoin the cluster. */
  #resuming: Promise<void> = Promise.resolve();
  /** The current restart of the member at a new address. What changes the membership waits for it. */
  #restarting: Promise<void> | undefined;
  readonly #findings = { hasOtherNodes: false };
  cancelRetry = () => {};
  #isStopped = false;
  readonly #stateRead = Promise.withResolvers<void>();
  /** Resolves once `start` knows whether the node is in a cluster: what is asked before is told that it is in none. */
  readonly stateRead = this.#stateRead.promise;
  readonly #managerListeners = new Set<() => void>();
  readonly ports = new PortKeeper();
  /** For every member of this daemon. */
  readonly dependencies: DaemonDependencies;

  constructor(
    parts: DaemonDependencies,
    private readonly directory: StateDirectory,
    private readonly log: Logger,
  ) {
    this.dependencies = {
      ...parts,
      ports: this.ports,
      onManagerChange: () => this.#notifyManagerListeners(),
      onAddressChange: () => this.#restartMember(),
    };
  }

  get member(): ClusterMember | undefined {
    return this.#member;
  }

  /**
   * Rejoins the node's cluster. An error is logged and shown by the API (state `error`); the daemon keeps running and retries, unless only the user
   * can fix the cause. Resolves after the first attempt.
   */
  start(): Promise<void> {
    const backoff = new Backoff(rejoinDelay_ms.first, rejoinDelay_ms.most, this.dependencies.random);
    this.#resuming = this.#resumeWithRetry(backoff);
    return this.#resuming;
  }

  async #resumeWithRetry(backoff: Backoff): Promise<void> {
    try {
      const state = await this.directory.load();
      this.#stateRead.resolve();
      if (state === undefined) return await this.#warnAboutLeftovers();
      if (this.#isStopped || this.#member !== undefined) return;
      if (this.#isChangingMembership) this.#scheduleRetry(backoff, 'an init, join or leave is in progress');
      else await this.exclusively(() => this.#resume(state));
    } catch (error) {
      this.recordFailure(error);
      this.#stateRead.resolve();
      if (this.isLocked) this.log.warn('this manager is locked; waiting for "swarm unlock"');
      else if (needsOperator(error)) this.log.error('could not rejoin the cluster', { error });
      else this.#scheduleRetry(backoff, error);
    }
  }

  /** An interrupted init or join leaves these files behind, and so does a lost node.json. */
  async #warnAboutLeftovers(): Promise<void> {
    const files = await this.directory.leftovers();
    if (files.length === 0) return;
    const file = this.directory.nodeFile;
    this.log.warn(
      'node.json is missing, so this node is in no cluster; "swarm init" and "swarm join" will delete these files',
      {
        files,
        file,
      },
    );
  }

  async #resume(state: NodeState): Promise<void> {
    this.log.info('rejoining cluster', { node: state.nodeID, cluster: state.clusterID, role: state.role });
    this.setMember(await ClusterMember.start(this.dependencies, this.directory, state, { findings: this.#findings }));
    this.resumeError = '';
  }

  /** Starts the member again, at the machine's new address. Containers, published ports and networks stay, as in a restart of the daemon. */
  #restartMember(): void {
    const member = this.#member;
    if (member === undefined || this.#isStopped || this.#isChangingMembership) return; // it reports again
    this.#isChangingMembership = true;
    const restart = async () => {
      this.setMember(undefined);
      await member.stop({ handOver: true });
      const { state, unlockKey } = member;
      this.setMember(await ClusterMember.start(this.dependencies, this.directory, state, { unlockKey }));
    };
    this.#restarting = this.ports
      .keepDuring(restart)
      .catch((error) => {
        this.recordFailure(error);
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
    this.log.error(what, { reason: messageOf(error), after_ms: wait_ms });
    this.cancelRetry = this.dependencies.clock.after(wait_ms, () => {
      this.#resuming = this.#resumeWithRetry(backoff);
    });
  }

  /** The state directory belongs to a cluster that the node could not rejoin: only `leave` may clear it. */
  recordFailure(error: unknown): void {
    this.isLocked = codeOf(error) === 'locked';
    this.resumeError = messageOf(error);
  }

  clearFailure(): void {
    this.isLocked = false;
    this.resumeError = '';
  }

  /** Resolves once no attempt is in progress. */
  async stopRejoining(): Promise<void> {
    this.#isStopped = true;
    this.cancelRetry();
    await this.#restarting;
    await this.#resuming;
  }

  local(): LocalNode {
    const member = this.#member;
    if (member === undefined) {
      if (this.isLocked)
        return { state: 'locked', nodeID: '', nodeAddress: '', error: this.resumeError, remoteManagers: [] };
      const state = this.resumeError === '' ? (this.#isChangingMembership ? 'pending' : 'inactive') : 'error';
      return { state, nodeID: '', nodeAddress: '', error: this.resumeError, remoteManagers: [] };
    }
    const { nodeID, advertiseAddress, managers } = member.state;
    return {
      // To clients, an active node without a manager is a worker.
      state: member.rejection !== '' ? 'error' : member.isActive && !member.lacksManager ? 'active' : 'pending',
      ...(member.lacksManager && { managerPhase: this.#isStopped ? 'stopping' : 'starting' }),
      nodeID,
      nodeAddress: splitHostPort(advertiseAddress, 0, '').host,
      error: member.rejection || member.certificateProblem || (member.hasJoined ? '' : member.roleProblem),
      remoteManagers: managers,
      hasLostManagers: member.hasLostManagers,
    };
  }

  onManagerChange(call: () => void): void {
    this.#managerListeners.add(call);
  }

  #notifyManagerListeners(): void {
    for (const call of this.#managerListeners) call();
  }

  /** The member that the node is from now on; it may have become a manager before anybody could ask it. */
  setMember<M extends ClusterMember | undefined>(member: M): M {
    this.#member = member;
    this.#findings.hasOtherNodes = false;
    this.#notifyManagerListeners();
    return member;
  }

  rejectIfMember(): void {
    if (this.resumeError !== '') {
      throw new ShoalError(
        'already-in-swarm',
        `${this.resumeError.replace(/\.$/, '')}. Use "docker swarm leave --force" to leave that cluster`,
      );
    }
    if (this.#member === undefined) return;
    throw new ShoalError(
      'already-in-swarm',
      'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
    );
  }

  /** Only one init, join or leave runs at a time; a second one is rejected, as in Docker. */
  async exclusively<T>(change: () => Promise<T>): Promise<T> {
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
}
