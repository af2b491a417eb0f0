import { isIngressPort } from '../../model/service/published-ports.js';
import type { PortConfig, Task, TaskAddress } from '../../model/types.js';
import { directTaskAddress } from '../../network/routes/network-table.js';
import type { Container, HostConfig } from '../engine/container.js';

const protocolOf = (port: PortConfig) => port.Protocol || 'tcp';

/** Whether the task uses the host's network stack: its ports are then the host's, and none are bound for it. */
export function usesHostNetwork(task: Task): boolean {
  return task.Spec?.Networks.some((network) => network.Target === 'host') ?? false;
}

const loopback = '127.0.0.1';
/**
 * Host ports that load balancers connect to: on loopback, and on the node's address. Traffic through the tunnel distinguishes them by port
 * number only, so the ranges must not overlap. The second one is Linux's default range of ephemeral ports.
 */
const loopbackPortRange = { first: 61_000, last: 65_535 };
const defaultPublicPortRange = { first: 32_768, last: 60_999 };
const rangeOf = ({ first, last }: typeof loopbackPortRange) => `${first}-${last}`;

/**
 * The range from which the engine must choose ports on the node's address. '' leaves it to the engine, which uses the system's range
 * (`systemPorts`: the content of `net.ipv4.ip_local_port_range`), unless that overlaps the loopback range. An engine that cannot read the
 * system's range uses 49153 to 65535.
 */
export function publicPortRange(systemPorts: string | undefined): string {
  const last = Number(systemPorts?.trim().split(/\s+/)[1]);
  return last < loopbackPortRange.first ? '' : rangeOf(defaultPublicPortRange);
}

/**
 * Whether any client of the node may use the port that load balancers use for this target. Not if every published port of the target has
 * host IPs, or if `--publish-addr` binds published ports to another address than the node's.
 */
function isPublic(
  task: Task,
  target: string,
  { address, localAddress = address, acceptsTunnelTraffic, publishAddress = '' }: NodeReachability,
): boolean {
  const isPublishedElsewhere = acceptsTunnelTraffic && !['', '0.0.0.0', '::', localAddress].includes(publishAddress);
  const ports = (task.Spec?.EndpointPorts ?? []).filter((port) => isIngressPort(port) && targetOf(port) === target);
  return ports.some(({ HostIPs }) => (HostIPs.length === 0 ? !isPublishedElsewhere : HostIPs.some(isUnspecified)));
}

const isUnspecified = (address: string) => address === '0.0.0.0' || address === '::';
const targetOf = (port: PortConfig) => `${port.TargetPort}/${protocolOf(port)}`;

/** The addresses at which the engine binds a host-mode port; '' is every address. */
const hostAddresses = ({ HostIPs }: PortConfig, { publishAddress = '' }: NodeReachability) =>
  HostIPs.length === 0 ? [publishAddress] : HostIPs;

/**
 * The engine's port bindings for a task. Host-mode ports are bound as published (PublishedPort 0: any free port). Ingress ports are bound
 * to a free port of the node's address, where the load balancers of all nodes connect, or of loopback if the port is not public.
 */
export function portBindings(task: Task, node: NodeReachability): NonNullable<HostConfig['PortBindings']> {
  const bindings: NonNullable<HostConfig['PortBindings']> = {};
  const ingress = new Set<string>();
  for (const port of task.Spec?.EndpointPorts ?? []) {
    const target = targetOf(port);
    if (isIngressPort(port)) {
      if (ingress.has(target)) continue; // published twice: one binding serves both
      ingress.add(target);
    }
    bindings[target] ??= [];
    if (!isIngressPort(port)) {
      const HostPort = port.PublishedPort === 0 ? '' : String(port.PublishedPort);
      bindings[target].push(...hostAddresses(port, node).map((HostIp) => ({ HostIp, HostPort })));
    } else if (isPublic(task, target, node))
      bindings[target].push({ HostIp: node.localAddress ?? node.address, HostPort: node.publicPorts ?? '' });
    else bindings[target].push({ HostIp: loopback, HostPort: rangeOf(loopbackPortRange) });
  }
  return bindings;
}

/**
 * How load balancers reach tasks on a node. `address`: for other nodes; `acceptsTunnelTraffic`: the kernel forwards tunnel traffic to
 * tasks.
 */
