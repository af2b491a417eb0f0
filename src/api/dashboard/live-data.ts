import type { ClusterEvent } from '../../model/events/cluster-event.js';
import type { ClusterSummary, Problem, ServiceHealth } from '../../model/status/report.js';
import type { CanaryState, NodeAvailability, NodeRole, NodeState, TaskState, UserChange } from '../../model/types.js';

// What the dashboard shows of the cluster, and the stream in which a page gets it: one JSON object a line, first everything, then what changes.
// Fields that would be empty are left out of rows.

export interface NodeRow {
  id: string;
  name: string;
  role: NodeRole;
  /** active | pause | drain */
  availability: NodeAvailability;
  /** unknown | down | ready | disconnected */
  state: NodeState;
  /** Why it gets no new tasks, such as `low on disk`. */
  diskTrouble?: string;
  /** Why it is in that state. */
  message?: string;
  address?: string;
  cpus: number;
  memory_bytes: number;
  /** The version of Docker Engine. `version` is that of Shoal. */
  engine?: string;
  version?: string;
  platform?: string;
  labels?: Record<string, string>;
  /** For constraints on `engine.labels`. */
  engineLabels?: Record<string, string>;
}

export interface PortRow {
  protocol: string;
  target: number;
  published: number;
  isHostMode: boolean;
  /** The host addresses that it is limited to. */
  addresses?: readonly string[];
}

export interface ServiceRow {
  id: string;
  /** The `Version.Index` to send with an update. */
  version: number;
  name: string;
  stack?: string;
  image: string;
  mode: 'replicated' | 'global' | 'replicated-job' | 'global-job';
  /** Desired tasks; for a job, total completions. Not set for a global service. */
  replicas?: number;
  health: ServiceHealth;
  ports?: readonly PortRow[];
  /** Its latest release does so although the spec does not ask for it. */
  startsFirst?: boolean;
  rollsBack?: boolean;
  /** Ids. */
  networks?: readonly string[];
  secrets?: readonly string[];
  configs?: readonly string[];
  /** Present while the update is waiting for canaries. */
  canaries?: { state: CanaryState; tasks: readonly string[] } | undefined;
  updatedAt: string;
  /** The last change by a user, if one is recorded. */
  lastChange?: UserChange;
}

export interface TaskRow {
  id: string;
  /** Id; '' for a container of `docker run` on an overlay network. */
  service: string;
  /** For a task of `shoal run`: the service's name. The task is not a replica, so `service` is ''. */
  oneOffOf?: string | undefined;
  /** 0 in a service with one task on each node. */
  slot?: number;
  /** Id; not set while no node has the task. */
  node?: string;
  state: TaskState;
  desired: string;
  /** RFC 3339: when the state last changed. */
  since: string;
  image?: string;
  error?: string;
  exitCode?: number;
  /** It leaves its node, or has left it, for one with fewer tasks. */
  isMoved?: true | undefined;
  /** The service with a higher priority that it made room for. */
  preemptedBy?: string | undefined;
}

export interface NetworkRow {
  id: string;
  name: string;
  stack?: string;
  subnets: readonly string[];
  isEncrypted?: boolean;
  isAttachable?: boolean;
  isInternal?: boolean;
}

/** A secret or a config, without its value. */
export interface StoredFileRow {
  id: string;
  name: string;
  stack?: string;
  createdAt: string;
}

export interface LiveRows {
  nodes: NodeRow;
  services: ServiceRow;
  tasks: TaskRow;
  networks: NetworkRow;
  secrets: StoredFileRow;
  configs: StoredFileRow;
  problems: Problem;
}
export type LiveTable = keyof LiveRows;

/** What concerns the cluster as a whole, as the manager sees it that sends the stream. */
export interface ClusterStatus {
  id: string;
  /** This manager's Shoal version. */
  version: string;
  /** Node id of this manager. */
  manager: string;
  managers: readonly { id: string; isLeader: boolean; isReachable: boolean }[];
  /** RFC 3339 */
  rootCertificateEnd?: string;
  /** This manager's scheduled backups, if it makes any; `time` is '' before the first. */
  backup?: { time: string };
}

/** One line of the stream. */
export type LiveUpdate = {
  /** Set in the first line. Discard all earlier state. */
  isStart?: true;
  /** Everything was sent: from now on lines are changes. */
  isComplete?: true;
  cluster?: ClusterStatus;
  summary?: ClusterSummary;
  /** New ones, oldest first. */
  events?: readonly ClusterEvent[];
} & {
  /** Changed rows by id; null for a removed one. */
  [table in LiveTable]?: Readonly<Record<string, LiveRows[table] | null>>;
};

/** An empty line at least this often shows that the manager is there. */
export const heartbeat_ms = 5_000;

export interface LoadRow {
  /** Average number of busy CPUs. */
  cpus: number;
  /** Memory in use, excluding reclaimable page cache. */
  memory_bytes: number;
}

/** One line of the stream of loads: by the ids of nodes and tasks. What is missing is not known. */
export interface LoadUpdate {
  nodes: Readonly<Record<string, LoadRow>>;
  tasks: Readonly<Record<string, LoadRow>>;
}
