import type { Cluster, Node } from './types.js';
import { shoalVersion } from './version.js';

// Managers of this release and the previous one work together. What they replicate must therefore be something that all of them understand: that is the
// cluster's feature level. It is part of the replicated state, and rises by itself once every manager supports the newest one (the controller
// `feature-level`). Older state is brought to one of these levels by src/migrations/.
//
// - A field with the option `since` in the proto files is written from that level on: `encodeTransaction` leaves it out before.
// - A label has its level in its row of the table of labels.
// - Other behaviour that all managers must share asks `featureLevelOf`, and what a worker must know `supportedLevelOf`.

export const previousLevel = 6;
export const newestLevel = 7;

/** The first version that supports the level, of those that work together with this one. */
export const versionOfLevel = (level: number): string => (level < newestLevel ? '0.5.0' : '0.6.0');

/** The level of the cluster's state. A new cluster starts with the newest one. */
export function featureLevelOf(cluster: Pick<Cluster, 'FeatureLevel'> | undefined): number {
  return cluster?.FeatureLevel ?? newestLevel;
}

/**
 * Labels of a node's engine, by which every node reports its build. The Docker API has them, so that managers that do not know these labels keep
 * them, and `docker node ls` can filter by them.
 */
export const versionLabel = 'shoal.version';
export const levelLabel = 'shoal.feature-level';

export function buildLabels(level = newestLevel): Record<string, string> {
  return { [versionLabel]: shoalVersion(), [levelLabel]: String(level) };
}

/** A node, as stored or as the API shows it. */
interface ReportedNode {
  Description?: { Engine?: { EngineVersion?: string; Labels?: Readonly<Record<string, string>> } | null } | null;
}

/** The version of Shoal on the node; '' before its first report. */
export function shoalVersionOf({ Description }: ReportedNode): string {
  const { Labels, EngineVersion } = Description?.Engine ?? {};
  return Labels?.[versionLabel] ?? (EngineVersion ? 'unknown' : '');
}

/** The highest level that the node's build supports; 0 if it has reported none. */
export function supportedLevelOf({ Description }: ReportedNode): number {
  return Number(Description?.Engine?.Labels?.[levelLabel]) || 0;
}

/** The managers whose build does not support the level. */
export function managersBelow(nodes: Iterable<Node>, level: number): Node[] {
  return [...nodes].filter((node) => node.Spec?.Role === 'manager' && supportedLevelOf(node) < level);
}

/** What a manager tells about itself when it connects to another one, or asks to join. */
export interface ManagerBuild {
  /** The level of its state. */
  level: number;
  /** The highest level that it supports. */
  newestLevel: number;
  version: string;
}

/** Why this build, with its state at `level`, cannot work with a manager of the other build; undefined if it can. */
export function incompatibility(theirs: ManagerBuild, level: number): string | undefined {
  if (theirs.newestLevel < Math.max(level, previousLevel))
    return `FeatureLevel: the managers of this cluster need shoal ${versionOfLevel(level)} or newer; the caller has ${theirs.version || 'an older one'}`;
  if (theirs.level > newestLevel)
    return `FeatureLevel: the caller's cluster is at feature level ${theirs.level}; upgrade this manager to shoal ${theirs.version}`;
  return undefined;
}