export interface NodeReachability {
  address: string;
  /** The machine's own address behind `address`, which differs behind NAT. */
  localAddress?: string;
  acceptsTunnelTraffic?: boolean;
  /** Default address of published ports; '' is every address. */
  publishAddress?: string;
  publicPorts?: string;
}

type Binding = Container['bindings'][number];

/** Whether it was made for load balancers, on loopback. */
const isLoopbackBinding = ({ hostAddress, hostPort }: Binding) =>
  hostAddress === loopback && hostPort >= loopbackPortRange.first;

/**
 * The addresses of a running task: ingress targets for load balancers, its addresses on overlay networks, and host-mode ports as published.
 */
export function reportedPorts(
  task: Task,
  container: Container,
  node: NodeReachability,
): { addresses: TaskAddress[]; published: PortConfig[] } {
  const { address: nodeAddress, localAddress = nodeAddress, acceptsTunnelTraffic } = node;
  const addresses = new Map<string, TaskAddress>();
  const published: PortConfig[] = [];
  const onHostNetwork = usesHostNetwork(task);
  for (const address of networkAddresses(task)) addresses.set(address, directTaskAddress(address));
  const containerAddress = onHostNetwork ? localAddress : (networkAddresses(task)[0] ?? container.address);
  for (const port of task.Spec?.EndpointPorts ?? []) {
    const protocol = protocolOf(port);
    const bound = container.bindings.filter(
      (binding) => binding.targetPort === port.TargetPort && binding.protocol === protocol,
    );
    const publicBinding = bound.find((one) => one.hostAddress === localAddress && !isLoopbackBinding(one));
    const ingressBinding = isIngressTarget(task, targetOf(port))
      ? (publicBinding ?? bound.find(isLoopbackBinding))
      : undefined;
    if (!isIngressPort(port)) {
      const others = bound.filter((one) => one !== ingressBinding);
      if (onHostNetwork) published.push({ ...port, Protocol: protocol, PublishedPort: port.TargetPort });
      else published.push(...hostModePorts(port, others, hostAddresses(port, node)));
      continue;
    }
    const hostPort = onHostNetwork ? port.TargetPort : ingressBinding?.hostPort;
    if (hostPort === undefined) continue;
    addresses.set(`${port.TargetPort}/${protocol}`, {
      Protocol: protocol,
      TargetPort: port.TargetPort,
      Host: nodeAddress,
      Port: hostPort,
      ContainerAddress: acceptsTunnelTraffic ? containerAddress : '',
      LocalOnly: !onHostNetwork && publicBinding === undefined,
    });
  }
  return { addresses: [...addresses.values()], published };
}

/** Whether load balancers cannot reach a port, because the engine bound it to an address that the node had before. */
export function hasLostIngressAddress(task: Task, container: Container, node: NodeReachability): boolean {
  const address = node.localAddress ?? node.address;
  return (task.Spec?.EndpointPorts ?? []).filter(isIngressPort).some((port) => {
    const bound = container.bindings.filter((one) => `${one.targetPort}/${one.protocol}` === targetOf(port));
    return bound.length > 0 && !bound.some((one) => one.hostAddress === address || isLoopbackBinding(one));
  });
}

function networkAddresses(task: Task): string[] {
  return task.NetworksAttachments.flatMap(({ Addresses }) => Addresses.map((cidr) => cidr.replace(/\/.*$/, '')));
}

function isIngressTarget(task: Task, target: string): boolean {
  return task.Spec?.EndpointPorts.some((port) => isIngressPort(port) && targetOf(port) === target) ?? false;
}

/** One entry per port, unless the engine chose different ports for different addresses. */
function hostModePorts(port: PortConfig, bound: readonly Binding[], addresses: readonly string[]): PortConfig[] {
  const found = new Map<number, string[]>();
  for (const { hostAddress, hostPort } of bound) {
    if (port.PublishedPort !== 0 && hostPort !== port.PublishedPort) continue;
    // The engine reports bindings to every address as 0.0.0.0 and ::. Without an address it may use its own default (`dockerd --ip`).
    const isEverywhere = isUnspecified(hostAddress) && !addresses.includes(hostAddress);
    if (!isEverywhere && !addresses.includes('') && !addresses.includes(hostAddress)) continue;
    found.set(hostPort, [...(found.get(hostPort) ?? []), ...(isEverywhere ? [] : [hostAddress])]);
  }
  return [...found].map(([PublishedPort, HostIPs]) => ({
    ...port,
    Protocol: protocolOf(port),
    PublishedPort,
    HostIPs,
  }));
}
