import type Docker from 'dockerode';
import { complete } from '../../model/encoding/codec.js';
import type { GenericResource } from '../../model/types.js';
import { cleanPath } from '../../model/volume/directories.js';
import { currentLabels } from '../container/labels.js';
import type {
  Container,
  ContainerEvent,
  ContainerHealth,
  ContainerNetwork,
  ContainerPhase,
  ListedContainer,
  PortBinding,
} from './container.js';
import { hostAddressesIn } from './container.js';
import { healthCheckOf, healthOf } from './container-health.js';
import type { EngineInfo } from './engine.js';

// Other versions of the engine omit fields or send null for empty ones, so every field is optional.

type Maybe<T> = { [K in keyof T]?: T[K] | null };

/** `managedPlugins`: the response to `GET /plugins`. `GET /info` lists only built-in drivers and legacy plugins. */
export function parseEngineInfo(answer: unknown, managedPlugins?: unknown): EngineInfo {
  const info = (answer ?? {}) as Maybe<{
    ServerVersion: string;
    OSType: string;
    Architecture: string;
    NCPU: number;
    MemTotal: number;
    Labels: string[];
    GenericResources: Maybe<GenericResource>[];
    Plugins: Record<string, string[] | null>;
    SecurityOptions: string[];
    DockerRootDir: string;
    FirewallBackend: { Driver?: string };
    MemoryLimit: boolean;
    CpuCfsQuota: boolean;
    PidsLimit: boolean;
  }>;
  const security = new Set((info.SecurityOptions ?? []).map((option) => option.split(',')[0]));
  const limits = Object.entries({ memory: info.MemoryLimit, cpu: info.CpuCfsQuota, pids: info.PidsLimit });
  const unsupportedLimits = limits.flatMap(([resource, isSupported]) => (isSupported === false ? resource : []));
  return {
    version: info.ServerVersion ?? '',
    os: info.OSType ?? '',
    architecture: info.Architecture ?? '',
    cpus: info.NCPU ?? 0,
    memory_bytes: info.MemTotal ?? 0,
    labels: info.Labels ?? [],
    genericResources: complete('NodeResources', { GenericResources: info.GenericResources ?? [] }).GenericResources,
    plugins: mergePlugins(info.Plugins ?? {}, Array.isArray(managedPlugins) ? managedPlugins : []),
    containerRoot: security.has('name=userns') ? remappedRoot(info.DockerRootDir ?? '') : { uid: 0, gid: 0 },
    labelsFiles: security.has('name=selinux'),
    ...(info.DockerRootDir && { dataDirectory: info.DockerRootDir }),
    ...(info.FirewallBackend?.Driver?.startsWith('nftables') && { filtersByNftables: true }),
    ...(unsupportedLimits.length > 0 && { unsupportedLimits }),
  };
}

type ManagedPlugin = Maybe<{ Name: string; Enabled: boolean; Config: { Interface?: Maybe<{ Types: string[] }> } }>;

const pluginInterfaces = {
  Log: 'docker.logdriver/',
  Network: 'docker.networkdriver/',
  Volume: 'docker.volumedriver/',
};

function mergePlugins(listed: Record<string, string[] | null>, managed: ManagedPlugin[]): EngineInfo['plugins'] {
  const plugins = Object.fromEntries(Object.entries(listed).map(([kind, names]) => [kind, names ?? []]));
  for (const { Name, Enabled, Config } of managed) {
    if (!Name || !Enabled) continue;
    for (const [kind, prefix] of Object.entries(pluginInterfaces)) {
      if (Config?.Interface?.Types?.some((type) => type.startsWith(prefix)))
        plugins[kind] = [...new Set([...(plugins[kind] ?? []), Name])];
    }
  }
  return plugins;
}

/** With user namespaces the engine's data directory is named after the user that root is mapped to: `/var/lib/docker/100000.100000`. */
function remappedRoot(directory: string): EngineInfo['containerRoot'] {
  const [, uid, gid] = /\/(\d+)\.(\d+)\/?$/.exec(directory) ?? [];
  return { uid: Number(uid ?? 0), gid: Number(gid ?? 0) };
}

const phases: Record<string, ContainerPhase> = {
  created: 'created',
  running: 'running',
  paused: 'running',
  restarting: 'running',
  exited: 'exited',
  removing: 'exited',
  dead: 'exited',
};

