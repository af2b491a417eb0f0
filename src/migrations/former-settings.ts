import type { Cluster, KeptSetting } from '../model/types.js';

// Up to 0.5.0, a cluster kept the defaults of the release that had created it, and could keep single values for a service.

/** The defaults versions, the oldest first. Clusters of 0.2 count as 0.3. */
const versions = ['0.1', '0.3', '0.4', '0.5'];

interface FormerSetting {
  /** The first defaults version with today's value. */
  since: string;
  before: string;
  today: string;
  /** The cluster label that overrode it. */
  label?: string;
}

const row = (since: string, before: string, today: string, label?: string): FormerSetting => ({
  since,
  before,
  today,
  ...(label && { label: `shoal.${label}` }),
});

/** The settings that had a label, or that a step asks for. */
export const formerSettings = {
  'connection-hold': row('0.4', '0s', '2m', 'lb.default-hold'),
  'on-listen-timeout': row('0.4', 'continue', 'fail', 'listen.on-timeout'),
  'rollback-target': row('0.4', 'previous', 'working', 'rollback.target'),
  rebalance: row('0.3', 'off', 'on', 'rebalance'),
  'bind-mount-placement': row('0.5', 'any-node', 'pinned'),
  'anonymous-volume-reuse': row('0.5', 'with-backups', 'by-contents'),
  'volume-on-loss': row('0.4', 'start-empty', 'wait', 'volume.on-loss'),
  'volume-anonymous': row('0.4', 'discard', 'keep', 'volume.anonymous'),
  'volume-missing-external': row('0.4', 'wait', 'fail', 'volume.missing-external'),
  'volume-backup-keep-within': row('0.4', '0s', '48h', 'volume.backup.keep-within'),
  'volume-backup-timeout': row('0.4', '0s', '12h', 'volume.backup.default-timeout'),
  'backup-check': row('0.4', 'off', '0 5 * * 0', 'backup.check'),
  'task-ports': row('0.4', 'open', 'closed', 'task-ports'),
  'firewall-match': row('0.4', 'task-port', 'published-port', 'firewall.match'),
  'tunnel-sources': row('0.5', 'any', 'nodes'),
  'node-encryption': row('0.5', 'off', 'auto', 'node-encryption'),
  'outbound-proxy': row('0.4', 'off', 'environment', 'outbound-proxy'),
  'http-proxy-subnet': row('0.4', 'off', '10.253.83.0/24', 'http.proxy-subnet'),
  'http-internal-dns': row('0.4', 'off', 'on', 'http.internal-dns'),
  'http-allow-lists': row('0.5', 'literal', 'strict'),
  'http-default-port': row('0.4', 'fixed', 'exposed', 'http.default-port'),
  'http-breaking-changes': row('0.4', 'allow', 'refuse', 'http.breaking-changes'),
  'http-orders-per-token': row('0.4', '0', '20', 'http.orders-per-token'),
  'log-rotation': row('0.4', 'off', 'on', 'log-rotation'),
  'log-archive': row('0.5', 'off', 'on'),
  'image-expiry': row('0.4', 'builds', 'all', 'image-expiry'),
  'local-restarts': row('0.4', 'off', 'on', 'local-restarts'),
  'mass-silence-period': row('0.4', '0s', '10m', 'mass-silence.period'),
  'adaptive-heartbeat': row('0.4', 'off', 'on', 'adaptive-heartbeat'),
  'image-lookup': row('0.4', 'all-nodes', 'indexed', 'image-lookup'),
};

export type FormerSettingName = keyof typeof formerSettings;

/** The settings whose flag and label are gone. */
export const removedSettings: readonly FormerSettingName[] = [
  'on-listen-timeout',
  'rollback-target',
  'volume-anonymous',
  'volume-missing-external',
  'task-ports',
  'firewall-match',
  'outbound-proxy',
  'http-default-port',
  'http-breaking-changes',
  'adaptive-heartbeat',
  'image-lookup',
];

/** The only value that a migration keeps: see task-port-match.ts. Managers of 0.5.0 obey it as one of their own. */
export const keptForPreviousNodes: KeptSetting = {
  Name: 'firewall-match',
  Value: 'task-port',
  Service: '',
  Reason: 'It changes on each node when that node is upgraded.',
};

/** Releases before 0.5.0 stored no version, but each left a mark on the clusters that it created. */
export function versionOf({ Defaults, InitialFeatureLevel, RebalancesByDefault }: Cluster): string {
  if (Defaults) return Defaults.Version;
  if (InitialFeatureLevel) return '0.4';
  return RebalancesByDefault ? '0.3' : '0.1';
}

/** The value that the owner gave the setting with its flag. */
export function chosenValueOf(name: FormerSettingName, cluster: Cluster): string | undefined {
  const { label } = formerSettings[name];
  return (label && cluster.Spec?.Labels[label]) || undefined;
}

/** The value that was in effect in a cluster that has not been migrated, or for one of its services. */
export function formerValueOf(name: FormerSettingName, cluster: Cluster, serviceName = ''): string {
  const { since, before, today } = formerSettings[name];
  const keptFor = (Service: string) =>
    cluster.Defaults?.Kept.find(
      (one) => one.Name === name && one.Service === Service && one.Reason !== keptForPreviousNodes.Reason,
    )?.Value;
  const byVersion = versions.indexOf(versionOf(cluster)) < versions.indexOf(since) ? before : today;
  return (serviceName && keptFor(serviceName)) || (chosenValueOf(name, cluster) ?? keptFor('') ?? byVersion);
}
