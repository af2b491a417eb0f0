import type { Logger } from 'winston';
import { ShoalError } from '../../model/errors.js';
import { newestLevel } from '../../model/feature-level.js';
import type { NodeRole } from '../../model/types.js';
import { shoalVersion } from '../../model/version.js';
import { callOnce } from '../../security/grpc-calls.js';
import { requestRenewal } from '../../security/join/renewal.js';
import type { DaemonDependencies } from '../dependencies.js';
import type { NodeKeyStore } from '../state/node-key-store.js';
import type { NodeStateFile } from '../state/node-state-file.js';
import type { NodeState, StateDirectory } from '../state/state-directory.js';
import type { CertificateRecovery } from './certificate-recovery.js';
import type { KnownManagers } from './known-managers.js';
import type { ManagerLifecycle } from './manager-lifecycle.js';
import type { MemberAddresses } from './member-addresses.js';
import type { NodeCertificate } from './node-certificate.js';

const joinRaftTimeout_ms = 20_000;
const checkInterval_ms = 5_000; // timers stop while a machine sleeps, and do not notice when the clock is set

export interface RoleChangesParts {
  dependencies: DaemonDependencies;
  directory: StateDirectory;
  stateFile: NodeStateFile;
  keyStore: NodeKeyStore;
  certificate: NodeCertificate;
  recovery: CertificateRecovery;
  addresses: MemberAddresses;
  managers: KnownManagers;
  managerLifecycle: ManagerLifecycle;
  hasSession: () => boolean;
  /** Throws when the node is stopping. To be called after every wait, so that nothing is started after `stop`. */
  checkRunning: () => void;
  log: Logger;
}

/** Renews a member's certificate, and makes it a manager or a worker: each attempt of its `RoleController`. */
export class RoleChanges {
  /** As a manager has last reported it. */
  desiredRole: NodeRole | undefined;
  /** Until the last step has succeeded: the role in memory changes even if it cannot be saved. */
  #isDemoting = false;

  constructor(private readonly parts: RoleChangesParts) {}

  get #state(): NodeState {
    return this.parts.stateFile.state;
  }

  /** Brings the certificate and the running parts in line with the node's role; resolves with the time until the next renewal. */
  async reconcile(): Promise<number> {
    const { certificate, managerLifecycle: side, addresses, recovery, dependencies, checkRunning } = this.parts;
    if (await addresses.haveChanged(side.isOnlyNode, dependencies.clock.monotonic())) dependencies.onAddressChange?.();
    if (!(await recovery.recover())) return recovery.retryIn_ms;
    const isOther = (this.desiredRole ?? certificate.role) !== certificate.role;
    await certificate.adoptTrust();
    checkRunning();
    if (certificate.isDue || side.wasRemoved || isOther) await this.#renew();
    await this.#checkRaft();
    this.#isDemoting ||=
      this.#state.role === 'manager' && (certificate.role === 'worker' || (await this.#wasRemoved()));
    if (this.#isDemoting) await this.#becomeWorker();
    if (certificate.role === 'manager' && side.manager === undefined) {
      if (this.#state.role === 'manager' && this.#state.raftID > 0) await side.start({});
      else await this.#becomeManager();
      await this.#checkRaft();
    }
    await this.reportAddress();
    if (this.#isCertificateUnrecorded) await this.#renew();
    await certificate.save();
    return Math.min(certificate.dueIn_ms, checkInterval_ms);
  }

  #renew(): Promise<void> {
    const { certificate, managers, checkRunning } = this.parts;
    return certificate.renew(
      (request) => managers.callAny((address) => requestRenewal(certificate.credentials, address, request)),
      checkRunning,
    );
  }

  /** After a manager has issued its own certificate, status and metrics show the expired one until a regular renewal, which needs a leader. */
  get #isCertificateUnrecorded(): boolean {
    const { managerLifecycle, certificate, dependencies } = this.parts;
    const { manager } = managerLifecycle;
    const recorded_ms = Date.parse(manager?.view.get('Node', this.#state.nodeID)?.CertificateExpiry ?? '');
    return recorded_ms <= dependencies.clock.now() && certificate.isValid && manager?.raft.status().leader !== 0;
  }

  /** Has the Raft group know this manager under its current address. */
  async reportAddress(): Promise<void> {
    if (this.parts.managers.haveFormerAddress(this.parts.hasSession())) await this.#requestMembership();
  }

  /** A manager that was away when the group removed it is not told so, and it keeps its role if it has been promoted again since. */
  async #wasRemoved(): Promise<boolean> {
    const { managerLifecycle, managers, hasSession, checkRunning } = this.parts;
    if (managerLifecycle.wasRemoved) return true;
    if (!hasSession() || !managers.seemToLackThisNode()) return false;
    const { RaftID } = await this.#requestMembership(); // the leader decides: the report may be outdated
    checkRunning();
    return RaftID !== this.#state.raftID;
  }

  /** Throws when Raft has stopped; the manager is restarted after a delay. */
  async #checkRaft(): Promise<void> {
    const { failure, manager } = this.parts.managerLifecycle;
    if (failure === '' || manager === undefined) return;
    await this.parts.managerLifecycle.stop();
    throw new ShoalError('internal', failure);
  }

  /** Asks to be a member of the Raft group, at the current address. */
  #requestMembership() {
    const { advertiseAddress: Addr, previousRaftID: PreviousRaftID, raftID: CurrentRaftID } = this.#state;
    const build = { NewestLevel: newestLevel, Version: shoalVersion() };
    const request = { Addr, PreviousRaftID, CurrentRaftID, ...build };
    const credentials = this.parts.certificate.credentials.credentials({ role: 'manager' });
    return this.parts.managers.callAny((address) =>
      callOnce('Membership', 'JoinRaft', address, request, { credentials, timeout_ms: joinRaftTimeout_ms }),
    );
  }

  async #becomeManager(): Promise<void> {
    const answer = await this.#requestMembership();
    this.parts.checkRunning();
    if (answer.RaftID !== this.#state.raftID) {
      await this.parts.directory.clearRaft();
      await this.parts.dependencies.prepareRaft(this.parts.directory.raft, await this.parts.keyStore.sealer());
    }
    await this.parts.stateFile.update({ role: 'manager', raftID: answer.RaftID });
    await this.parts.managerLifecycle.start({});
    this.parts.log.info('promoted to manager', { raft: answer.RaftID });
  }

  async #becomeWorker(): Promise<void> {
    await this.parts.managerLifecycle.stop();
    const previousRaftID = this.#state.raftID || this.#state.previousRaftID;
    await this.parts.stateFile.update({ role: 'worker', raftID: 0, previousRaftID, featureLevel: undefined });
    await this.parts.directory.clearRaft();
    await this.parts.managerLifecycle.resign();
    await this.parts.keyStore.resetForWorker();
    this.#isDemoting = false;
    this.parts.log.info('demoted to worker');
  }
}
