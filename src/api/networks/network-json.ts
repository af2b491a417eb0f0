import { fromJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { addressPart, looksLikeIPv6 } from '../../model/network/ip.js';
import { driverOf, isPerNode } from '../../model/network/per-node-networks.js';
import { hasIPv6 } from '../../model/network/subnets.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import type { Network, NetworkSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';

// Converts between the networks of Docker's API and those of the cluster's state.

/** The spec of a cluster network, from a body of POST /networks/create. Throws `invalid-argument` naming the field. */
export function networkSpecFromJSON(body: unknown): NetworkSpec {
  const request = fromJSON('NetworkCreateRequest', body, '');
  if (request.Ingress) {
    throw new ShoalError('not-supported', 'Ingress: published ports need no ingress network in this cluster');
  }
  if (request.EnableIPv4 === false) {
    const reason = 'overlay networks always have IPv4: DNS queries use it, and engines before 28 need it';
    throw new ShoalError('not-supported', `EnableIPv4: ${reason}`);
  }
  const { Name, Labels, Internal, Attachable, Scope, IPAM } = request;
  return {
    Name,
    Labels,
    DriverConfiguration: { Name: request.Driver || 'overlay', Options: request.Options },
    IPv6Enabled: request.EnableIPv6 ?? false,
    Internal,
    Attachable,
    Ingress: false,
    IPAMOptions: {
      Driver: { Name: IPAM?.Driver ?? '', Options: IPAM?.Options ?? {} },
      Configs: (IPAM?.Config ?? []).map(({ IPRange, ...config }) => ({ ...config, Range: IPRange })),
    },
    Scope,
    ...(request.ConfigFrom?.Network && { ConfigFrom: request.ConfigFrom.Network }),
  };
}

/** Whether a body of POST /networks/create requests a cluster network. False for malformed bodies, which the engine rejects with its own message. */
export function requestsClusterNetwork(request: unknown): boolean {
  if (typeof request !== 'object' || request === null) return false;
  // Networks that only hold configuration for others (`--config-only`) belong to the node, whatever their driver.
  if (Object.entries(request).some(([key, value]) => key.toLowerCase() === 'configonly' && value === true))
    return false;
  return Object.entries(request).some(
    ([key, value]) =>
      (key.toLowerCase() === 'driver' && value === 'overlay') || (key.toLowerCase() === 'scope' && value === 'swarm'),
  );
}

const bridgeOptions = 'com.docker.network.bridge.';

/**
 * Compose files are written for one machine, and services need networks that all nodes can use. So a stack's network with the driver `bridge` becomes an
 * overlay network, and one on the nodes' own link gets the scope `swarm`.
 */
export function withClusterDriver(request: unknown): unknown {
  const { Driver, Labels, Options, ConfigFrom } = (request ?? {}) as Record<string, unknown>;
  if (typeof Labels !== 'object' || Labels === null || !(stackLabel in Labels)) return request;
  if (Driver === 'macvlan' || Driver === 'ipvlan') return { ...(request as object), Scope: 'swarm' };
  if (Driver !== 'bridge' || ConfigFrom) return request;
  const kept = Object.entries(Options ?? {}).filter(([name]) => !name.startsWith(bridgeOptions));
  return { ...(request as object), Driver: 'overlay', Options: Object.fromEntries(kept) };
}

/** The network as GET /networks shows it. */
export function networkToJSON(network: Network, minor: number): Record<string, unknown> {
  const { Spec } = network;
  const IPAMOptions = isPerNode(network) ? Spec?.IPAMOptions : network.IPAMOptions;
  return {
    Name: Spec?.Name ?? '',
    Id: network.ID,
    Created: network.CreatedAt,
    Scope: 'swarm',
    Driver: driverOf(network),
    ...(minor >= 48 && { EnableIPv4: true }),
    EnableIPv6: hasIPv6(network),
    IPAM: {
      Driver: IPAMOptions?.Driver?.Name || (isPerNode(network) && !IPAMOptions?.Configs.length ? '' : 'default'),
      Options: nullIfEmpty(IPAMOptions?.Driver?.Options),
      Config: (IPAMOptions?.Configs ?? []).map(({ Subnet, Range, Gateway, AuxiliaryAddresses }) => ({
        Subnet,
        ...(Range !== '' && { IPRange: Range }),
        ...(Gateway !== '' && { Gateway }),
        ...(nullIfEmpty(AuxiliaryAddresses) && { AuxiliaryAddresses }),
      })),
    },
    Internal: Spec?.Internal ?? false,
    Attachable: Spec?.Attachable ?? false,
    Ingress: false,
    ConfigFrom: { Network: Spec?.ConfigFrom ?? '' },
    ConfigOnly: false,
    Containers: null,
    Options: nullIfEmpty(Spec?.DriverConfiguration?.Options),
    Labels: nullIfEmpty(Spec?.Labels),
  };
}

/**
 * A cluster's entry for a network that every engine has, such as `host`. Clients look it up before they attach a service to it, and then refer to it
 * by the id in this entry, which is its name.
 */
export function predefinedNetworkJSON(name: string): Record<string, unknown> | undefined {
  if (name !== 'host' && name !== 'bridge') return undefined;
  return {
    Name: name,
    Id: name,
    Created: '0001-01-01T00:00:00Z',
    Scope: 'swarm',
    Driver: name,
    EnableIPv6: false,
    IPAM: { Driver: '', Options: null, Config: [] },
    Internal: false,
    Attachable: false,
    Ingress: false,
    ConfigFrom: { Network: '' },
    ConfigOnly: false,
    Containers: null,
    Options: null,
    Labels: { 'com.docker.swarm.predefined': 'true' },
  };
}

/** What `docker network inspect --verbose` adds: the nodes that carry the network, and its services with their tasks. */
export function verboseNetworkJSON(
  network: Network,
  view: View,
): { Peers: unknown[]; Services: Record<string, unknown> } {
  const peers = new Map<string, { Name: string; IP: string }>();
  const services = new Map<string, VerboseService>();
  for (const task of view.list('Task')) {
    const [cidr, cidr6] = task.NetworksAttachments.find((one) => one.Network?.ID === network.ID)?.Addresses ?? [];
    const node = view.get('Node', task.NodeID);
    if (cidr === undefined || task.Status?.State !== 'running') continue;
    const IP = node?.Status?.Addr ?? '';
    peers.set(task.NodeID, { Name: node?.Description?.Hostname ?? task.NodeID, IP });
    const service = view.get('Service', task.ServiceID);
    const vips = (service?.Endpoint?.VirtualIPs ?? []).filter((one) => one.NetworkID === network.ID);
    const vip = (isOne: (address: string) => boolean) => addressPart(vips.find(({ Addr }) => isOne(Addr))?.Addr ?? '');
    const name = task.OneOff ? '' : task.ServiceName; // it is no backend, like an unmanaged container
    const shown = services.getOrInsertComputed(name, () => ({
      VIP: vip((address) => !looksLikeIPv6(address)),
      // Docker shows but one; what it has not is not there on a network without IPv6 either.
      ...(hasIPv6(network) && { VIPv6: vip(looksLikeIPv6) }),
      Ports: [],
      LocalLBIndex: 0,
      Tasks: [],
    }));
    shown.Tasks.push({
      Name: isNetworkAttachment(task) ? task.Name : `${task.Name}.${task.ID}`,
      EndpointID: task.ID,
      EndpointIP: addressPart(cidr),
      ...(cidr6 !== undefined && { EndpointIPv6: addressPart(cidr6) }),
      Info: { 'Host IP': IP },
    });
  }
  return { Peers: [...peers.values()], Services: Object.fromEntries(services) };
}

interface VerboseService {
  VIP: string;
  VIPv6?: string;
  Ports: string[];
  LocalLBIndex: number;
  Tasks: unknown[];
}

function nullIfEmpty(map: Readonly<Record<string, string>> | undefined): Readonly<Record<string, string>> | null {
  return map === undefined || Object.keys(map).length === 0 ? null : map;
}
