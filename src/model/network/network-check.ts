/** Time from when the node received a change of routes or names to when it was applied, for the latest changes; all 0 without any. */
export interface LatencySummary {
  count: number;
  median_ms: number;
  max_ms: number;
}

/** A node that this one cannot reach, and whose tasks it avoids. */
export interface UnreachablePeer {
  nodeID: string;
  address: string;
}

/** The result of comparing a node's kernel with the managers' state. */
export interface NetworkCheckResult {
  /** Revision of the state that was compared. */
  revision: number;
  /** One line each. */
  differences: string[];
  delays: LatencySummary;
  /** No differences: the kernel is meant to avoid them. */
  unreachable: UnreachablePeer[];
}