export function parseContainerSummary(answer: Docker.ContainerInfo): ListedContainer {
  return {
    id: answer.Id,
    name: (answer.Names?.[0] ?? '').replace(/^\//, ''),
    labels: currentLabels(answer.Labels, answer.Names),
    phase: phases[answer.State] ?? 'exited',
    health: healthIn(answer.Status ?? ''),
    image: answer.Image ?? '',
    command: answer.Command ?? '',
    mounts: (answer.Mounts ?? [])
      .filter(({ Type }) => Type === 'volume' || Type === 'bind')
      .map(({ Name, Source, Destination, RW }) => ({
        source: Name || cleanPath(Source),
        target: cleanPath(Destination),
        isReadOnly: !RW,
      })),
    networks: networksIn(answer.NetworkSettings?.Networks ?? {}),
  };
}

/** Container lists contain health only in the status text: `Up 5 minutes (healthy)`, `Up 2 seconds (health: starting)`. */
function healthIn(status: string): ContainerHealth {
  const word = /^Up .*\((?:health: )?(starting|healthy|unhealthy)\)$/.exec(status)?.[1];
  return (word ?? '') as ContainerHealth;
}

const stopGrace_s_default = 10; // the engine's default
const neverStarted = '0001-01-01T00:00:00Z'; // Go's zero time

export function parseContainer(answer: Docker.ContainerInspectInfo): Container {
  const state = (answer.State ?? {}) as Maybe<Docker.ContainerInspectInfo['State']>;
  const phase = phases[state.Status ?? ''] ?? 'exited';
  const isRunning = phase === 'running';
  return {
    id: answer.Id,
    name: (answer.Name ?? '').replace(/^\//, ''),
    labels: currentLabels(answer.Config?.Labels, [answer.Name ?? '']),
    hostname: answer.Config?.Hostname ?? '',
    ...(answer.Image && { imageID: answer.Image }),
    phase,
    volumeNames: (answer.Mounts ?? []).flatMap(({ Name }) => Name || []),
    started: (state.StartedAt ?? neverStarted) !== neverStarted,
    pid: state.Pid ?? 0,
    exitCode: state.ExitCode ?? 0,
    error: state.Error ?? '',
    health: isRunning ? healthOf(answer) : '',
    stopGrace_ms:
      ((answer.Config as { StopTimeout?: number | null } | null)?.StopTimeout ?? stopGrace_s_default) * 1000,
    healthCheck: healthCheckOf(answer.Config),
    autoRemove: answer.HostConfig?.AutoRemove === true,
    resolver: {
      Nameservers: answer.HostConfig?.Dns ?? [],
      Options: answer.HostConfig?.DnsOptions ?? [],
      path: answer.ResolvConfPath ?? '',
    },
    ...(answer.HostsPath && { hostsPath: answer.HostsPath }),
    bindings: bindingsOf(answer.NetworkSettings?.Ports ?? {}),
    ...(Object.keys(answer.HostConfig?.PortBindings ?? {}).length > 0 && {
      requestedAddresses: hostAddressesIn(answer.HostConfig?.PortBindings),
    }),
    address: addressIn(answer.NetworkSettings?.Networks ?? {}),
    networks: networksIn(answer.NetworkSettings?.Networks ?? {}),
  };
}

function addressIn(networks: Readonly<Record<string, { IPAddress?: string } | null>>): string {
  return Object.values(networks).find((network) => network?.IPAddress)?.IPAddress ?? '';
}

function networksIn(networks: object): ContainerNetwork[] {
  type Endpoint = Maybe<{
    NetworkID: string;
    IPAddress: string;
    GlobalIPv6Address: string;
    IPAMConfig: Maybe<{ IPv4Address: string; IPv6Address: string }>;
    Aliases: string[];
    DriverOpts: Record<string, string>;
  }>;
  return Object.entries(networks as Record<string, Endpoint | null>).map(([name, endpoint]) => ({
    name,
    id: endpoint?.NetworkID ?? '',
    address: endpoint?.IPAddress ?? '',
    address6: endpoint?.GlobalIPv6Address ?? '',
    requestedAddress: endpoint?.IPAMConfig?.IPv4Address ?? '',
    requestedAddress6: endpoint?.IPAMConfig?.IPv6Address ?? '',
    aliases: endpoint?.Aliases ?? [],
    ...(endpoint?.DriverOpts && { driverOptions: endpoint.DriverOpts }),
  }));
}

function bindingsOf(
  ports: Record<string, readonly { HostIp?: string; HostPort?: string }[] | null | undefined>,
): PortBinding[] {
  return Object.entries(ports).flatMap(([target, bound]) => {
    const [port, protocol = 'tcp'] = target.split('/');
    return (bound ?? []).map((one) => ({
      protocol,
      targetPort: Number(port),
      hostAddress: one.HostIp ?? '',
      hostPort: Number(one.HostPort ?? 0),
    }));
  });
}

/** Undefined for events that do not concern the agent. */
export function parseContainerEvent(line: unknown): ContainerEvent | undefined {
  const event = line as Maybe<{
    Type: string;
    Action: string;
    Actor: Maybe<{ ID: string; Attributes: object }>;
  }> | null;
  const id = event?.Actor?.ID;
  if (event?.Type !== 'container' || typeof event.Action !== 'string' || typeof id !== 'string') return undefined;
  const attributes = (event.Actor?.Attributes ?? {}) as Record<string, string>;
  const labels = currentLabels(attributes, [attributes.name ?? '']);
  const [action, detail] = event.Action.split(':', 2).map((part) => part.trim());
  switch (action) {
    case 'start':
    case 'kill':
    case 'destroy':
      return { kind: action, id, labels };
    case 'die':
      return { kind: 'die', id, labels, exitCode: Number(labels.exitCode ?? 0) };
    case 'health_status':
      return detail === 'healthy' || detail === 'unhealthy'
        ? { kind: 'health', id, labels, health: detail }
        : undefined;
    default:
      return undefined;
  }
}
