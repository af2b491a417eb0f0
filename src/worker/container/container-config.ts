// The options of a task's container. In: the task, and the node's addresses, files and networks for it. Out: the request that the engine creates
// the container from. Pure functions.

import { posix } from 'node:path';
import { ShoalError } from '../../model/errors.js';
import { engineNetworks } from '../../model/network/engine-networks.js';
import { type EngineOptions, mergeOptions } from '../../model/service/container-options/engine-options.js';
import { relabelledMounts } from '../../model/service/container-options/selinux-mounts.js';
import { engineMajor } from '../../model/service/engine-requirements.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import type {
  ContainerSpec,
  GenericResource,
  HealthConfig,
  Mount,
  NodeDescription,
  Privileges,
  Task,
  TaskSpec,
} from '../../model/types.js';
import { expandContainer, type TemplateNode } from '../../template/index.js';
import { type ContainerConfig, type EndpointConfig, endpointConfig, type HostConfig } from '../engine/container.js';
import type { AttachedNetwork } from '../networks/node-networks.js';
import type { FileMounts } from '../secrets/task-files.js';
import { type NodeSockets, redirectDockerSocket } from './docker-socket.js';
import { endpointOptions, engineOptions } from './engine-options.js';
import { containerLabels } from './labels.js';
import { bindString, mountConfig, withExpectedPaths, withKeptVolumes } from './mounts.js';
import { type NodeReachability, portBindings, usesHostNetwork } from './ports.js';

/** The first engine whose endpoints have their own MAC addresses; older ones have one for the container. */
const endpointMACMajor = 25;

/** The node as its engine describes it; without a version, the newest engine is assumed. */
type DescribedNode = (NonNullable<TemplateNode> & Partial<Pick<NodeDescription, 'Engine' | 'Resources'>>) | undefined;

/**
 * The request that creates a task's container (POST /containers/create), with all templates expanded.
 * `files` are the mounts of its secrets and configs. `attached` are its overlay networks: the container is created on the first one and
 * connected to the others afterwards. Throws ShoalError `not-supported` or `invalid-argument`, naming the field, when the spec cannot be
 * run on this node.
 */
export function containerConfig(
  task: Task,
  node: NodeReachability & {
    description: DescribedNode;
    sockets?: NodeSockets | undefined;
    descriptorLimit?: number | undefined;
  },
  files: FileMounts,
  attached: readonly AttachedNetwork[],
): ContainerConfig {
  const spec = task.Spec;
  if (!spec?.ContainerSpec) {
    throw new ShoalError('not-supported', 'TaskTemplate.ContainerSpec is missing: this node runs containers only');
  }
  const container = expandContainer(task, spec.ContainerSpec, node.description);
  const [primaryNetwork] = attached;
  const bindings = usesHostNetwork(task) ? {} : portBindings(task, node);
  const options = engineOptions(task);
  const major = engineMajor({ Description: node.description });
  const { network, endpoint } = firstNetwork(task, primaryNetwork, options, major);
  const relabelled = relabelledMounts(spec.ContainerSpec.OptionLabels);
  const given = withExpectedPaths(task, withKeptVolumes(task, container.Mounts));
  const mounts = redirectDockerSocket(task, given, node.sockets).filter(
    ({ Target }) => options.HostConfig?.Tmpfs?.[posix.resolve('/', Target)] === undefined,
  );
  const bindOf = (mount: Mount) => bindString(mount, major, relabelled.get(mount.Target));
  const config: ContainerConfig = {
    Image: container.Image,
    Hostname: container.Hostname || undefined,
    User: container.User || undefined,
    Env: [...container.Env, ...resourceEnv(task.AssignedGenericResources)],
    Entrypoint: entrypoint(container),
    Cmd: nonEmpty(container.Args),
    WorkingDir: container.Dir || undefined,
    Labels: { ...containerLabels(task), ...primaryNetwork?.resolver?.Labels },
    Tty: container.TTY || undefined,
    OpenStdin: container.OpenStdin || undefined,
    ...(task.OneOff && { StdinOnce: true }), // the end of the client's input ends the command's
    StopSignal: container.StopSignal || undefined,
    StopTimeout: Math.ceil(stopGracePeriod_ms(spec) / 1000),
    Healthcheck: container.Healthcheck ? healthcheck(container.Healthcheck) : undefined,
    ExposedPorts: Object.fromEntries(Object.keys(bindings).map((port) => [port, {}])),
    HostConfig: {
      Mounts: [...mounts.filter((mount) => !bindOf(mount)).map(mountConfig), ...files.Mounts],
      Binds: nonEmpty([...mounts.flatMap((mount) => bindOf(mount) ?? []), ...files.Binds]),
      PortBindings: bindings,
      NetworkMode: network,
      ...cpuLimit(spec, node.description, options),
      ...resourceLimits(spec),
      ...(task.OneOff && { ConsoleSize: nonEmpty(task.OneOff.ConsoleSize) }),
      Init: container.Init,
      ReadonlyRootfs: container.ReadOnly || undefined,
      Dns: nonEmpty(container.DNSConfig?.Nameservers),
      DnsSearch: nonEmpty(container.DNSConfig?.Search),
      DnsOptions: nonEmpty(container.DNSConfig?.Options),
      ...primaryNetwork?.resolver?.HostConfig,
      ExtraHosts: nonEmpty(container.Hosts.flatMap(extraHosts)),
      GroupAdd: nonEmpty(container.Groups),
      CapAdd: nonEmpty(container.CapabilityAdd),
      CapDrop: nonEmpty(container.CapabilityDrop),
      Ulimits: nonEmpty(ulimits(container, node.descriptorLimit)),
      Sysctls: Object.keys(container.Sysctls).length > 0 ? container.Sysctls : undefined,
      SecurityOpt: nonEmpty(securityOptions(container.Privileges)),
      OomScoreAdj: container.OomScoreAdj || undefined,
      Isolation: container.Isolation || undefined,
      // Without a name: the engine's default driver with these options.
      LogConfig: spec.LogDriver ? { Type: spec.LogDriver.Name, Config: spec.LogDriver.Options } : undefined,
    },
    NetworkingConfig:
      Object.keys(endpoint).length === 0 ? undefined : { EndpointsConfig: { [network ?? 'bridge']: endpoint } },
  };
  return { ...mergeOptions(config, options), MacAddress: major < endpointMACMajor ? endpoint.MacAddress : undefined };
}

