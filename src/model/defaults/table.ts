import { type DefaultsVersion, defaultsVersions, isAtLeast, newestDefaults } from './versions.js';

// What each defaults version does. A new behaviour is a row here, and a call of `settingOf` where it applies. `swarm settings`,
// `swarm update --defaults` and docs/reference/defaults.md follow from the rows. The values of a released version never change.

export interface SettingRow {
  /** Each value applies from its version up to the next one that is listed. */
  values: { '0.1': string } & { [Version in DefaultsVersion]?: string };
  /** What the newest value does: a sentence without the full stop. */
  effect: string;
  /** The cluster label that overrides it. */
  label?: string;
  /** If the label belongs to another setting: what each of its values means for this one. */
  labelValues?: Readonly<Record<string, string>>;
}

/** `--volume-on-loss` was released with these effects, so it still overrides them. */
const withVolumeOnLoss = {
  values: { '0.1': 'off', '0.4': 'on' },
  label: 'shoal.volume.on-loss',
  labelValues: { wait: 'on', 'start-empty': 'off' },
} as const;

const rows = {
  // Deployments
  'connection-hold': {
    values: { '0.1': '0s', '0.4': '2m' },
    effect: "Clients wait while a service's last task is replaced, instead of being refused",
    label: 'shoal.lb.default-hold',
  },
  'on-listen-timeout': {
    values: { '0.1': 'continue', '0.4': 'fail' },
    effect: 'An update fails if a new task does not listen on its ports in time',
    label: 'shoal.listen.on-timeout',
  },
  'unused-ports': {
    values: { '0.1': 'expected', '0.5': 'optional' },
    effect:
      "An update by Docker's clients may drop a port that is neither published nor routed, and has never had a client",
  },
  'check-requests': {
    values: { '0.1': 'localhost', '0.5': 'as-visitor' },
    effect: 'Nodes test a routed service with the hostname and headers of its visitors, also for --health-http',
  },
  'rollback-target': {
    values: { '0.1': 'previous', '0.4': 'working' },
    effect: 'Rollbacks skip versions that failed',
    label: 'shoal.rollback.target',
  },
  'canary-traffic': {
    values: { '0.1': 'optional', '0.4': 'required' },
    effect: 'Canaries wait if all requests go to the other tasks, unless the service sets --canary-min-requests',
  },
  releases: {
    values: { '0.1': 'unverified', '0.5': 'verified' },
    effect:
      'A release of "shoal stack deploy" starts beside the old one where that is safe, is tested with requests, and is rolled back if it fails. A deployment that a later one supersedes exits with 1',
  },
  'drain-timeout': {
    values: { '0.1': 'stop-grace-period', '0.5': 'separate' },
    effect:
      'Requests to a stopping task get 5 minutes while another task serves, and WebSockets and event streams do not delay its replacement',
  },
  'restart-image': {
    values: { '0.1': 'newest', '0.5': 'pinned' },
    effect: '"shoal service restart" and the dashboard\'s restart keep the image, even if its tag has moved',
  },
  'project-paths': {
    values: { '0.1': 'client', '0.5': 'stack' },
    effect:
      'A relative bind mount is the same data from every client, and "shoal stack deploy" uploads the files that nodes lack',
  },
  'takeover-standalone': {
    values: { '0.1': 'warn', '0.5': 'refuse' },
    effect:
      '"shoal swarm takeover" stops if it would cut a standalone container off from its services, or cannot check a node',
  },
  rebalance: {
    values: { '0.1': 'off', '0.3': 'on' },
    effect: 'Tasks without local data move to nodes that join or return',
    label: 'shoal.rebalance',
  },

  // Volumes
  'bind-mount-placement': {
    values: { '0.1': 'any-node', '0.5': 'pinned' },
    effect: 'A task runs only on a node that has the files and data of its bind mounts',
  },
  'overlap-guard': {
    values: { '0.1': 'volumes', '0.5': 'all-data' },
    effect:
      'A task also waits for a predecessor that has the data of its bind mounts open, or that runs under another project or service name',
  },
  'volume-on-loss': {
    values: { '0.1': 'start-empty', '0.4': 'wait' },
    effect: 'Tasks wait for lost data that a copy, a backup or another node may have, instead of starting empty',
    label: 'shoal.volume.on-loss',
  },
  'volume-prune-protection': {
    ...withVolumeOnLoss,
    effect: 'The volumes of tasks are protected from pruning and from "docker volume rm"',
  },
  'volume-anonymous': {
    values: { '0.1': 'discard', '0.4': 'keep' },
    effect:
      'A service with backups or copies keeps its anonymous volumes when a task is replaced, and therefore runs only on the node that has them',
    label: 'shoal.volume.anonymous',
  },
  'anonymous-volume-reuse': {
    values: { '0.1': 'with-backups', '0.5': 'by-contents' },
    effect:
      "Tasks keep the data in their anonymous volumes even without backups, and stay on its node; a new image's files replace those of the old image",
  },
  'data-loss': {
    values: { '0.1': 'warn', '0.5': 'refuse' },
    effect: 'A command that would lose data, or end its backups, stops unless you add --accept-data-loss',
  },
  'volume-missing-external': {
    values: { '0.1': 'wait', '0.4': 'fail' },
    effect: 'A deployment fails if an external volume does not exist',
    label: 'shoal.volume.missing-external',
  },

  // Backups
  'volume-backup-keep-within': {
    values: { '0.1': '0s', '0.4': '48h' },
    effect: 'Recent snapshots are kept regardless of the retention policy',
    label: 'shoal.volume.backup.keep-within',
  },
  'volume-backup-timeout': {
    values: { '0.1': '0s', '0.4': '12h' },
    effect: 'A backup that hangs is stopped, and does not block other backups on its node',
    label: 'shoal.volume.backup.default-timeout',
  },
  'backup-retries': {
    values: { '0.1': 'with-timeout', '0.5': 'always' },
    effect: 'A failed scheduled backup is retried even if it has no timeout',
  },
  'backup-images': {
    values: { '0.1': 'off', '0.5': 'on' },
    effect: 'Cluster backups include the images that were built or loaded on nodes',
  },
  'backup-global-services': {
    values: { '0.1': 'off', '0.5': 'on' },
    effect: 'Cluster backups include the named volumes of global services, on each node',
  },
  'backup-check': {
    values: { '0.1': 'off', '0.4': '0 5 * * 0' },
    effect: 'Backup repositories are checked for damage every Sunday',
    label: 'shoal.backup.check',
  },
  'backup-coverage-warnings': {
    ...withVolumeOnLoss,
    effect: '"shoal status" reports services that have lost their backup settings, and mounts that a dump leaves out',
  },
  'backup-follows-move': {
    ...withVolumeOnLoss,
    effect: 'After a volume has moved, its backup creates a missing directory repository instead of failing',
  },
  'image-update-dump-check': {
    ...withVolumeOnLoss,
    effect: 'A database dump that looks wrong blocks an automatic image update',
  },

  // Networking
  'task-ports': {
    values: { '0.1': 'open', '0.4': 'closed' },
    effect: 'New tasks are reachable only at their published ports, not also at a port from 32768 up',
    label: 'shoal.task-ports',
  },
  'firewall-match': {
    values: { '0.1': 'task-port', '0.4': 'published-port' },
    effect: 'Firewall rules in DOCKER-USER match the published port, and traffic between nodes skips that chain',
    label: 'shoal.firewall.match',
  },
  'tunnel-sources': {
    values: { '0.1': 'any', '0.5': 'nodes' },
    effect: 'The VXLAN tunnel accepts packets only from the addresses of other nodes, and none from containers',
  },
  'node-encryption': {
    values: { '0.1': 'off', '0.5': 'auto' },
    effect:
      'If a node has a public address, WireGuard encrypts all traffic between nodes, and new nodes need wireguard-tools',
    label: 'shoal.node-encryption',
  },
  'outbound-proxy': {
    values: { '0.1': 'off', '0.4': 'environment' },
    effect: "ACME, notifications and backups use the daemon's HTTP_PROXY and HTTPS_PROXY",
    label: 'shoal.outbound-proxy',
  },

  // HTTP proxy
  'http-proxy-subnet': {
    // Far from where address pools begin, and not in 10.255.0.0/16, which old Swarm clusters and WSL use.
    values: { '0.1': 'off', '0.4': '10.253.83.0/24' },
    effect: 'HTTP requests reach tasks from a private subnet that applications can trust',
    label: 'shoal.http.proxy-subnet',
  },
  'http-internal-dns': {
    values: { '0.1': 'off', '0.4': 'on' },
    effect: 'Containers reach the hostnames of HTTP routes without leaving the cluster',
    label: 'shoal.http.internal-dns',
  },
  'http-allow-lists': {
    values: { '0.1': 'literal', '0.5': 'strict' },
    effect:
      'An IP allow list admits containers only if it names their overlay subnet or their node, not by a wider subnet',
  },
  'http-default-port': {
    values: { '0.1': 'fixed', '0.4': 'exposed' },
    effect: 'An HTTP route without a port label uses the port that the image exposes',
    label: 'shoal.http.default-port',
  },
  'http-breaking-changes': {
    values: { '0.1': 'allow', '0.4': 'refuse' },
    effect: 'A change that would take a working HTTP route down is refused',
    label: 'shoal.http.breaking-changes',
  },
  'http-orders-per-token': {
    values: { '0.1': '0', '0.4': '20' },
    effect: 'An access token without the admin role can order only a limited number of new certificates per week',
    label: 'shoal.http.orders-per-token',
  },

  // Nodes
  'log-rotation': {
    values: { '0.1': 'off', '0.4': 'on' },
    effect: 'The logs of new tasks are rotated',
    label: 'shoal.log-rotation',
  },
  'log-archive': {
    values: { '0.1': 'off', '0.5': 'on' },
    effect:
      'Nodes keep the logs of ended tasks, and an HTTP access log with client addresses, for 7 days in at most 512 MiB',
  },
  'image-expiry': {
    values: { '0.1': 'builds', '0.4': 'all' },
    effect: 'Nodes remove unused images that the cluster pulled, and its build cache',
    label: 'shoal.image-expiry',
  },
  'local-restarts': {
    values: { '0.1': 'off', '0.4': 'on' },
    effect: 'A node restarts its crashed tasks while no manager is reachable',
    label: 'shoal.local-restarts',
  },
  'mass-silence-period': {
    values: { '0.1': '0s', '0.4': '10m' },
    effect:
      'If most nodes become unreachable together, their tasks are replaced gradually, and stay if the nodes return',
    label: 'shoal.mass-silence.period',
  },
  'adaptive-heartbeat': {
    values: { '0.1': 'off', '0.4': 'on' },
    effect: 'Above 64 nodes, an overloaded manager lengthens the heartbeat period',
    label: 'shoal.adaptive-heartbeat',
  },
  'image-lookup': {
    values: { '0.1': 'all-nodes', '0.4': 'indexed' },
    effect: 'Above 64 nodes, a deployment queries only the nodes that have reported its image',
    label: 'shoal.image-lookup',
  },

  // Cluster settings
  'unprepared-settings': {
    values: { '0.1': 'warn', '0.5': 'refuse' },
    effect: 'A flag of "shoal swarm update" that needs preparation takes effect only together with --confirm',
  },

  // Notifications
  'notification-logs': {
    values: { '0.1': 'off', '0.4': 'on' },
    effect:
      'New receivers get the last log lines of a failed task; existing ones need "shoal notify update --logs RECEIVER"',
  },
} as const satisfies Record<string, SettingRow>;

export type SettingName = keyof typeof rows;
type ValuesOf<Row> = Row extends { values: infer Values } ? Values[keyof Values] : never;
export type SettingValue<Name extends SettingName> = ValuesOf<(typeof rows)[Name]>;
/** Those without a label of their own, whose only values are the table's. */
export type FlaglessSetting = {
  [Name in SettingName]: (typeof rows)[Name] extends { label: string; labelValues?: never } ? never : Name;
}[SettingName];

export const settingTable: Readonly<Record<SettingName, SettingRow>> = rows;
export const settingNames = Object.keys(rows) as readonly SettingName[];

export function defaultOf(name: SettingName, version: DefaultsVersion = newestDefaults): string {
  const { values } = settingTable[name];
  return values[defaultsVersions.findLast((one) => one in values && isAtLeast(version, one)) ?? '0.1']!;
}

/** For the row of the label that overrides a setting. */
export const overriding = (setting: SettingName) => ({ setting, flag: setting, default: defaultOf(setting) });
