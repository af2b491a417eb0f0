import type { EngineHostOptions } from '../../model/service/container-options/engine-options.js';
import type { ResolverSettings } from '../../network/dns/resolv-conf.js';
import type { EndpointAddresses } from './engine-networks.js';

/**
 * Request to create a container (POST /containers/create, v1.47), in the Engine API's terms. Older engines ignore fields that they do not
 * know; undefined fields are not sent.
 */
export interface ContainerConfig {
  Image: string;
  Hostname?: string;
  Domainname?: string;
  /** For engines before version 25; others read it from the endpoint of the first network. */
  MacAddress?: string;
  User?: string;
  Env?: string[];
  /** `ContainerSpec.Command`: replaces the image's entry point. */
  Entrypoint?: string[];
  /** `ContainerSpec.Args`. */
  Cmd?: string[];
  WorkingDir?: string;
  Labels: Record<string, string>;
  Tty?: boolean;
  OpenStdin?: boolean;
  StdinOnce?: boolean;
  StopSignal?: string;
  /** Seconds. */
  StopTimeout?: number;
  Healthcheck?: {
    Test?: string[];
    Interval?: number;
    Timeout?: number;
    StartPeriod?: number;
    StartInterval?: number;
    Retries?: number;
  };
  ExposedPorts?: Record<string, Record<string, never>>;
  HostConfig: HostConfig;
  /** By network name. */
  NetworkingConfig?: { EndpointsConfig: Record<string, EndpointConfig> };
}

/** A container's endpoint on a network, in the Engine API's terms. */
export interface EndpointConfig {
  IPAMConfig?: EndpointIPAMConfig;
  DriverOpts?: Readonly<Record<string, string>>;
  Aliases?: string[];
  /** `container:name`. */
  Links?: string[];
  MacAddress?: string;
  GwPriority?: number;
}

export interface EndpointIPAMConfig {
  IPv4Address?: string;
  IPv6Address?: string;
  LinkLocalIPs?: string[];
}

/** Omits what is not set, so that the engine chooses. */
export function endpointConfig(endpoint: EndpointAddresses): EndpointConfig {
  const {
    address,
    address6,
    linkLocalAddresses = [],
    driverOptions,
    macAddress,
    gatewayPriority,
    namesPassedOn,
  } = endpoint;
  const IPAMConfig: EndpointIPAMConfig = {
    ...(address !== '' && { IPv4Address: address }),
    ...(address6 !== '' && { IPv6Address: address6 }),
    ...(linkLocalAddresses.length > 0 && { LinkLocalIPs: [...linkLocalAddresses] }),
  };
  return {
    ...(Object.keys(IPAMConfig).length > 0 && { IPAMConfig }),
    ...(driverOptions && { DriverOpts: driverOptions }),
    ...(macAddress !== undefined && { MacAddress: macAddress }),
    ...(gatewayPriority !== undefined && { GwPriority: gatewayPriority }),
    // The engine looks a linked name up as the link's container alone, and there is no such container.
    ...(namesPassedOn && { Links: namesPassedOn.map((name) => `shoal-cluster-name:${name}`) }),
  };
}

export interface HostConfig extends EngineHostOptions {
  Mounts?: MountConfig[];
  /** `source:target:options`; supports options that `Mounts` lacks. */
  Binds?: string[];
  /** By `<port>/<protocol>`. With an empty HostPort the engine chooses a port. */
  PortBindings?: Record<string, { HostIp: string; HostPort: string }[]>;
  NanoCpus?: number;
  Memory?: number;
  PidsLimit?: number;
  ConsoleSize?: number[];
  Init?: boolean;
  ReadonlyRootfs?: boolean;
  Dns?: string[];
  DnsSearch?: string[];
  DnsOptions?: string[];
  ExtraHosts?: string[];
  GroupAdd?: string[];
  CapAdd?: string[];
  CapDrop?: string[];
  Ulimits?: { Name: string; Soft: number; Hard: number }[];
  Sysctls?: Record<string, string>;
  OomScoreAdj?: number;
  Isolation?: string;
  LogConfig?: LogConfig;
}