/** Empty lists are omitted, so that the image's or the engine's defaults apply. */
function nonEmpty<T>(list: readonly T[] | undefined): T[] | undefined {
  return list === undefined || list.length === 0 ? undefined : [...list];
}

/** The hard limit that Linux gives a process for which nobody has chosen one, and the one that systemd gives. */
const openFiles = { ofKernel: 4096, ofSystemd: 524_288 };

/**
 * Engines give between 1,024 (from 29 on) and a billion open files. A container does not start with more than its engine may grant, as in LXC, and the
 * daemon's own `descriptorLimit` shows what the machine allows.
 */
function ulimits({ Ulimits }: ContainerSpec, descriptorLimit = 0): ContainerSpec['Ulimits'] {
  const stated = Ulimits.map((limit) => ({ ...limit }));
  if (descriptorLimit <= openFiles.ofKernel || stated.some(({ Name }) => Name === 'nofile')) return stated;
  const limit = Math.min(descriptorLimit, openFiles.ofSystemd);
  return [...stated, { Name: 'nofile', Soft: limit, Hard: limit }];
}

/** `[""]` takes the image's entry point away. Engines drop the image's command with it, and keep that for an empty list. */
function entrypoint({ Command, Args }: Pick<ContainerSpec, 'Command' | 'Args'>): string[] | undefined {
  return Command.length === 1 && Command[0] === '' && Args.length === 0 ? [] : nonEmpty(Command);
}

function healthcheck(config: HealthConfig): ContainerConfig['Healthcheck'] {
  return {
    Test: nonEmpty(config.Test),
    Interval: config.Interval || undefined,
    Timeout: config.Timeout || undefined,
    StartPeriod: config.StartPeriod || undefined,
    StartInterval: config.StartInterval || undefined,
    Retries: config.Retries || undefined,
  };
}

const cpuPeriod_us = 100_000; // the kernel's default, which engines also use for `NanoCpus`

/**
 * `NanoCpus`, as Docker sends it and tools read it. Engines reject it above their number of CPUs, while a service may run on nodes of different
 * sizes, and beside a period or quota of the service's labels: then the limit goes as a quota.
 */
function cpuLimit(
  spec: TaskSpec,
  node: DescribedNode,
  { HostConfig: labelled }: EngineOptions,
): Pick<HostConfig, 'NanoCpus' | 'CpuPeriod' | 'CpuQuota'> {
  const limit = spec.Resources?.Limits?.NanoCPUs ?? 0;
  if (limit <= 0) return {};
  if (limit <= (node?.Resources?.NanoCPUs ?? 0) && !labelled?.CpuPeriod && !labelled?.CpuQuota)
    return { NanoCpus: limit };
  return { CpuPeriod: cpuPeriod_us, CpuQuota: Math.trunc((limit * cpuPeriod_us) / 1e9) };
}

