import type { SwarmSpec } from '../../model/api-types.js';
import { valuesOf } from '../../model/generated/unions.js';
import { defaultClusterPort } from '../../model/node/cluster-port.js';
import { heartbeat_ms_default } from '../../model/node/heartbeats.js';
import type { NodeAvailability } from '../../model/types.js';
import { booleanFlag, type FlagValues, integerFlag, textFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { parseDuration } from '../base/output/units.js';
import { externalCaFlag, readExternalCAs } from './external-ca.js';
import { applyClusterLabelFlags, clusterLabelFlags } from './label-sections.js';

export const availabilities = valuesOf.NodeAvailability;
export const availabilityFlag = textFlag('availability', 'Availability of the node ("active", "pause", "drain")', {
  defaultText: '"active"',
  values: availabilities,
});
export const listenFlag = textFlag('listen-addr', 'Listen address (format: "<ip|interface>[:port]")', {
  kind: 'node-addr',
  defaultText: '0.0.0.0:2377',
});
export const advertiseFlag = textFlag('advertise-addr', 'Advertised address (format: "<ip|interface>[:port]")');
export const dataPathFlag = textFlag(
  'data-path-addr',
  'Address or interface to use for data path traffic (format: "<ip|interface>")',
);
export const defaultListenAddress = '0.0.0.0:2377';

export const autolockFlag = booleanFlag('autolock', 'Change manager autolocking setting (true|false)');
export const certExpiryFlag = valueFlag(
  'cert-expiry',
  'duration',
  'Validity period for node certificates (ns|us|ms|s|m|h)',
  parseDuration,
  { defaultText: '2160h0m0s' },
);
const heartbeatFlag = valueFlag(
  'dispatcher-heartbeat',
  'duration',
  'Dispatcher heartbeat period (ns|us|ms|s|m|h)',
  parseDuration,
  { defaultText: `${heartbeat_ms_default / 1000}s` },
);
const maxSnapshotsFlag = integerFlag('max-snapshots', 'Number of additional Raft snapshots to retain', {
  kind: 'uint',
});
const snapshotIntervalFlag = integerFlag('snapshot-interval', 'Number of log entries between Raft snapshots', {
  kind: 'uint',
  defaultText: '10000',
});
const historyFlag = integerFlag('task-history-limit', 'Task history retention limit', {
  min: Number.MIN_SAFE_INTEGER,
  defaultText: '5',
});
/** Flags of both `swarm init` and `swarm update`. */
export const specFlags = [
  autolockFlag,
  certExpiryFlag,
  heartbeatFlag,
  maxSnapshotsFlag,
  snapshotIntervalFlag,
  historyFlag,
  externalCaFlag,
  ...clusterLabelFlags,
];

/**
 * Returns `spec` with the values of the command line. `rootPEM` is the root certificate of external CAs that
 * specify none.
 */
export async function mergeSpec(
  context: CommandContext,
  spec: SwarmSpec,
  values: FlagValues,
  rootPEM: string,
): Promise<SwarmSpec> {
  const merged: SwarmSpec = { ...spec, Labels: applyClusterLabelFlags(spec.Labels, values) };
  const history = values.get(historyFlag);
  const expiry_ns = values.get(certExpiryFlag);
  const externalCAs = await readExternalCAs(context, values, rootPEM);
  const heartbeat_ns = values.get(heartbeatFlag);
  const interval = values.get(snapshotIntervalFlag);
  const snapshots = values.get(maxSnapshotsFlag);
  const autolock = values.get(autolockFlag);
  if (history !== undefined) merged.Orchestration = { ...spec.Orchestration, TaskHistoryRetentionLimit: history };
  if (heartbeat_ns !== undefined) merged.Dispatcher = { ...spec.Dispatcher, HeartbeatPeriod: heartbeat_ns };
  if (expiry_ns !== undefined) merged.CAConfig = { ...merged.CAConfig, NodeCertExpiry: expiry_ns };
  if (externalCAs !== undefined) merged.CAConfig = { ...merged.CAConfig, ExternalCAs: externalCAs };
  if (interval !== undefined) merged.Raft = { ...merged.Raft, SnapshotInterval: interval };
  if (snapshots !== undefined) merged.Raft = { ...merged.Raft, KeepOldSnapshots: snapshots };
  if (autolock !== undefined) merged.EncryptionConfig = { ...spec.EncryptionConfig, AutoLockManagers: autolock };
  return merged;
}

/** The fields that the requests to create and to join a cluster share. */
export function readNodeFlags(values: FlagValues, listenAddress = defaultListenAddress) {
  const availability = values.get(availabilityFlag);
  return {
    ListenAddr: withPort(values.get(listenFlag) ?? listenAddress),
    AdvertiseAddr: values.get(advertiseFlag) ?? '',
    DataPathAddr: values.get(dataPathFlag) ?? '',
    Availability: availability === undefined ? '' : checkAvailability(availability),
  };
}

/** Normalizes an availability. Throws for unknown ones. */
export function checkAvailability(word: string): NodeAvailability {
  const availability = availabilities.find((one) => one === word.toLowerCase());
  if (availability === undefined) {
    throw new Error(`invalid availability ${JSON.stringify(word)}, only active, pause and drain are supported`);
  }
  return availability;
}

/** Appends the default cluster port to an address without one; IPv6 addresses get brackets. */
export function withPort(address: string): string {
  if (/^\[.*\]:\d+$|^[^:[\]]+:\d+$/.test(address)) return address;
  if (/^\[.*\]$/.test(address)) return `${address}:${defaultClusterPort}`;
  return address.includes(':') && !address.includes('[')
    ? `[${address}]:${defaultClusterPort}`
    : `${address}:${defaultClusterPort}`;
}
