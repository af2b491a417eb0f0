import type { TaskState } from '../types.js';
import type { Problem } from './report.js';

/** What a node knows by itself (`GET /shoal/status/node`). */
export interface LocalStatus {
  HasManager: boolean;
  Problems: readonly Problem[];
  /** The tasks that this node should run. */
  Tasks: readonly LocalTask[];
  /** The nodes that it sends traffic to; empty while it has a manager. */
  Peers: readonly PeerStatus[];
}

export interface LocalTask {
  ID: string;
  Name: string;
  /** A task state, `restarting`, or `unknown` while the engine is down. */
  State: TaskState | '' | 'restarting' | 'unknown';
  /** How often this node has restarted the task without a manager. */
  Restarts: number;
  Details: string;
}

export interface PeerStatus {
  NodeID: string;
  Addr: string;
  /** `unobserved`: the peer cannot see its own tasks. `unknown`: the peer has not reported which tasks are serving. */
  State: 'reporting' | 'unreachable' | 'unobserved' | 'unknown';
}
