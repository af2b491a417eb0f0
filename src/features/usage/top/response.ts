export const topPath = '/shoal/usage';

export type TopFigure =
  'CPUs' | 'MemoryBytes' | 'DiskBytes' | 'Restarts' | 'RequestsPerSecond' | 'ErrorsPerSecond' | 'LatencySeconds';

/** A service, node or task. A figure is null if it is unknown, and left out where it does not apply. */
export interface TopRow extends Partial<Record<TopFigure, number | null>> {
  ID: string;
  Name: string;
  /** The node, if the row is a task. */
  Node?: string;
  /** The state, if the row is a task or node. */
  State?: string;
  /** Running tasks, if the row is a service or node. */
  Tasks?: number;
  /** A node's total resources, or a task's limits. */
  Capacity?: Partial<Record<TopFigure, number | null>>;
  /** The figures that lack a node, a task or part of the traffic. */
  Partial: TopFigure[];
}

/** The response of `GET /shoal/usage`, or one line of its stream. */
export interface TopResponse {
  Rows: TopRow[];
  Warnings: string[];
}
