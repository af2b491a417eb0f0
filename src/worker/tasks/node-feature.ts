import type { DiskReserve } from '../../model/node/disks.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import type { FromNodeInit, Task, TaskStatus, ToNode } from '../../model/types.js';
import type { Dialer, ServiceHost } from '../../security/identity.js';
import type { Container, ContainerSummary, MountConfig } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { EngineAccess } from '../engine/engine-requests.js';
import type { ClusterImages } from '../images/node-images.js';
import type { StoredLogs } from '../logs/stored-logs.js';

/** A feature's line in src/features/node.ts, called when the worker starts. Undefined: it has nothing to do on this node. */
export type StartNodeFeature = (node: NodeContext) => NodeFeature | undefined;

export interface NodeContext extends Runtime {
  nodeID: string;
  engine: Engine;
  images?: ClusterImages | undefined;
  /** What `maskOutput` must hide of the output of a command in the task's container. */
  secretsOf(task: Task): string[];
  /** To the `DispatcherFeature`s of the node's manager. Dropped while there is no session. */
  send(message: FromNodeInit): void;
  /** Undefined on a simulated node. */
  host?: NodeHost | undefined;
}

/** The real machine of a node. */
export interface NodeHost extends Runtime {
  /** Removed when the node leaves, so features add a suffix for paths of their own. Undefined: there is no tmpfs. */
  tmpfsDirectory: string | undefined;
  /** For requests that `Engine` lacks. Undefined with a simulated engine. */
  engineAccess?: EngineAccess | undefined;
  /** The bytes of a backup of the cluster's state. Undefined while the node is no manager. */
  backUpState?(passphrase: string): Promise<AsyncIterable<Uint8Array>> | undefined;
  /** Whether tasks could pull the image of a NodeImage. Only a manager has their credentials. */
  isInRegistry?(reference: string): Promise<boolean>;
  diskReserve: DiskReserve;
  /** Undefined with a simulated engine. */
  logs?: StoredLogs | undefined;
  /** Takes the RPC services of features. */
  clusterPort: ServiceHost;
  dialer: Dialer;
  /** Calls managers until one responds. */
  callManager?<T>(call: (address: string) => Promise<T>): Promise<T>;
}

/** What a feature does on a node, around its tasks. */
export interface NodeFeature {
  /** The task is assigned to this node. */
  add?(task: Task): void;
  remove?(taskID: string): void;
  /** The task's container was inspected: lists of the engine show from now on whether it has started. */
  recordInspected?(taskID: string): void;
  /** Whether the task's container may start now. If not, `onWait` is told why (undefined: no longer), and it resolves once it is worth asking again. */
  admits?(task: Task, signal: AbortSignal, onWait: (why: Explanation | undefined) => void): Promise<boolean>;
  /** The same for the creation of the container. */
  admitsCreation?: NodeFeature['admits'];
  /** For a task with `VerifiesPulls`: see `VerifyPull`. At most one feature has it. */
  verifyPull?(task: Task, image: string, auth: string, signal: AbortSignal): Promise<string | undefined>;
  /** Further mounts of the container that is about to be created. Throws to reject the task. */
  mountsOf?(task: Task): MountConfig[];
  /** The container is about to pass from its ended task to the next one. Never rejects. */
  beforeReuse?(container: Pick<ContainerSummary, 'id' | 'labels'>): Promise<void>;
  /** Sees the container before each step. Returns why the task cannot go on, if so. */
  review?(task: Task, container: Container): Explanation | undefined;
  /** The task has got its container. May be called again. */
  recordCreation?(task: Task): void;
  /** The task's container is about to be started. */
  recordStart?(task: Task): void;
  /** For the report of an end; `task` has the status before it. `mayRun`: for Task.DataCheckAt. Never rejects. At most one feature has it. */
  isDataUnchanged?(task: Task, mayRun?: boolean): Promise<boolean>;
  /** The task is to end, whether or not the engine can be told. May be called again. `isRemoved`: with its service or slot, so it gets no successor. */
  recordEnding?(taskID: string, isRemoved: boolean): void;
  /** The removal of a task's container waits for it, and so does the report that a removed task has stopped. Never rejects. */
  beforeRemoval?(): Promise<void> | undefined;
  /** The last chance to read a container before its removal, also one whose task this node does not know. Never rejects. */
  salvage?(container: Pick<ContainerSummary, 'id' | 'labels'>): Promise<void>;
  /** The node is giving up the container: see `ContainerDisposal`. May be called again. If it rejects, the container is not removed. */
  saveFiles?(containerID: string, task: Task | undefined): Promise<void> | undefined;
  recordStatus?(taskID: string, status: TaskStatus): void;
  /** The engine's disk is nearly full. Frees what it may, and resolves with the largest consumers of the rest. */
  relieveDisk?(): Promise<string>;
  /** Every message of the node's manager. */
  receive?(message: ToNode): void;
  /** The daemon is about to stop, and another one is expected. The session is still open. */
  prepareRestart?(): Promise<void>;
  /** Ends its timers and work. Calls to the engine are aborted next. */
  stop?(): void;
  /** Cleans up on the host, once the rest of the worker has stopped. */
  close?(): Promise<void>;
}
