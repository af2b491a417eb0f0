import type { Problem } from './report.js';

/** What a node knows by itself (`GET /shoal/status/node`). */
export interface LocalStatus {
  HasManager: boolean;
  Problems: readonly Problem[];
  /** Those that it is to run. */
  Tasks: readonly LocalTask[];
  /** The nodes that it sends traffic to; empty while it has a manager. */
  Peers: readonly PeerStatus[];
}

export interface LocalTask {
  ID: string;
  Name: string;
  /** A task state, `restarting`, or `unknown` while the engine is down. */
  State: string;
  /** By this node, without a manager. */
  Restarts: number;
  Details: string;
}

export interface PeerStatus {
  NodeID: string;
  Addr: string;
  /** `unobserved`: it cannot see its own tasks. `unknown`: it has not said which of them serve. */
  State: 'reporting' | 'unreachable' | 'unobserved' | 'unknown';
}
