/** How many replicas a service had within a span of time, after which its next entry begins. */
export interface ReplicaCount {
  /** Milliseconds since 1970. */
  at: number;
  /** The fewest that ran. */
  low: number;
  /** How many ran at the end. */
  running: number;
  /** How many it was to have; not set for one task on each node. */
  desired?: number;
}
