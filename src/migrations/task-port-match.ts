// With the defaults of 0.3, the owner's rules in DOCKER-USER match the ports of containers, and a change silently opens what they protect. No manager
// can see those rules. So a node of 0.5.0 keeps that behaviour until it is upgraded, and is then checked itself (check/own-rules.ts).
import { updateIfUnchanged } from '../manager/replicated-store/optimistic-updates.js';
import { newestLevel, shoalVersionOf, supportedLevelOf } from '../model/feature-level.js';
import type { Cluster, Node, TransactionInit } from '../model/types.js';
import type { View } from '../store/view.js';

export const previousNodesMatchTaskPort = (cluster: Cluster | undefined): boolean =>
  cluster?.Defaults?.Kept.some(({ Name, Value }) => Name === 'firewall-match' && Value === 'task-port') ?? false;

export const isPreviousNode = (node: Node): boolean =>
  shoalVersionOf(node) !== '' && supportedLevelOf(node) < newestLevel;

export const hasPreviousNodes = (view: View): boolean => [...view.list('Node')].some(isPreviousNode);

/** At the newest level, drops the kept value once the last such node is upgraded or removed. `Time`: RFC 3339. */
export function forgetTaskPortMatch(view: View, Time: string): TransactionInit[] {
  const cluster = view.cluster();
  if (!cluster?.Defaults || cluster.FeatureLevel < newestLevel || hasPreviousNodes(view)) return [];
  return [
    { Origin: 'migration', Time, Operations: [updateIfUnchanged('Cluster', { ...cluster, Defaults: undefined })] },
  ];
}
