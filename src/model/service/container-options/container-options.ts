import { type LabelDescription, type LabelRow, labelRow, reachingNode } from '../../labels/label-row.js';
import {
  integerFrom,
  matching,
  microseconds,
  oneOf,
  parseMACAddress,
  parsePairs,
  parseSize,
  parseSwapLimit,
  parseTruth,
  type ValueParser,
} from '../../labels/label-values.js';
import { splitPair } from '../../text.js';
import { parseDeviceRequests } from './device-requests.js';
import { parseDeviceRates, parseDeviceRules, parseDevices, parseDeviceWeights } from './devices.js';
import type { EngineHostOptions, EngineOptions } from './engine-options.js';
import { parseHooks } from './hooks.js';
import { httpCheckConflict, httpCheckKey, parseHttpCheck } from './http-check.js';
import { quotaConflict, singleTaskConflict, swapLimitConflict, swappinessConflict } from './option-conflicts.js';
import { parsePullPolicy } from './pull-policy.js';
import { isRestriction, opensSystemPaths, parseSecurityOptions } from './security-options.js';
import { parseRelabelledMounts, relabellingConflict } from './selinux-mounts.js';
import { parseVolumesFrom, sharedOr, sharingConflict } from './shared-namespaces.js';
import { parseTmpfs, tmpfsConflict } from './tmpfs.js';

// Options of containers that Docker's service specification has no field for. Each travels as a label of its service, `shoal.` and the key of a
// compose file with hyphens: `shm_size` is `shoal.shm-size`. These rows of the table of labels also have what the conversion of compose files
// (compose-labels.ts), placement, the worker and docs/reference/container-options.md know of them.
//
// Values are texts. Lists have commas between their entries, or are a JSON array where an entry has a comma itself; entries of maps are `name=value`.

export interface ContainerOption extends LabelRow {
  /** Its key in a service of a compose file. */
  readonly composeKey: string;
  /** The field of the engine's request that it becomes; '' if the node's agent does it. */
  readonly engineField: string;
  /** The oldest engine that knows it, by its major version; others would ignore it. */
  readonly engineMajor?: number;
  readonly toEngine: (text: string) => EngineOptions;
  /** Whether a valid value could take over the node, so that only admins set it, and only nodes that allow privileged containers run it. */
  readonly isPrivileged: (text: string) => boolean;
}

/** A flag has the name that `docker run` uses. */
interface Description<T> extends LabelDescription<T>, Pick<ContainerOption, 'engineMajor'> {
  isPrivileged?: (value: T) => boolean;
}

export const optionLabel = (composeKey: string) => `shoal.${composeKey.replaceAll('_', '-')}`;

function option<T>(
  composeKey: string,
  engineField: string,
  read: ValueParser<T>,
  toEngine: (value: T) => EngineOptions,
  { isPrivileged, ...described }: Description<NoInfer<T>>,
): ContainerOption {
  const name = optionLabel(composeKey);
  const row = labelRow(name, read, {
    kind: described.keyOf ? 'list' : 'string',
    refusalOfName: (other) => (other.replaceAll('_', '-') === name ? `is not known; expected ${name}` : undefined),
    ...(isPrivileged && reachingNode(isPrivileged)),
    ...described,
  });
  return {
    ...row,
    composeKey,
    engineField,
    toEngine: (text) => toEngine(read(text)),
    isPrivileged: (text) => isPrivileged?.(read(text)) ?? false,
  };
}

/** An option that is one field of HostConfig. */
function hostOption<Field extends keyof EngineHostOptions>(
  composeKey: string,
  field: Field,
  read: (text: string) => NonNullable<EngineHostOptions[Field]>,
  description: Description<NonNullable<EngineHostOptions[Field]>>,
): ContainerOption {
  const toEngine = (value: EngineHostOptions[Field]) => ({ HostConfig: { [field]: value } });
  return option(composeKey, `HostConfig.${field}`, read, toEngine, description);
}