export interface MountConfig {
  Type: string;
  Source?: string;
  Target: string;
  ReadOnly?: boolean;
  Consistency?: string;
  BindOptions?: {
    Propagation?: string;
    NonRecursive?: boolean;
    CreateMountpoint?: boolean;
    ReadOnlyNonRecursive?: boolean;
    ReadOnlyForceRecursive?: boolean;
  };
  VolumeOptions?: {
    NoCopy?: boolean;
    Labels?: Record<string, string>;
    DriverConfig?: { Name: string; Options: Record<string, string> };
    Subpath?: string;
  };
  TmpfsOptions?: { SizeBytes?: number; Mode?: number };
  ImageOptions?: { Subpath: string };
}

/** Paused containers count as running, partly removed ones as exited. */
export type ContainerPhase = 'created' | 'running' | 'exited';

/** A container as in the engine's list. */
export interface ContainerSummary {
  id: string;
  name: string;
  labels: Readonly<Record<string, string>>;
  phase: ContainerPhase;
  /** '' without a health check, or while the container is stopped. */
  health: ContainerHealth;
  /** Also those that a stopped container will be connected to. */
  networks: readonly ContainerNetwork[];
}

/** A container with what it runs, and on which data. */
export interface ListedContainer extends ContainerSummary {
  /** The image's ID if its name has moved to another image. */
  image: string;
  /** With the entry point. */
  command: string;
  mounts: readonly ContainerMount[];
}

export interface ContainerMount {
  /** A volume's name, or a host path. */
  source: string;
  target: string;
  isReadOnly: boolean;
}

/** A container's endpoint on a network of the engine. */
export interface ContainerNetwork {
  name: string;
  /** Network id. While the container is stopped it may be missing, or that of a removed network. */
  id: string;
  /** '' while the container is stopped. */
  address: string;
  /** IPv6; '' on networks without it. */
  address6: string;
  /** Configured address; '' lets the engine choose. */
  requestedAddress: string;
  /** Configured IPv6 address. */
  requestedAddress6: string;
  /** Empty in container lists. */
  aliases: readonly string[];
  driverOptions?: Readonly<Record<string, string>>;
}

export type ContainerHealth = '' | 'starting' | 'healthy' | 'unhealthy';

export interface HealthCheck {
  command: string[];
  interval_ms: number;
  timeout_ms: number;
}

/** A container as inspected. */
export interface Container extends ContainerSummary {
  /** The short id, unless the user set another one. */
  hostname: string;
  imageID?: string;
  volumeNames?: readonly string[];
  /** Whether it was ever started. Before that the exit code means nothing. */
  started: boolean;
  pid: number;
  exitCode: number;
  /** Why the engine could not run it, or ''. */
  error: string;
  /** As configured when the container was created. */
  stopGrace_ms: number;
  bindings: readonly PortBinding[];
  /** The host's addresses that its ports were created with, by `80/tcp`. Unlike `bindings`, also while it is stopped. */
  requestedAddresses?: ReadonlyMap<string, ReadonlySet<string>>;
  healthCheck?: HealthCheck | undefined;
  /** The engine removes the container once it has ended. */
  autoRemove: boolean;
  /** Its own DNS settings, and the host's path of its resolv.conf. */
  resolver?: Partial<ResolverSettings> & { path: string };
  /** The host's path of its /etc/hosts, once it has started. */
  hostsPath?: string;
  /** IPv4 address on a network of the engine; '' while the container is stopped, and on the host's network. */
  address: string;
}

export interface PortBinding {
  protocol: string;
  targetPort: number;
  hostAddress: string;
  hostPort: number;
}

export type ContainerEvent = { id: string; labels: Readonly<Record<string, string>> } & (
  | { kind: 'die'; exitCode: number }
  | { kind: 'health'; health: 'healthy' | 'unhealthy' }
  /** `kill`: the engine has sent it a signal, on request or because it stops itself. */
  | { kind: 'start' | 'kill' | 'destroy' }
);

/** How a container that was started has ended. */
export interface ContainerEnd {
  /** `request`: somebody had it stopped, killed or removed. `engine`: it did not outlive a run of the engine, or the machine. */
  cause: 'itself' | 'request' | 'engine';
  /** Undefined if the container is gone, and the engine does not remember it. */
  exitCode: number | undefined;
}

export interface LogConfig {
  Type: string;
  Config: Record<string, string>;
}

/** `bindings`: HostConfig.PortBindings. */
export function hostAddressesIn(
  bindings: Readonly<Record<string, readonly { HostIp?: string | undefined }[] | null>>,
): Map<string, Set<string>> {
  return new Map(
    Object.entries(bindings).map(([port, hosts]) => [port, new Set(hosts?.map(({ HostIp }) => HostIp ?? ''))]),
  );
}
