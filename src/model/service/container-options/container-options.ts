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
} from '../../labels/label-values.js';
import { parseDeviceRequests } from './device-requests.js';
import { parseDeviceRates, parseDeviceRules, parseDevices, parseDeviceWeights } from './devices.js';
import type { EngineHostOptions, EngineOptions } from './engine-options.js';
import { parseHooks } from './hooks.js';
import { parsePullPolicy } from './pull-policy.js';
import { opensSystemPaths, parseSecurityOptions } from './security-options.js';
import { parseRelabelledMounts } from './selinux-mounts.js';
import { parseVolumesFrom, sharedOr } from './shared-namespaces.js';
import { parseTmpfs } from './tmpfs.js';

// Options of containers that Docker's service specification has no field for. Each travels as a label of its service, `shoal.` and the key of a
// compose file with hyphens: `shm_size` is `shoal.shm-size`. This table is what the command line, the conversion of compose files (compose-labels.ts),
// validation, placement, the worker and docs/reference/container-options.md know of them.
//
// Values are texts. Lists have commas between their entries, or are a JSON array where an entry has a comma itself; entries of maps are `name=value`.

export interface ContainerOption {
  readonly label: string;
  /** Its key in a service of a compose file. */
  readonly composeKey: string;
  /** The flag of `shoal service create`, which has the name that `docker run` uses. */
  readonly flag: string;
  /** The type of the flag's value in help; '' for one without a value. */
  readonly kind: string;
  readonly usage: string;
  readonly isList: boolean;
  /** The field of the engine's request that it becomes; '' if the node's agent does it. */
  readonly engineField: string;
  /** The oldest engine that knows it, by its major version; others would ignore it. */
  readonly engineMajor: number;
  /** Throws an Error that says what is allowed. */
  readonly parse: (text: string) => EngineOptions;
  /** Whether a valid value could take over the node, so that only nodes that allow privileged containers run it. */
  readonly isPrivileged: (text: string) => boolean;
}

interface Description<T> {
  flag: string;
  /** Default: `string`, or `list`. */
  kind?: string;
  usage: string;
  isList?: boolean;
  engineMajor?: number;
  isPrivileged?: (value: T) => boolean;
}

export const optionLabel = (composeKey: string) => `shoal.${composeKey.replaceAll('_', '-')}`;