/** An option that the agent applies itself. */
const agentOption = <T>(composeKey: string, read: (text: string) => T, description: Description<T>) =>
  option(composeKey, '', read, () => ({}), description);

const isHost = (mode: string) => mode === 'host';
const always = () => true;
/** What identifies an entry of a list: the device of `/dev/sda:10mb`, the name of `size=10g`. */
const pathOf = (entry: string) => entry.split(':', 1)[0]!;
const nameOf = (entry: string) => splitPair(entry)[0];
const day_us = 24 * 3600 * 1e6;
const cpuList = matching(/^\d+(?:-\d+)?(?:,\d+(?:-\d+)?)*$/, 'numbers and ranges, such as 0-3,6');
const name = matching(/^[\w/][\w.+:/-]*$/, 'a name');
/** Runtimes let these change more of a container than its other options can. */
const isRuntimeAnnotation = (key: string) => /^(?:org\.systemd\.property|run\.oci)\./.test(key);

function ownNetwork(): never {
  throw new Error('expected service:NAME; for host, none and others use the networks of the service');
}

export const containerOptions: readonly ContainerOption[] = [
  hostOption('privileged', 'Privileged', parseTruth, {
    flag: 'privileged',
    kind: '',
    help: 'Give extended privileges to the containers',
    isPrivileged: (value) => value,
  }),
  option('devices', 'HostConfig.Devices', parseDevices, (devices) => devices, {
    flag: 'device',
    help: 'Add a host device to the containers',
    keyOf: (entry) => (entry.startsWith('/') ? pathOf(entry) : entry), // a CDI device is nvidia.com/gpu=0
    isPrivileged: ({ HostConfig }) => HostConfig?.Devices !== undefined,
  }),
  hostOption('device_cgroup_rules', 'DeviceCgroupRules', parseDeviceRules, {
    flag: 'device-cgroup-rule',
    help: 'Add a rule to the cgroup allowed devices list, such as "c 189:* rmw"',
    keyOf: (rule) => rule,
    isPrivileged: always,
  }),
  hostOption('gpus', 'DeviceRequests', parseDeviceRequests, {
    flag: 'gpus',
    kind: 'gpu-request',
    help: "GPUs to add to each container ('all', a number, or driver=nvidia,count=1)",
  }),
  hostOption('runtime', 'Runtime', name, { flag: 'runtime', help: 'Container runtime to use' }),
  hostOption('shm_size', 'ShmSize', parseSize, { flag: 'shm-size', kind: 'bytes', help: 'Size of /dev/shm' }),
  hostOption('tmpfs', 'Tmpfs', parseTmpfs, {
    flag: 'tmpfs',
    help: 'Mount a tmpfs with options of mount(8) (/run:exec,uid=1000)',
    keyOf: pathOf,
    conflict: tmpfsConflict,
  }),
  hostOption('network_mode', 'NetworkMode', sharedOr(ownNetwork), {
    flag: 'network-mode',
    help: 'Share the network namespace of a task of another service, and run on the same node ("service:NAME")',
    conflict: sharingConflict,
  }),
  hostOption('pid', 'PidMode', sharedOr(oneOf('host')), {
    flag: 'pid',
    help: 'PID namespace to use ("host", "service:NAME")',
    isPrivileged: isHost,
    conflict: sharingConflict,
  }),
  hostOption('ipc', 'IpcMode', sharedOr(oneOf('none', 'private', 'shareable', 'host')), {
    flag: 'ipc',
    help: 'IPC mode to use ("none", "private", "shareable", "host", "service:NAME")',
    isPrivileged: isHost,
    conflict: sharingConflict,
  }),
  hostOption('volumes_from', 'VolumesFrom', parseVolumesFrom, {
    flag: 'volumes-from',
    help: 'Mount all volumes of a task of another service, and run on the same node ("service:NAME[:ro]")',
    conflict: sharingConflict,
  }),
  hostOption('uts', 'UTSMode', oneOf('host'), {
    flag: 'uts',
    help: 'UTS namespace to use ("host")',
    isPrivileged: isHost,
  }),
  hostOption('userns_mode', 'UsernsMode', oneOf('host'), {
    flag: 'userns',
    help: 'User namespace to use ("host")',
    isPrivileged: isHost,
  }),
  hostOption('cgroup', 'CgroupnsMode', oneOf('private', 'host'), {
    flag: 'cgroupns',
    help: 'Cgroup namespace to use ("private", "host")',
    isPrivileged: isHost,
  }),
  hostOption('cgroup_parent', 'CgroupParent', name, {
    flag: 'cgroup-parent',
    help: 'Parent cgroup of the containers',
  }),
  hostOption('cpu_shares', 'CpuShares', integerFrom(2, 262_144), {
    flag: 'cpu-shares',
    kind: 'int',
    help: 'CPU shares (relative weight)',
  }),
  hostOption('cpuset', 'CpusetCpus', cpuList, {
    flag: 'cpuset-cpus',
    help: 'CPUs in which to allow execution (0-3, 0,1)',
  }),
  hostOption('cpuset_mems', 'CpusetMems', cpuList, {
    flag: 'cpuset-mems',
    help: 'Memory nodes in which to allow execution (0-3, 0,1)',
  }),
  hostOption('cpu_period', 'CpuPeriod', microseconds(1000, 1_000_000), {
    flag: 'cpu-period',
    kind: 'int',
    help: 'Period of the CPU quota in microseconds',
    conflict: quotaConflict,
  }),
  hostOption('cpu_quota', 'CpuQuota', microseconds(1000, day_us), {
    flag: 'cpu-quota',
    kind: 'int',
    help: 'CPU time in each period in microseconds',
    conflict: quotaConflict,
  }),
  hostOption('cpu_rt_period', 'CpuRealtimePeriod', microseconds(1000, day_us), {
    flag: 'cpu-rt-period',
    kind: 'int',
    help: 'Period of real-time scheduling in microseconds',
  }),
  hostOption('cpu_rt_runtime', 'CpuRealtimeRuntime', microseconds(0, day_us), {
    flag: 'cpu-rt-runtime',
    kind: 'int',
    help: 'Real-time CPU time in each period in microseconds',
  }),
  hostOption('memswap_limit', 'MemorySwap', parseSwapLimit, {
    flag: 'memory-swap',
    kind: 'bytes',
    help: 'Limit of memory plus swap: -1 for unlimited swap',
    conflict: swapLimitConflict,
  }),
  hostOption('mem_swappiness', 'MemorySwappiness', integerFrom(0, 100), {
    flag: 'memory-swappiness',
    kind: 'int',
    help: 'Tune memory swappiness (0 to 100)',
    conflict: swappinessConflict,
  }),
  hostOption('oom_kill_disable', 'OomKillDisable', parseTruth, {
    flag: 'oom-kill-disable',
    kind: '',
    help: 'Disable the OOM killer',
  }),
  hostOption('blkio_config.weight', 'BlkioWeight', integerFrom(10, 1000), {
    flag: 'blkio-weight',
    kind: 'uint16',
    help: 'Block IO (relative weight), from 10 to 1000',
  }),
  hostOption('blkio_config.weight_device', 'BlkioWeightDevice', parseDeviceWeights, {
    flag: 'blkio-weight-device',
    help: 'Block IO weight for a device (/dev/sda:200)',
    keyOf: pathOf,
  }),
  hostOption('blkio_config.device_read_bps', 'BlkioDeviceReadBps', parseDeviceRates, {
    flag: 'device-read-bps',
    help: 'Limit reads from a device, in bytes per second (/dev/sda:10mb)',
    keyOf: pathOf,
  }),
  hostOption('blkio_config.device_write_bps', 'BlkioDeviceWriteBps', parseDeviceRates, {
    flag: 'device-write-bps',
    help: 'Limit writes to a device, in bytes per second',
    keyOf: pathOf,
  }),
  hostOption('blkio_config.device_read_iops', 'BlkioDeviceReadIOps', parseDeviceRates, {
    flag: 'device-read-iops',
    help: 'Limit reads from a device, in operations per second (/dev/sda:100)',
    keyOf: pathOf,
  }),
  hostOption('blkio_config.device_write_iops', 'BlkioDeviceWriteIOps', parseDeviceRates, {
    flag: 'device-write-iops',
    help: 'Limit writes to a device, in operations per second',
    keyOf: pathOf,
  }),
  hostOption('storage_opt', 'StorageOpt', parsePairs, {
    flag: 'storage-opt',
    help: 'Option of the storage driver (size=10g)',
    keyOf: nameOf,
  }),
  option('domainname', 'Domainname', name, (Domainname) => ({ Domainname }), {
    flag: 'domainname',
    help: 'NIS domain name of the containers',
  }),
  option('mac_address', 'MacAddress', parseMACAddress, (MacAddress) => ({ MacAddress }), {
    flag: 'mac-address',
    help: 'MAC address of the container; needs a single replica',
    conflict: singleTaskConflict,
  }),
  hostOption('annotations', 'Annotations', parsePairs, {
    flag: 'annotation',
    help: 'Add an annotation for the container runtime',
    keyOf: nameOf,
    engineMajor: 24,
    isPrivileged: (annotations) => Object.keys(annotations).some(isRuntimeAnnotation),
  }),
  hostOption('security_opt', 'SecurityOpt', parseSecurityOptions, {
    flag: 'security-opt',
    help: 'Security option (seccomp=FILE, apparmor=PROFILE, label=type:TYPE)',
    keyOf: (entry) => /^(?:label[=:])?[^=:]*/s.exec(entry)![0],
    isPrivileged: opensSystemPaths,
    ...reachingNode((options: string[]) => !options.every(isRestriction)), // nodes need not allow what a service's own fields can do
  }),
  agentOption('volumes.selinux', parseRelabelledMounts, {
    flag: 'bind-selinux',
    help: 'Relabel the directory of a bind mount for SELinux: shared (/data:z) or private (/data:Z)',
    keyOf: pathOf,
    conflict: relabellingConflict,
    ...reachingNode(always), // changes the labels of the node's files
  }),
  agentOption('docker_socket', oneOf('cluster', 'engine'), {
    flag: 'docker-socket',
    help: `API that a mounted Docker socket serves: Shoal's ("cluster", the default) or the local Docker Engine's ("engine")`,
  }),
  agentOption('pull_policy', parsePullPolicy, {
    flag: 'pull',
    help: 'When nodes pull the image ("always", "missing", "never", "daily", "weekly", "every_12h")',
  }),
  agentOption(httpCheckKey, parseHttpCheck, {
    flag: 'health-http',
    help: 'Check health with an HTTP GET request from the node to this path (/health, :8080/health)',
    example: '/health',
    conflict: httpCheckConflict,
  }),
  agentOption('post_start', parseHooks, {
    flag: 'post-start',
    kind: 'command',
    help: 'Command to run in each container after it starts',
    isPrivileged: (hooks) => hooks.some(({ privileged }) => privileged),
  }),
  agentOption('pre_stop', parseHooks, {
    flag: 'pre-stop',
    kind: 'command',
    help: 'Command to run in each container before it is stopped',
    isPrivileged: (hooks) => hooks.some(({ privileged }) => privileged),
  }),
];

/** Keys of compose files that no service can have, by their label. */
export const refusedOptions: ReadonlyMap<string, string> = new Map(
  Object.entries({
    cpu_count: 'is for Windows containers; limit CPUs with deploy.resources.limits.cpus (--limit-cpu)',
    cpu_percent: 'is for Windows containers; limit CPUs with deploy.resources.limits.cpus (--limit-cpu)',
  }).map(([key, reason]) => [optionLabel(key), reason]),
);

const byLabel = new Map(containerOptions.map((each) => [each.name, each]));

export function containerOptionOf(label: string): ContainerOption | undefined {
  return byLabel.get(label);
}

/** The labels that are options of containers. */
export function containerOptionLabels(labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([label]) => byLabel.has(label)));
}
