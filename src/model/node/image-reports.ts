import { overriding } from '../defaults/table.js';
import { clusterSetting } from '../labels/cluster-setting.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import type { Cluster } from '../types.js';

/** Up to this many nodes are asked for an image in one round of calls, so their managers request no reports. */
const nodesWithoutReports_max = 64;

/** Names, digests and IDs in the report of a node's images. A node that has more sends none. */
export const reportedImages_max = 1_000;

export const imageLookupLabel = labelRow('shoal.image-lookup', oneOf('indexed', 'all-nodes'), {
  on: 'cluster',
  ...overriding('image-lookup'),
  help: 'Nodes that a deployment queries for an image in clusters of more than 64 nodes: only nodes that have reported the image ("indexed"), or "all-nodes"',
  guide: '../reference/images.md#image-resolution',
  level: 5,
});

export const usesImageReports = (nodes: number, cluster: Cluster | undefined): boolean =>
  nodes > nodesWithoutReports_max && clusterSetting(imageLookupLabel, cluster) === 'indexed';
