export interface EngineNetwork {
  id: string;
  name: string;
  labels: Readonly<Record<string, string>>;
  /** Of its driver. */
  options: Readonly<Record<string, string>>;
  isInternal?: boolean;
}

/** What a network that only holds a configuration (`--config-only`) has of a network, in the Engine API's terms. */
export interface NetworkSettings {
  EnableIPv6: boolean;
  IPAM: {
    Driver?: string;
    Options?: Record<string, string>;
    Config: { Subnet: string; Gateway?: string; IPRange?: string; AuxiliaryAddresses?: Record<string, string> }[];
  };
  Options: Record<string, string>;
  Labels: Record<string, string>;
}

/** Request to create a network (POST /networks/create). */
export interface NetworkConfig extends NetworkSettings {
  Name: string;
  Driver: string;
  CheckDuplicate: true;
  Internal?: boolean;
}

/** A container's endpoint on a network. */
export interface EndpointAddresses {
  /** IPv4; '' lets the engine choose at the next start. */
  address: string;
  /** IPv6; '' on networks without it. */
  address6: string;
  driverOptions?: Readonly<Record<string, string>> | undefined;
  linkLocalAddresses?: readonly string[];
  macAddress?: string;
  /** The network with the highest one provides the default route. */
  gatewayPriority?: number;
  /** Names that the engine's resolver is to pass on, even if one of its containers has them on this network. */
  namesPassedOn?: readonly string[];
}

/** The network calls of an engine. They throw like those of `Engine`. */
export interface EngineNetworks {
  /** Lists the networks that have the label: `name` or `name=value`; without one, all. */
  networks(label?: string): Promise<EngineNetwork[]>;
  /** Undefined unless a network of this name only holds a configuration. */
  networkConfiguration(name: string): Promise<NetworkSettings | undefined>;
  /** Resolves with the network's id. Throws `name-conflict` if the name is taken. */
  createNetwork(config: NetworkConfig): Promise<string>;
  /** Succeeds if the network does not exist. Throws while containers are connected to it. */
  removeNetwork(id: string): Promise<void>;
  /** Succeeds if the container is already connected. */
  connectNetwork(
    network: string,
    container: string,
    endpoint: EndpointAddresses,
    aliases?: readonly string[],
  ): Promise<void>;
  /** Disconnects a running or stopped container. Succeeds if it is not connected, or if either does not exist. */
  disconnectNetwork(network: string, container: string): Promise<void>;
}
