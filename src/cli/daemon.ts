import { type DaemonOptions, defaultGroup, defaultDaemonOptions as defaults } from '../daemon/options.js';
import type { BackupSettings } from '../daemon/scheduled-backups.js';
import { parseDiskReserve } from '../model/node/disks.js';
import { parseGenericResources } from '../model/node/generic-resources.js';
import { allowPrivilegedLabel } from '../model/service/container-options/node-requirements.js';
import type { CommandSpec } from './base/command-line/command.js';
import {
  booleanFlag,
  choiceFlag,
  type FlagValues,
  integerFlag,
  listFlag,
  textFlag,
  valueFlag,
} from './base/command-line/flag.js';
import { CliError } from './base/errors.js';
import { parseLabel } from './base/output/labels.js';
import { parseDuration } from './base/output/units.js';
import { requireLinux } from './base/require-linux.js';

const quoted = (value: string) => JSON.stringify(value);

const levels: readonly DaemonOptions['logLevel'][] = ['error', 'warn', 'info', 'debug'];

export const daemonStateDirFlag = textFlag('state-dir', 'Directory for persistent state', {
  defaultText: quoted(defaults.stateDirectory),
  values: 'directory',
});
const hostFlag = listFlag(
  'host',
  'Socket to serve the API on: unix://PATH, or tcp://HOST:PORT with --tlsverify',
  (word) => word,
  { short: 'H', defaultText: quoted(defaults.apiHosts.join(',')) },
);
const groupFlag = textFlag('group', 'Group for the unix socket', {
  short: 'G',
  defaultText: quoted(defaultGroup),
});
const tlsFlag = booleanFlag(
  'tls',
  'Use TLS on TCP; implied by --tlsverify. --tls=false accepts unauthenticated clients',
);
const tlsVerifyFlag = booleanFlag('tlsverify', 'Use TLS on TCP and verify the clients');
const caCertFlag = textFlag('tlscacert', 'Trust certs signed only by this CA', { values: 'file' });
const certFlag = textFlag('tlscert', 'Path to TLS certificate file', { values: 'file' });
const keyFlag = textFlag('tlskey', 'Path to TLS key file', { values: 'file' });
const engineFlag = textFlag('engine-socket', 'Docker Engine socket of this node', {
  defaultText: quoted(defaults.engineSocket),
  values: 'file',
});
const listenFlag = textFlag(
  'listen-addr',
  'Default listen address for "swarm init" and "swarm join" (format: "<ip>:<port>"). Change it to replace a listen address that the node has lost',
  {
    defaultText: defaults.listenAddress,
  },
);
const advertiseFlag = textFlag(
  'advertise-addr',
  'Default advertised address or interface for "swarm init" and "swarm join"',
);
const publishFlag = textFlag('publish-addr', 'Address to bind published ports to (default all addresses)');
const planes: readonly DaemonOptions['dataPlane'][] = ['auto', 'kernel', 'user-space'];
const planeFlag = choiceFlag(
  'data-plane',
  `Load balancer for published ports (${planes.map(quoted).join(', ')}); "auto" prefers the kernel`,
  planes,
  defaults.dataPlane,
);
const hostnameFlag = textFlag('hostname', "Hostname of the node in the cluster (default the machine's hostname)");
const labelFlag = listFlag(
  'label',
  'Set engine labels, for constraints such as "engine.labels.disk==ssd"',
  parseLabel,
  {
    short: 'l',
  },
);
const privilegedFlag = booleanFlag(
  'allow-privileged',
  'Allow privileged containers, host devices and host namespaces, which can give a container control of this node',
);
const genericFlag = listFlag(
  'node-generic-resource',
  'Advertise a user-defined resource ("ssd=3", "gpu=uuid1")',
  (word) => word,
);
/** Parses a duration of at least `least` to milliseconds. */
const atLeast = (least: string) => (word: string) => {
  const duration_ns = parseDuration(word);
  if (duration_ns < parseDuration(least)) throw new Error(`at least ${least}`);
  return duration_ns / 1e6;
};
const imageRetentionFlag = valueFlag(
  'image-retention',
  'duration',
  'How long to keep unused images that the cluster pulled, built or copied to this node',
  atLeast('1s'),
  { defaultText: '1h' },
);
const diskReserveFlag = valueFlag(
  'min-free-disk',
  'size',
  'Minimum free disk space ("2g", "10%"; 0 for no limit). With less, the node refuses new tasks, images from other nodes, volume data and upgrade packages',
  parseDiskReserve,
  { defaultText: '512m, or 5% if that is less' },
);
const eventStoreFlag = textFlag(
  'event-store',
  'Redis server in which all managers store cluster events (redis://HOST:PORT)',
  {
    aliases: ['history'],
  },
);
const backupDirFlag = textFlag('backup-dir', 'Directory for periodic backups of the cluster state (managers only)', {
  values: 'directory',
});
const backupPassphraseFlag = textFlag('backup-passphrase-file', 'File with the passphrase that encrypts the backups', {
  kind: 'file',
  values: 'file',
});
const backupIntervalFlag = valueFlag('backup-interval', 'duration', 'Time between backups', atLeast('1m'), {
  defaultText: '24h',
});
const backupKeepFlag = integerFlag('backup-keep', 'Number of backups to keep', { min: 1, defaultText: '7' });
const backupCommandFlag = textFlag(
  'backup-command',
  'Program to run on each new backup file, for example to copy it off-site',
  { values: 'file' },
);

