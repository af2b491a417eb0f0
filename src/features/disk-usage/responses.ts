/** A node's part of `GET /shoal/system/df` and `POST /shoal/system/prune`: its report, or why there is none. */
export type NodeResult<Report> = { NodeID: string; Node: string; Error?: string } & Partial<Report>;
