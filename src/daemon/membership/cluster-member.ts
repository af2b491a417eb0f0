import type { Logger } from 'winston';
import { engineTunnelHandlers } from '../../manager/engine-tunnel/server.js';
import type { ManagerRuntime } from '../../manager/runtime/manager-runtime.js';
import { serviceDefinition } from '../../model/encoding/rpc.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { NetworkCheckResult } from '../../model/network/network-check.js';
import { machineShutdown } from '../../model/node/restart-window.js';
import type { AnnounceResponseInit, ManagerPeer } from '../../model/types.js';
import { ClusterListener } from '../../security/access/cluster-listener.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import { parseJoinToken, rootDigest } from '../../security/join/tokens.js';
import { holdKeyReserve } from '../../security/storage/node-key-file.js';
import type { UnmanagedContainers } from '../../worker/networks/unmanaged-containers.js';
import type { DaemonDependencies } from '../dependencies.js';
import { NodeKeyStore } from '../state/node-key-store.js';
import { NodeStateFile, workerPeerAuthorizer } from '../state/node-state-file.js';
import type { NodeState, StateDirectory } from '../state/state-directory.js';
import { CertificateRecovery } from './certificate-recovery.js';
import { KnownManagers } from './known-managers.js';
import { drainNode, type LeaveContext, leaveRaft } from './leave-cluster.js';
import type { LocalWorker } from './local-worker.js';
import { ManagerLifecycle, type ManagerStartOptions } from './manager-lifecycle.js';
import { MemberAddresses } from './member-addresses.js';
import { NodeCertificate } from './node-certificate.js';
import { RoleChanges } from './role-changes.js';
import { RoleController } from './role-controller.js';

// The state directory and what managers report go in; a running worker comes out, and a running manager while that is the node's role. The role
// is that of the node's certificate: `RoleChanges` renews the certificate and starts or stops the manager until both match the cluster.

export interface MemberStartOptions extends ManagerStartOptions {
  /** Opens a node file whose keys are encrypted. */
  unlockKey?: string;
  /** An address or device that replaces the advertised address. */
  requestedAddress?: string;
  /** Shared by the attempts to rejoin, so that only the first starts a manager to find out whether it can do without its listen address. */
  findings?: { hasOtherNodes: boolean };
}

export interface MemberStopOptions {
  handOver: boolean;
  leaves?: boolean;
  shutsDown?: boolean;
}

const roleChangeTimeout_ms = 2_000; // for a role change in progress when the node stops

/** This node as a member of a cluster: its cluster port, its worker and, while it is a manager, its manager. */
export class ClusterMember {
  readonly #dependencies: DaemonDependencies;
  readonly #log: Logger;
  readonly #keyStore: NodeKeyStore;
  readonly #certificate: NodeCertificate;
  readonly #listener: ClusterListener;
  readonly #stateFile: NodeStateFile;
  readonly #addresses: MemberAddresses;
  readonly #roleController: RoleController;
  readonly #roleChanges: RoleChanges;
  readonly #managerLifecycle: ManagerLifecycle;
  readonly #managers: KnownManagers;
  readonly #recovery: CertificateRecovery;
  #worker: LocalWorker | undefined;
  #rejection = '';
  /** Whether a session has ended, or an attempt to open one has failed. */
  #hasSessionFailed = false;