/** Limits only: reservations concern the scheduler. */
function resourceLimits(spec: TaskSpec): Pick<HostConfig, 'Memory' | 'MemorySwap' | 'MemorySwappiness' | 'PidsLimit'> {
  const { SwapBytes: swap, MemorySwappiness: swappiness } = spec.Resources ?? {};
  const { MemoryBytes = 0, Pids = 0 } = spec.Resources?.Limits ?? {};
  return {
    Memory: MemoryBytes || undefined,
    ...(swap !== undefined && { MemorySwap: swap < 0 ? -1 : MemoryBytes + swap }),
    ...(swappiness !== undefined && swappiness >= 0 && { MemorySwappiness: swappiness }),
    PidsLimit: Pids > 0 ? Pids : undefined, // 0 and below: the engine's default
  };
}

/** The network that the container is created on, and its endpoint there. On networks of the engine no address is set. */
function firstNetwork(
  task: Task,
  primaryNetwork: AttachedNetwork | undefined,
  { MacAddress }: EngineOptions,
  major: number,
): { network: string | undefined; endpoint: EndpointConfig } {
  const ofContainer = MacAddress === undefined ? {} : { MacAddress };
  if (primaryNetwork !== undefined) {
    const endpoint = { ...ofContainer, ...endpointConfig(primaryNetwork) };
    // Older engines give the container's MAC address only to a network that is named, not to one by its id.
    const isNamed = endpoint.MacAddress !== undefined && major < endpointMACMajor;
    return { network: isNamed ? primaryNetwork.name : primaryNetwork.network, endpoint };
  }
  const network = networkMode(task.Spec!);
  const own = endpointConfig({ address: '', address6: '', ...endpointOptions(task, network) });
  return { network, endpoint: { ...ofContainer, ...own } };
}

function networkMode(spec: TaskSpec): string | undefined {
  const [first, second] = spec.Networks;
  if (first === undefined) return undefined;
  if (second !== undefined || !engineNetworks.has(first.Target)) {
    throw new ShoalError(
      'not-supported',
      `TaskTemplate.Networks: ${JSON.stringify(spec.Networks.map((network) => network.Target))} is not supported: expected one of bridge, host and none`,
    );
  }
  return first.Target;
}

/** Converts a line of /etc/hosts ("IP host [alias…]") to the engine's "host:IP". */
function extraHosts(line: string): string[] {
  const [address, ...names] = line.trim().split(/\s+/);
  return names.map((name) => `${name}:${address}`);
}

/** Docker passes generic resources to containers as DOCKER_RESOURCE_GPU=id1,id2. */
function resourceEnv(resources: readonly GenericResource[]): string[] {
  const values = new Map<string, string[]>();
  for (const { NamedResourceSpec: named, DiscreteResourceSpec: discrete } of resources) {
    const kind = named?.Kind ?? discrete?.Kind;
    if (kind === undefined) continue;
    values.getOrInsert(kind, []).push(String(named?.Value ?? discrete?.Value));
  }
  return [...values].map(([kind, list]) => `DOCKER_RESOURCE_${kind.toUpperCase()}=${list.join(',')}`);
}

/** Converts a task's privileges to the engine's `SecurityOpt` strings. Throws `not-supported` for credential specs from configs. */
function securityOptions(privileges: Privileges | null): string[] {
  if (privileges === null) return [];
  const options: string[] = [];
  const { SELinuxContext: selinux, Seccomp: seccomp, AppArmor: appArmor, CredentialSpec: credentials } = privileges;

  if (selinux?.Disable) options.push('label=disable');
  for (const part of ['User', 'Role', 'Type', 'Level'] as const) {
    if (selinux?.[part]) options.push(`label=${part.toLowerCase()}:${selinux[part]}`);
  }
  if (seccomp?.Mode === 'unconfined') options.push('seccomp=unconfined');
  if (seccomp?.Mode === 'custom') options.push(`seccomp=${Buffer.from(seccomp.Profile).toString('utf8')}`);
  if (appArmor?.Mode === 'disabled') options.push('apparmor=unconfined');
  if (privileges.NoNewPrivileges) options.push('no-new-privileges');
  if (credentials?.Config) {
    throw new ShoalError(
      'not-supported',
      'ContainerSpec.Privileges.CredentialSpec.Config is not supported: use File or Registry',
    );
  }
  if (credentials?.File) options.push(`credentialspec=file://${credentials.File}`);
  if (credentials?.Registry) options.push(`credentialspec=registry://${credentials.Registry}`);
  return options;
}
