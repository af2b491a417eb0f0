import type { Logger } from 'winston';
import { membersOf } from '../../manager/membership/rejoin.js';
import { ManagerRuntime } from '../../manager/runtime/manager-runtime.js';
import { UploadStore } from '../../manager/uploads/upload-store.js';
import { serviceClient } from '../../model/encoding/rpc.js';
import { featureLevelOf } from '../../model/feature-level.js';
import type { RaftStatus } from '../../raft/node.js';
import type { ClusterListener } from '../../security/access/cluster-listener.js';
import type { Credentials } from '../../security/credentials.js';
import type { DaemonDependencies } from '../dependencies.js';
import type { NodeKeyStore } from '../state/node-key-store.js';
import type { NodeState, StateDirectory } from '../state/state-directory.js';

export interface ManagerLifecycleOptions {
  parts: DaemonDependencies;
  /** The node's current state. */
  state: () => NodeState;
  directory: StateDirectory;
  /** See ManagerOptions. */
  dialAddress: (address: string) => string;
  credentials: Credentials;
  vault: NodeKeyStore;
  listener: ClusterListener;
  /** The node's role may have changed, so it has to be checked. */
  onMembershipChange: () => void;
  /** The manager's state has risen to this feature level. */
  onFeatureLevel: (level: number) => void;
  /** Throws when the node is stopping. To be called after every wait, so that nothing is started after `stop`. */
  checkRunning: () => void;
  log: Logger;
}

export interface ManagerStartOptions {
  /** It creates the cluster, as the first member of its Raft group. */
  isFirst?: boolean;
  forceNewCluster?: boolean;
}

// Streams between managers are one-way. Without pings, one over a path that drops packets only in this direction would stay open until TCP gives up,
// minutes after the path works again, and until then drains would not wait for that manager's nodes.
const peerStreamOptions = { 'grpc.keepalive_time_ms': 20_000, 'grpc.keepalive_timeout_ms': 5_000 };

/** Starts and stops this node's manager, and records why it cannot run. */
export class ManagerLifecycle {
  #manager: ManagerRuntime | undefined;
  #failure = '';
  #wasRemoved = false;

  constructor(private readonly place: ManagerLifecycleOptions) {}

  get manager(): ManagerRuntime | undefined {
    return this.#manager;
  }
  /** Why Raft has stopped; '' while it runs. */
  get failure(): string {
    return this.#failure;
  }
  /** The group has removed this member. Whatever the node's role is now, it must not continue as that member. */
  get wasRemoved(): boolean {
    return this.#wasRemoved;
  }
  get isOnlyNode(): boolean {
    return this.#manager !== undefined && membersOf(this.#manager.view).length === 1;
  }
  /** Whether the manager has caught up and counts for the quorum. */
  get isVoter(): boolean {
    const status = this.#manager?.raft.status();
    return status?.members.some(({ id, learner }) => id === status.id && !learner) ?? false;
  }

  async start({ isFirst = false, forceNewCluster = false }: ManagerStartOptions): Promise<void> {
    const { parts, state, directory, credentials, vault, listener, checkRunning } = this.place;
    const { nodeID, raftID, advertiseAddress } = state();
    const self = { id: raftID, nodeID, address: advertiseAddress };
    const { clock, random, log, metrics, connectEngineBuffered: streamEngine } = parts;
    const sealer = await vault.sealer();
    await directory.sync();
    this.#failure = ''; // reset before the start, which may set it again
    const manager = await ManagerRuntime.start({
      nodeID,
      openRaft: (stateMachine) =>
        parts.openRaft({
          self,
          directory: directory.raft,
          sealer,
          isFirst,
          forceNewCluster,
          stateMachine,
          listener,
          dialer: credentials,
          onFatal: (error) => this.#handleFatalError(error),
        }),
      listener,
      dialer: credentials,
      dialAddress: this.place.dialAddress,
      outside: parts.outside,
      checkMigration: parts.checkMigration,
      uploadStore: await UploadStore.open(directory.uploads, sealer, parts.machine?.diskReserve),
      limitations: parts.limitations,
      clientCertificate: () => credentials.keyPair,
      connectPeer: ({ nodeID: peer, address }) =>
        serviceClient(
          'ManagerPeers',
          address,
          credentials.credentials({ role: 'manager', nodeID: peer }),
          peerStreamOptions,
        ),
      connectStateCopy: ({ nodeID: peer, address }) =>
        serviceClient('StateCopy', address, credentials.credentials({ role: 'manager', nodeID: peer })),
      onUnlockKey: (key, asOf) => this.#updateUnlockKey(key, asOf),
      connectEngine: streamEngine,
      isForcedNewCluster: forceNewCluster,
      clock,
      random,
      log,
      metrics,
    });
    try {
      await vault.dropUnusedKeys().catch(this.#logUnsavedKeys);
      checkRunning();
    } catch (error) {
      await manager.stop();
      throw error;
    }
    this.#manager = manager;
    parts.onManagerChange?.();
    const recordLevel = () => {
      const cluster = manager.view.cluster(); // undefined until a new manager has the state
      if (cluster !== undefined) this.place.onFeatureLevel(featureLevelOf(cluster));
    };
    recordLevel();
    manager.watch(({ changes }) => {
      if (changes.some(({ kind }) => kind === 'Cluster')) recordLevel();
    });
    // While it catches up, a member sees the group as it was before it joined. It was removed only if it had been in the group.
    let wasMember = false;
    const follow = ({ members }: Pick<RaftStatus, 'members'>) => {
      const isMember = members.some(({ id }) => id === raftID);
      wasMember ||= isMember;
      if (isMember || !wasMember || this.#wasRemoved) return;
      this.#wasRemoved = true; // the node's next certificate has its new role
      this.place.onMembershipChange();
    };
    follow(manager.raft.status());
    manager.raft.onStatus(follow);
  }

  #updateUnlockKey(unlockKey: string, asOf: number): void {
    const { vault, log } = this.place;
    vault.setUnlockKey(unlockKey, asOf).then((changed) => {
      if (changed)
        log.info(
          unlockKey === ''
            ? 'manager keys are no longer encrypted with an unlock key'
            : 'manager keys are encrypted with a new unlock key',
        );
    }, this.#logUnsavedKeys);
  }

  readonly #logUnsavedKeys = (error: unknown) =>
    void this.place.log.error('could not save the keys of this manager', { error });

  /** The node continues as a worker, and tries to restart its manager. */
  #handleFatalError(error: Error): void {
    this.place.log.error('fatal: Raft failed on this manager', { error });
    this.#failure = `Raft failed on this manager: ${error.message}`;
    if (this.#manager !== undefined) this.place.onMembershipChange(); // else it is being started, and must not be a second time meanwhile
  }

  async stop(): Promise<void> {
    const manager = this.#manager;
    this.#manager = undefined;
    this.place.parts.onManagerChange?.();
    await manager?.stop();
  }

  /** Stops for good: the node is no longer a member. */
  async resign(): Promise<void> {
    await this.stop();
    this.#wasRemoved = false;
  }
}