function option<T>(
  composeKey: string,
  engineField: string,
  read: (text: string) => T,
  toEngine: (value: T) => EngineOptions,
  { isPrivileged = () => false, ...described }: Description<T>,
): ContainerOption {
  const isList = described.isList ?? false;
  return {
    label: optionLabel(composeKey),
    composeKey,
    engineField,
    engineMajor: 0,
    kind: isList ? 'list' : 'string',
    ...described,
    isList,
    parse: (text) => toEngine(read(text)),
    isPrivileged: (text) => isPrivileged(read(text)),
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
    usage: 'Give extended privileges to the containers',
    isPrivileged: (value) => value,
  }),
  option('devices', 'HostConfig.Devices', parseDevices, (devices) => devices, {
    flag: 'device',
    usage: 'Add a device of the node to the containers',
    isList: true,
    isPrivileged: ({ HostConfig }) => HostConfig?.Devices !== undefined,
  }),
  hostOption('device_cgroup_rules', 'DeviceCgroupRules', parseDeviceRules, {
    flag: 'device-cgroup-rule',
    usage: 'Add a rule to the allowed devices, such as "c 189:* rmw"',
    isList: true,
    isPrivileged: always,
  }),
  hostOption('gpus', 'DeviceRequests', parseDeviceRequests, {
    flag: 'gpus',
    kind: 'gpu-request',
    usage: "GPUs of each container ('all', a number, or driver=nvidia,count=1)",
  }),
  hostOption('runtime', 'Runtime', name, { flag: 'runtime', usage: "Runtime of the nodes' engines to use" }),
  hostOption('shm_size', 'ShmSize', parseSize, { flag: 'shm-size', kind: 'bytes', usage: 'Size of /dev/shm' }),
  hostOption('tmpfs', 'Tmpfs', parseTmpfs, {
    flag: 'tmpfs',
    usage: 'Mount a tmpfs with options of mount(8) (/run:exec,uid=1000)',
    isList: true,
  }),
  hostOption('network_mode', 'NetworkMode', sharedOr(ownNetwork), {
    flag: 'network-mode',
    usage: 'Share the network of a task of another service, on its node ("service:NAME")',
  }),
  hostOption('pid', 'PidMode', sharedOr(oneOf('host')), {
    flag: 'pid',
    usage: 'PID namespace to use ("host", "service:NAME")',
    isPrivileged: isHost,
  }),
  hostOption('ipc', 'IpcMode', sharedOr(oneOf('none', 'private', 'shareable', 'host')), {
    flag: 'ipc',
    usage: 'IPC mode to use ("none", "private", "shareable", "host", "service:NAME")',
    isPrivileged: isHost,
  }),
  hostOption('volumes_from', 'VolumesFrom', parseVolumesFrom, {
    flag: 'volumes-from',
    usage: 'Mount all volumes of a task of another service, on its node ("service:NAME[:ro]")',
  }),
  hostOption('uts', 'UTSMode', oneOf('host'), {
    flag: 'uts',
    usage: 'UTS namespace to use ("host")',
    isPrivileged: isHost,
  }),
  hostOption('userns_mode', 'UsernsMode', oneOf('host'), {
    flag: 'userns',
    usage: 'User namespace to use ("host")',
    isPrivileged: isHost,
  }),
  hostOption('cgroup', 'CgroupnsMode', oneOf('private', 'host'), {
    flag: 'cgroupns',
    usage: 'Cgroup namespace to use ("private", "host")',
    isPrivileged: isHost,
  }),
  hostOption('cgroup_parent', 'CgroupParent', name, {
    flag: 'cgroup-parent',
    usage: 'Parent cgroup of the containers',
  }),
  hostOption('cpu_shares', 'CpuShares', integerFrom(2, 262_144), {
    flag: 'cpu-shares',
    kind: 'int',
    usage: 'CPU shares (relative weight)',
  }),
  hostOption('cpuset', 'CpusetCpus', cpuList, {
    flag: 'cpuset-cpus',
    usage: 'CPUs in which to allow execution (0-3, 0,1)',
  }),
  hostOption('cpuset_mems', 'CpusetMems', cpuList, {
    flag: 'cpuset-mems',
    usage: 'Memory nodes in which to allow execution (0-3, 0,1)',
  }),
  hostOption('cpu_period', 'CpuPeriod', microseconds(1000, 1_000_000), {
    flag: 'cpu-period',
    kind: 'int',
    usage: 'Period of the CPU quota in microseconds',
  }),
  hostOption('cpu_quota', 'CpuQuota', microseconds(1000, day_us), {
    flag: 'cpu-quota',
    kind: 'int',
    usage: 'CPU time in each period in microseconds',
  }),
  hostOption('cpu_rt_period', 'CpuRealtimePeriod', microseconds(1000, day_us), {
    flag: 'cpu-rt-period',
    kind: 'int',
    usage: 'Period of real-time scheduling in microseconds',
  }),
  hostOption('cpu_rt_runtime', 'CpuRealtimeRuntime', microseconds(0, day_us), {
    flag: 'cpu-rt-runtime',
    kind: 'int',
    usage: 'Real-time CPU time in each period in microseconds',
  }),
  hostOption('memswap_limit', 'MemorySwap', parseSwapLimit, {
    flag: 'memory-swap',
    kind: 'bytes',
    usage: 'Limit of memory plus swap: -1 for unlimited swap',
  }),
  hostOption('mem_swappiness', 'MemorySwappiness', integerFrom(0, 100), {
    flag: 'memory-swappiness',
    kind: 'int',
    usage: 'Tune memory swappiness (0 to 100)',
  }),
  hostOption('oom_kill_disable', 'OomKillDisable', parseTruth, {
    flag: 'oom-kill-disable',
    kind: '',
    usage: 'Disable the OOM killer',
  }),
  hostOption('blkio_config.weight', 'BlkioWeight', integerFrom(10, 1000), {
    flag: 'blkio-weight',
    kind: 'uint16',
    usage: 'Block IO (relative weight), from 10 to 1000',
  }),
  hostOption('blkio_config.weight_device', 'BlkioWeightDevice', parseDeviceWeights, {
    flag: 'blkio-weight-device',
    usage: 'Block IO weight for a device (/dev/sda:200)',
    isList: true,
  }),
  hostOption('blkio_config.device_read_bps', 'BlkioDeviceReadBps', parseDeviceRates, {
    flag: 'device-read-bps',
    usage: 'Limit reads from a device, in bytes a second (/dev/sda:10mb)',
    isList: true,
  }),
  hostOption('blkio_config.device_write_bps', 'BlkioDeviceWriteBps', parseDeviceRates, {
    flag: 'device-write-bps',
    usage: 'Limit writes to a device, in bytes a second',
    isList: true,
  }),
  hostOption('blkio_config.device_read_iops', 'BlkioDeviceReadIOps', parseDeviceRates, {
    flag: 'device-read-iops',
    usage: 'Limit reads from a device, in operations a second (/dev/sda:100)',
    isList: true,
  }),
  hostOption('blkio_config.device_write_iops', 'BlkioDeviceWriteIOps', parseDeviceRates, {
    flag: 'device-write-iops',
    usage: 'Limit writes to a device, in operations a second',
    isList: true,
  }),
  hostOption('storage_opt', 'StorageOpt', parsePairs, {
    flag: 'storage-opt',
    usage: 'Option of the storage driver (size=10g)',
    isList: true,
  }),
  option('domainname', 'Domainname', name, (Domainname) => ({ Domainname }), {
    flag: 'domainname',
    usage: 'NIS domain name of the containers',
  }),
  option('mac_address', 'MacAddress', parseMACAddress, (MacAddress) => ({ MacAddress }), {
    flag: 'mac-address',
    usage: 'MAC address of the container; needs a single replica',
  }),
  hostOption('annotations', 'Annotations', parsePairs, {
    flag: 'annotation',
    usage: 'Add an annotation for the container runtime',
    isList: true,
    engineMajor: 24,
    isPrivileged: (annotations) => Object.keys(annotations).some(isRuntimeAnnotation),
  }),
  hostOption('security_opt', 'SecurityOpt', parseSecurityOptions, {
    flag: 'security-opt',
    usage: 'Security option (seccomp=FILE, apparmor=PROFILE, label=type:TYPE)',
    isList: true,
    isPrivileged: opensSystemPaths,
  }),
  agentOption('volumes.selinux', parseRelabelledMounts, {
    flag: 'bind-selinux',
    usage: 'Label the folder of a bind mount for SELinux: shared (/data:z) or private (/data:Z)',
    isList: true,
  }),
  agentOption('docker_socket', oneOf('cluster', 'engine'), {
    flag: 'docker-socket',
    usage: `What a mount of Docker's socket leads to ("cluster", the default, or the node's bare "engine")`,
  }),
  agentOption('pull_policy', parsePullPolicy, {
    flag: 'pull',
    usage: 'When nodes pull the image ("always", "missing", "never", "daily", "weekly", "every_12h")',
  }),
  agentOption('post_start', parseHooks, {
    flag: 'post-start',
    kind: 'command',
    usage: 'Command to run in each container after its start',
    isPrivileged: (hooks) => hooks.some(({ privileged }) => privileged),
  }),
  agentOption('pre_stop', parseHooks, {
    flag: 'pre-stop',
    kind: 'command',
    usage: 'Command to run in each container before it is stopped',
    isPrivileged: (hooks) => hooks.some(({ privileged }) => privileged),
  }),
];

/** Keys of compose files that no service can have, by their label. */
export const refusedOptions: ReadonlyMap<string, string> = new Map(
  Object.entries({
    cpu_count: 'is for Windows containers; limit processors by deploy.resources.limits.cpus (--limit-cpu)',
    cpu_percent: 'is for Windows containers; limit processors by deploy.resources.limits.cpus (--limit-cpu)',
  }).map(([key, reason]) => [optionLabel(key), reason]),
);

const byLabel = new Map(containerOptions.map((each) => [each.label, each]));

export function containerOptionOf(label: string): ContainerOption | undefined {
  return byLabel.get(label);
}

/** The labels that are options of containers. */
export function containerOptionLabels(labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([label]) => byLabel.has(label)));
}
