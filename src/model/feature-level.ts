import type { Cluster, Node } from './types.js';
import { shoalVersion } from './version.js';

// Managers of neighbouring versions work together. What they replicate must therefore be something that all of them understand: that is the cluster's
// feature level. It is part of the replicated state, and rises by itself once every manager supports the next one (the controller `feature-level`).
//
// - A field with the option `since` in the proto files is written from that level on: `encodeTransaction` leaves it out before.
// - Other behaviour that all managers must share, or that needs such a field, asks `isEnabled`.
// - A label has its level in its row of the table of labels.

/** The levels that this build can work at, and the first version with each. */
const versions: ReadonlyMap<number, string> = new Map([
  [2, '0.1.0'],
  [3, '0.2.0'],
  [4, '0.3.0'],
  [5, '0.4.0'],
  [6, '0.5.0'],
  [7, '0.6.0'],
]);
export const oldestLevel = Math.min(...versions.keys());
export const previousLevel = 6;
export const newestLevel = Math.max(...versions.keys());

/** What needs a level beyond fields that may be left out. */
const features = {
  /** The store remembers which numbers and subnets it allocated last. */
  'allocation-records': 3,
  /** Tunnels between nodes can move to another subnet. */
  'tunnel-subnets': 3,
  /** A start-first update stops the old task first where no node has room for both. */
  'stop-first-fallback': 3,
  /** The store remembers on which nodes the data of local volumes lies. */
  'volume-locations': 3,
  /** Tasks name the container whose namespaces they share. */
  'shared-namespaces': 3,
  /** Updates try a few tasks first. */
  canaries: 3,
  /** Tasks stop to make room for those with a higher priority. */
  preemption: 3,
  /** Services run at planned times. */
  schedules: 3,
  /** The store has access tokens. */
  'access-tokens': 3,
  /** Tasks move to nodes that have fewer. */
  rebalancing: 3,
  /** The number of replicas follows the load. */
  autoscaling: 3,
  /** Networks have other drivers than overlay. */
  'per-node-networks': 4,
  /** Services are pinned to the image that its name stood for when they were deployed. */
  'image-pins': 4,
  /** Tasks carry the number of restarts before them, so that the task history need not keep those. */
  'restart-counts': 4,
  /** Tasks mount images. */
  'image-mounts': 4,
  /** Nodes report their volumes. */
  'reported-volumes': 4,
  /** Statuses have reasons beside their sentences. */
  reasons: 4,
  /** Services remember what tells the leader's own changes from a user's updates. */
  'own-changes': 4,
  /** The store has the last deployments of stacks. */
  'stack-history': 4,
  /** The tasks of a node that is down can be adopted when it is back, and the store counts its returns. */
  'node-returns': 4,
  /** A node answers probes in the tunnel before any firewall. */
  'answered-probes': 4,
  /** Volumes move to other nodes. */
  'volume-data': 4,
  /** Labels are HTTP routes, and the store has their certificates. */
  'http-routes': 4,
  /** The store has receivers of notifications. */
  notifications: 4,
  /** The leader updates services to newer images. */
  'image-updates': 4,
  /** The store has the upgrade of all nodes that is under way. */
  'cluster-upgrades': 4,
  /** Backups cover the whole cluster and are verified, and tasks wait for data that can be recovered. */
  'volume-recovery': 5,
  /** The store has the last output of failed tasks. */
  'task-output': 5,
  /** The history of a stack has outcomes and automatic image updates. */
  'deployment-outcomes': 5,
  /** Nodes take part in the checks of `shoal doctor`. */
  doctor: 5,
  /** The store has the tasks of `shoal run`. */
  'one-off-tasks': 5,
  /** Nodes measure and prune their disks, and rotate logs. */
  'disk-usage': 5,
  /** Nodes report the ports on which tasks listen. */
  readiness: 5,
  /** Services remember that their image was pinned without its registry. */
  'image-fallbacks': 5,
  /** Snapshots have the events, changes have a person and a message, and receivers can get deployments. */
  'event-history': 5,
  /** The store has what each node cannot do. */
  'node-limitations': 5,
  /** The store remembers when nodes went silent. */
  'mass-silence': 5,
  /** Routes have more middlewares, upstream URLs and ACME challenges, and Traefik's files are recorded. */
  'http-proxy-options': 5,
  /** The store has the cluster's defaults version, and the progress of a change to it. */
  'defaults-versions': 6,
  /** Managers store the files of projects, and nodes install them. */
  'project-files': 6,
  /** Access tokens can be granted builds. */
  'token-builds': 6,
  /** Stacks can take over Compose projects. */
  'compose-takeover': 6,
  /** Nodes report what they have at the sources of bind mounts. */
  'host-paths': 6,
  /** Backups of the cluster state include images. */
  'image-backups': 6,
  /** Backups read volumes directly, exclude paths, cover global services, and are restored in place; passwords are rotated. */
  'direct-backups': 6,
  /** Nodes report what anonymous volumes contain, and the store has the data that changes have dropped. */
  'data-guard': 6,
  /** The store has the names, ports and subnets that stacks have given up lately. */
  reservations: 6,
  /** Services record their last release, which is probed, watched and rolled back. */
  releases: 6,
  /** Traffic between nodes can pass through WireGuard. */
  'node-encryption': 6,
  /** The store has the git repositories of stacks. */
  'git-sources': 6,
} as const;

/** The level of the cluster's state. A new cluster starts with the newest one. */
export function featureLevelOf(cluster: Pick<Cluster, 'FeatureLevel'> | undefined): number {
  return cluster?.FeatureLevel ?? newestLevel;
}

export function isEnabled(feature: keyof typeof features, cluster: Cluster | undefined): boolean {
  return featureLevelOf(cluster) >= features[feature];
}

/** The level that the feature needs. */
export function levelOf(feature: keyof typeof features): number {
  return features[feature];
}

/** The first version that supports the level, of those that work together with this one. */
export const versionOfLevel = (level: number): string => versions.get(Math.max(level, previousLevel))!;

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
  return Labels?.[versionLabel] ?? (EngineVersion ? 'before 0.2.0' : '');
}

/** The highest level that the node's build supports. */
export function supportedLevelOf({ Description }: ReportedNode): number {
  return Number(Description?.Engine?.Labels?.[levelLabel]) || oldestLevel;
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
