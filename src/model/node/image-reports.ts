/** Up to this many nodes are asked for an image in one round of calls, so their managers request no reports. */
const nodesWithoutReports_max = 64;

/** Names, digests and IDs in the report of a node's images. A node that has more sends none. */
export const reportedImages_max = 1_000;

export const usesImageReports = (nodes: number): boolean => nodes > nodesWithoutReports_max;
