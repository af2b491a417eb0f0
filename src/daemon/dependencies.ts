import type { Duplex } from 'node:stream';
import type { Backend } from '../api/backend.js';
import type { OutsideAccess } from '../manager/controllers/controller.js';
import type { LeveledStateMachine, ManagerOptions, OpenedRaft } from '../manager/runtime/manager-runtime.js';
import type { Runtime } from '../model/runtime.js';
import type { RecordCipher } from '../raft/log/record-cipher.js';
import type { Member } from '../raft/node.js';
import type { Dialer, ServiceHost } from '../security/identity.js';
import type { LocalWorker, WorkerMembership } from './membership/local-worker.js';
import type { PortKeeper } from './membership/port-keeper.js';

/** What a member of a Raft group needs: its identity, its directory and its connections. */
export interface RaftMemberOptions {
  self: Member;
  directory: string;
  /** Encrypts what is kept there. */
  sealer: RecordCipher;
  isFirst: boolean;
  forceNewCluster: boolean;
  stateMachine: LeveledStateMachine;
  listener: ServiceHost;
  dialer: Dialer;
  /** Raft has stopped after a fatal error, such as a failed disk. */
  onFatal: (error: Error) => void;
}

/** The parts that a cluster member uses; tests replace them. */
export interface DaemonDependencies extends Runtime {
  /** A fresh byte stream to the node's own Docker Engine API. */
  connectEngine: () => Promise<Duplex>;
  /** The same, read in large pieces: for streaming responses. */
  connectEngineBuffered: () => Promise<Duplex>;
  /** Prepares `directory` for a new member. Afterwards `openRaft` refuses it if it is empty, since a lost log must be noticed. */
  prepareRaft: (directory: string, sealer: RecordCipher) => Promise<void>;
  openRaft: (place: RaftMemberOptions) => Promise<OpenedRaft>;
  startWorker: (place: WorkerMembership) => LocalWorker;
  /** Removes what the node's tasks left on this machine, once its worker has stopped. Never rejects. */
  removeNodeResources: (nodeID: string) => Promise<void>;
  /** Why this machine cannot encrypt its traffic to other nodes; '' if it can. Never rejects. */
  probeWireGuard?: () => Promise<string>;
  /** Without it the leader asks nobody outside the cluster. */
  outside?: OutsideAccess;
  beforeJoin?: () => Promise<void>;
  checkMigration?: ManagerOptions['checkMigration'];
  machine?: Backend['machine'];
  /** The same for every member of the daemon. */
  ports?: PortKeeper;
  /** The member has become a manager, or has stopped being one. */
  onManagerChange?: () => void;
  /** The daemon's --advertise-addr: where a member looks for its address once the former one is gone. */
  configuredAddress?: string;
  /** The daemon's --listen-addr, likewise. */
  configuredListenAddress?: string;
  /** The machine has lost the member's advertised address and has another one: the member is to be stopped and started again. */
  onAddressChange?: () => void;
}
