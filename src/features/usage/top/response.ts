export const topPath = '/shoal/usage';

export type TopFigure =
  | 'CPUs'
  | 'MemoryBytes'
  | 'DiskBytes'
  | 'Restarts'
  | 'RequestsPerSecond'
  | 'ErrorsPerSecond'
  | 'LatencySeconds';

/** A service, node or task. A figure is null if it is unknown, and left out where it does not apply. */
export interface TopRow extends Partial<Record<TopFigure, number | null>> {
  ID: string;
  Name: string;
  /** Of a task. */
  Node?: string;
  /** Of a task or node. */
  State?: string;
  /** Running ones, of a service or node. */
  Tasks?: number;
  /** What a node has, or a task is limited to. */
  Capacity?: Partial<Record<TopFigure, number | null>>;
  /** The figures that lack a node, a task or part of the traffic. */
  Partial: TopFigure[];
}

/** The response of `GET /shoal/usage`, or one line of its stream. */
export interface TopResponse {
  Rows: TopRow[];
  Warnings: string[];
}