function backupSettings(values: FlagValues): BackupSettings | undefined {
  const directory = values.get(backupDirFlag);
  const passphraseFile = values.get(backupPassphraseFlag);
  if (directory === undefined) {
    const others = [backupPassphraseFlag, backupIntervalFlag, backupKeepFlag, backupCommandFlag];
    const given = others.find((flag) => values.has(flag));
    if (given !== undefined) throw new CliError(`--${given.name} needs --backup-dir`);
    return undefined;
  }
  if (!directory || !passphraseFile) throw new CliError('--backup-dir needs a directory and --backup-passphrase-file');
  return {
    directory,
    passphraseFile,
    interval_ms: values.get(backupIntervalFlag) ?? 24 * 3_600_000,
    keep: values.get(backupKeepFlag) ?? 7,
    command: values.get(backupCommandFlag) ?? '',
  };
}

const acmeDNSCommandFlag = textFlag(
  'acme-dns-command',
  'Program that sets TXT records for DNS-01 challenges; its arguments are "present" or "cleanup", the record name and the value',
  { values: 'file' },
);

const levelFlag = choiceFlag(
  'log-level',
  `Set the logging level (${levels.map(quoted).join(', ')})`,
  levels,
  defaults.logLevel,
);

const metricsFlag = textFlag(
  'metrics-addr',
  'Set default address and port to serve the metrics api on (format: "<ip>:<port>"; default none)',
);

const dashboardFlag = textFlag(
  'dashboard-addr',
  'Address on which a manager serves the dashboard and the API over TLS; clients need an access token (format: "<ip>:<port>"; default none)',
);

export const daemonFlags = [
  daemonStateDirFlag,
  hostFlag,
  groupFlag,
  tlsFlag,
  tlsVerifyFlag,
  caCertFlag,
  certFlag,
  keyFlag,
  engineFlag,
  listenFlag,
  advertiseFlag,
  publishFlag,
  planeFlag,
  hostnameFlag,
  labelFlag,
  privilegedFlag,
  genericFlag,
  eventStoreFlag,
  imageRetentionFlag,
  diskReserveFlag,
  backupDirFlag,
  backupPassphraseFlag,
  backupIntervalFlag,
  backupKeepFlag,
  backupCommandFlag,
  acmeDNSCommandFlag,
  levelFlag,
  metricsFlag,
  dashboardFlag,
];

export function daemonOptionsFrom(values: FlagValues): DaemonOptions {
  return {
    stateDirectory: values.get(daemonStateDirFlag) ?? defaults.stateDirectory,
    apiHosts: values.get(hostFlag) ?? defaults.apiHosts,
    group: values.get(groupFlag),
    tls: values.get(tlsFlag),
    tlsVerify: values.get(tlsVerifyFlag) ?? defaults.tlsVerify,
    tlsCACert: values.get(caCertFlag) ?? defaults.tlsCACert,
    tlsCert: values.get(certFlag) ?? defaults.tlsCert,
    tlsKey: values.get(keyFlag) ?? defaults.tlsKey,
    engineSocket: values.get(engineFlag) ?? defaults.engineSocket,
    listenAddress: values.get(listenFlag) ?? defaults.listenAddress,
    advertiseAddress: values.get(advertiseFlag) ?? defaults.advertiseAddress,
    publishAddress: values.get(publishFlag) ?? defaults.publishAddress,
    dataPlane: values.get(planeFlag) ?? defaults.dataPlane,
    hostname: values.get(hostnameFlag) ?? defaults.hostname,
    labels: {
      ...Object.fromEntries(values.get(labelFlag) ?? []),
      ...(values.get(privilegedFlag) && { [allowPrivilegedLabel.name]: 'true' }),
    },
    genericResources: parseGenericResources(values.get(genericFlag) ?? []),
    imageRetention_ms: values.get(imageRetentionFlag) ?? defaults.imageRetention_ms,
    diskReserve: values.get(diskReserveFlag) ?? defaults.diskReserve,
    eventStoreURL: values.get(eventStoreFlag) ?? defaults.eventStoreURL,
    backups: backupSettings(values),
    acmeDNSCommand: values.get(acmeDNSCommandFlag) ?? defaults.acmeDNSCommand,
    logLevel: values.get(levelFlag) ?? defaults.logLevel,
    metricsAddress: values.get(metricsFlag) ?? defaults.metricsAddress,
    dashboardAddress: values.get(dashboardFlag) ?? defaults.dashboardAddress,
  };
}

/** `shoal daemon` runs until it receives a signal. */
export const daemon: CommandSpec = {
  usage: '[OPTIONS]',
  flags: daemonFlags,
  async run(_context, values) {
    requireLinux('daemon');
    const options = daemonOptionsFrom(values);
    // Loaded lazily, so that other commands start quickly.
    const { runDaemon } = await import('../daemon/main.js');
    await runDaemon(options);
  },
};