  private constructor(parts: DaemonDependencies, directory: StateDirectory, state: NodeState, vault: NodeKeyStore) {
    const { clock, log } = parts;
    const certificate = NodeCertificate.load(vault, state, parts);
    const { credentials } = certificate;
    this.#keyStore = vault;
    this.#dependencies = parts;
    this.#log = log.child({ part: 'member' });
    this.#certificate = certificate;
    this.#stateFile = new NodeStateFile(directory, state, this.#log);
    this.#addresses = new MemberAddresses(this.#stateFile, parts.configuredAddress ?? '', this.#log);
    this.#roleController = new RoleController(clock, this.#log, () => this.#roleChanges.reconcile(), parts.limitations);
    this.#listener = new ClusterListener({ credentials, clock, log: log.child({ part: 'listener' }) });
    this.#listener.setAuthorizer(workerPeerAuthorizer(this.#stateFile));
    this.#managerLifecycle = new ManagerLifecycle({
      parts,
      state: () => this.state,
      directory,
      dialAddress: this.#addresses.dialAddress,
      vault,
      credentials,
      listener: this.#listener,
      onMembershipChange: () => this.#roleController.trigger(),
      onFeatureLevel: (level) => this.#recordFeatureLevel(level),
      checkRunning: () => this.#checkRunning(),
      log: this.#log,
    });
    this.#managers = new KnownManagers(
      () => this.state,
      () => this.manager?.raft.status(),
      this.#addresses.dialAddress,
    );
    this.#recovery = new CertificateRecovery({
      certificate,
      manager: () => this.manager,
      managers: this.#managers,
      checkRunning: () => this.#checkRunning(),
      clock,
      log: this.#log,
    });
    this.#roleChanges = new RoleChanges({
      dependencies: parts,
      directory,
      stateFile: this.#stateFile,
      keyStore: vault,
      certificate,
      recovery: this.#recovery,
      addresses: this.#addresses,
      managers: this.#managers,
      managerLifecycle: this.#managerLifecycle,
      hasSession: () => this.hasSession,
      checkRunning: () => this.#checkRunning(),
      log: this.#log,
    });
    credentials.onSwap(() => {
      // That manager refused the session for the former certificate, so all lost ones would be tried before it.
      const { announced } = this.#managers;
      if (announced !== undefined) this.#worker?.managerAnnounced(announced.nodeID, announced.address);
    });
  }

  /** Resumes the membership stored in the state directory. Throws when it cannot: keys are `locked`, the port is taken, a file is damaged. */
  static async start(
    parts: DaemonDependencies,
    directory: StateDirectory,
    state: NodeState,
    options: MemberStartOptions = {},
  ): Promise<ClusterMember> {
    const vault = await NodeKeyStore.open(directory.certificates, options.unlockKey);
    await holdKeyReserve(directory.certificates);
    const member = new ClusterMember(parts, directory, state, vault);
    try {
      await member.#start(options);
    } catch (error) {
      await member.stop({ handOver: false });
      throw error;
    }
    return member;
  }

  async #start(options: MemberStartOptions): Promise<void> {
    const { connectEngineBuffered: streamEngine, configuredListenAddress, limitations, log } = this.#dependencies;
    const { identityOf } = this.#listener;
    this.#listener.addService(
      serviceDefinition('Tunnel'),
      engineTunnelHandlers({ connectEngine: streamEngine, identityOf, log: log.child({ part: 'tunnel' }) }),
    );
    this.#listener.addService(serviceDefinition('ManagerDiscovery'), {
      Announce: unaryHandler<ManagerPeer, AnnounceResponseInit>(async ({ Addr }, call) => {
        this.#managerAnnounced(identityOf(call).nodeID, Addr);
        return {};
      }),
    });
    const { findings = { hasOtherNodes: false } } = options;
    const listenError = await this.#addresses.listen(this.#listener, configuredListenAddress, findings.hasOtherNodes);
    limitations?.set('listen-address-lost', listenError?.message);
    this.#log.info('cluster port open', {
      address: this.#addresses.listenAddress,
      advertised: this.state.advertiseAddress,
    });
    await this.#addresses.adopt(options.requestedAddress);
    if (this.state.role === 'manager' && (this.state.raftID > 0 || options.isFirst))
      await this.#managerLifecycle.start(options);
    // Other nodes could not reach this manager, and it would replace their tasks.
    if (listenError && !this.#managerLifecycle.isOnlyNode) {
      findings.hasOtherNodes = true;
      throw listenError;
    }
    if (this.manager !== undefined) await this.#recovery.recover(); // first: without a valid certificate, managers refuse the session
    if (!options.isFirst) this.startWorker();
    this.#roleController.trigger();
  }

  /** The cluster port has checked the caller: its certificate is a manager's of this cluster, and valid now. */
  #managerAnnounced(nodeID: string, address: string): void {
    if (this.hasSession) return;
    this.#managers.announced = { nodeID, address };
    this.#worker?.managerAnnounced(nodeID, address);
    if (!this.#certificate.isValid) this.#roleController.trigger(); // it can be renewed there
  }

  get state(): NodeState {
    return this.#stateFile.state;
  }
  /** The key that decrypts the node's key file when this member is restarted. */
  get unlockKey(): string {
    return this.#keyStore.unlockKey;
  }
  /** While this node is a manager. */
  get manager(): ManagerRuntime | undefined {
    return this.#managerLifecycle.manager;
  }
  /** Whether the node is a manager by its certificate, and that part of it does not run. */
  get lacksManager(): boolean {
    return this.#certificate.role === 'manager' && this.manager === undefined;
  }
  /** Whether the node has joined: its Raft group has had a leader, or a manager has accepted its session. */
  get isActive(): boolean {
    return this.#worker?.isConnected === true || (this.manager?.raft.status().leader ?? 0) !== 0;
  }
  /** Whether a manager serves this node now. */
  get hasSession(): boolean {
    return this.#worker?.hasSession === true;
  }

  localStatus() {
    return this.#worker?.localStatus();
  }
  /** Whether the node has looked for its managers in vain. One that has just started has no session either. */
  get hasLostManagers(): boolean {
    return !this.hasSession && this.#hasSessionFailed && (this.manager?.raft.status().leader ?? 0) === 0;
  }
  /** Whether the token is of this node's own cluster. */
  isOfCluster(token: string): boolean {
    return parseJoinToken(token).rootDigest === rootDigest(this.#certificate.credentials.keyPair.rootPEM);
  }
  /** Forgets where the managers were: they are at these addresses now. */
  async managersMoved(addresses: readonly string[]): Promise<void> {
    this.#managers.announced = undefined;
    await this.#stateFile.update({ managers: addresses.map((Addr) => ({ NodeID: '', Addr })) });
    this.#worker?.managersMoved(addresses);
    this.#roleController.trigger(); // an expired certificate can be renewed there
  }
  /** Whether the node fully has the role in its certificate: a manager counts for the quorum only once it has caught up. */
  get hasJoined(): boolean {
    return this.isActive && (this.#certificate.role === 'worker' || this.#managerLifecycle.isVoter);
  }
  /** The node's tasks, and those whose containers it knows; undefined before a manager has sent them. */
  get taskAdoption() {
    return this.#worker?.taskAdoption;
  }
  /** Whether published ports and networks are those of a manager. */
  get hasAppliedRoutes(): boolean {
    return this.#worker?.hasAppliedRoutes === true;
  }
  /** Why the cluster refuses this node; '' while it does not. */
  get rejection(): string {
    return this.#rejection || this.#managerLifecycle.failure;
  }
  /** Why the node has no valid certificate; '' while it has one. */
  get certificateProblem(): string {
    return this.#recovery.problem;
  }

  /** Why the node's role or certificate could not be changed yet; '' if nothing failed. */
  get roleProblem(): string {
    return this.#roleController.problem;
  }

  /** Starts the worker: at once or, on the first manager, once the cluster exists. */
  startWorker(): void {
    this.#worker ??= this.#dependencies.startWorker({
      state: { ...this.state, listenAddress: this.#addresses.listenAddress },
      local: this.#addresses.local,
      credentials: this.#certificate.credentials,
      clusterPort: this.#listener,
      ports: this.#dependencies.ports,
      callManager: (call) => this.#managers.callAny(call),
      raftSilence_ms: (managerID) => this.manager?.raftSilence_ms(managerID),
      events: {
        onRole: (role) => {
          this.#roleChanges.desiredRole = role;
          if (role !== (this.manager === undefined ? 'worker' : 'manager')) this.#roleController.trigger();
        },
        onTrust: (rootsPEM, issuerKey, validAtIndex) => {
          if (this.#certificate.setDesiredTrust({ rootsPEM, issuerKey, validAtIndex })) this.#roleController.trigger();
        },
        onManagers: (managers, trusted) => {
          this.#managers.announced = undefined;
          void this.#stateFile.saveManagers(managers, trusted);
          if (this.manager === undefined) this.#listener.closeUnauthorized();
          if (this.#managers.haveFormerAddress(true) || this.#managers.seemToLackThisNode())
            this.#roleController.trigger();
        },
        onConnected: () => {
          this.#rejection = '';
        },
        onDisconnected: () => {
          this.#hasSessionFailed = true;
        },
        onRejected: (reason) => {
          if (this.#rejection !== reason) this.#log.error('rejected by the cluster', { reason });
          this.#rejection = reason;
        },
      },
    });
  }

  /** Has the Raft group know this manager under its current address. */
  reportAddress(): Promise<void> {
    return this.#roleChanges.reportAddress();
  }

  /** To be called after every wait, so that nothing is started after `stop`. */
  #checkRunning(): void {
    if (this.#roleController.isStopped) throw new ShoalError('unavailable', 'the node is stopping');
  }

  #recordFeatureLevel(level: number): void {
    if (level <= (this.state.featureLevel ?? 0)) return;
    this.#stateFile.update({ featureLevel: level }).catch((error: unknown) => {
      this.#log.warn('the feature level of the state could not be saved', { level, reason: messageOf(error) });
    });
  }

  /** Unmanaged containers on overlay networks; undefined while the worker does not run. */
  get ownContainers(): UnmanagedContainers | undefined {
    return this.#worker?.unmanagedContainers;
  }

  /** See NodeWorker. Throws `unavailable` while the worker does not run. */
  async verifyNetworks(): Promise<NetworkCheckResult> {
    if (this.#worker === undefined) throw new ShoalError('unavailable', 'the worker is still starting');
    return this.#worker.verifyNetworks();
  }

  /** Has the node's tasks stop before it leaves, as in an update, and saves the files of their containers. Throws only if those would be lost. */
  async drain(): Promise<void> {
    const worker = this.#worker;
    if (worker !== undefined && !this.#isLastManager) await drainNode(this.#leaveContext, worker);
    await worker?.saveAllFiles();
  }

  /** Leaves the Raft group if there are other managers, so that they no longer count this one for the quorum. Best effort; stops role changes. */
  async leaveRaft(): Promise<void> {
    await this.#roleController.stop(roleChangeTimeout_ms);
    if (this.manager !== undefined && !this.#isLastManager) await leaveRaft(this.#leaveContext);
  }

  /** The addresses of the managers that stay if this node leaves. */
  get otherManagers(): string[] {
    return this.#isLastManager ? [] : this.#managers.otherAddresses();
  }

  get #isLastManager(): boolean {
    return this.manager !== undefined && this.manager.raft.status().members.length < 2;
  }

  get #leaveContext(): LeaveContext {
    return {
      managers: this.#managers.otherAddresses(),
      credentials: this.#certificate.credentials.credentials({ role: 'manager' }),
      clock: this.#dependencies.clock,
      log: this.#log,
    };
  }

  /**
   * Stops everything; containers keep running. With `handOver` a leader transfers leadership first. Published ports and networks stay for the next
   * member, unless the node `leaves` the cluster or its machine shuts down. If a part fails to stop, the others are still stopped, and the first error
   * is thrown at the end.
   */
  async stop({ handOver, leaves = false, shutsDown = false }: MemberStopOptions): Promise<void> {
    const converged = this.#roleController.stop(roleChangeTimeout_ms);
    const failures: unknown[] = [];
    for (const end of [
      async () => handOver && this.manager?.transferLeadership(),
      async () => this.#worker?.stop({ isRestart: !leaves && !shutsDown }, shutsDown ? machineShutdown : ''),
      () => this.#managerLifecycle.stop(),
      () => this.#listener.close(),
      () => converged,
      () => this.#stateFile.flush(),
    ]) {
      await end().catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
  }
}
