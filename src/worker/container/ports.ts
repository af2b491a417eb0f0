import { isIPv4 } from 'node:net';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { isLoopback } from '../../model/network/ip.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import { httpTargetsOf } from '../../model/service/http-backends.js';
import { engineBindings_max, isIngressPort, publishedPortKey } from '../../model/service/published-ports.js';
import type { PortConfig, Task, TaskAddress } from '../../model/types.js';
import { taskPortRanges } from '../../network/ingress/task-port-ranges.js';
import { directTaskAddress } from '../../network/routes/network-table.js';
import type { Container, HostConfig } from '../engine/container.js';
import { engineOptions } from './engine-options.js';

const protocolOf = (port: Pick<PortConfig, 'Protocol'>) => port.Protocol || 'tcp';

/** Whether the task uses the host's network stack: its ports are then the host's, and none are bound for it. */
export function usesHostNetwork(task: Task): boolean {
  return task.Spec?.Networks.some((network) => network.Target === 'host') ?? false;
}

const loopback = '127.0.0.1';
const { localOnly: loopbackPortRange, public: defaultPublicPortRange, low: lowPortRange } = taskPortRanges;
const rangeOf = ({ first, last }: PortRange) => `${first}-${last}`;

export interface PortRange {
  first: number;
  last: number;
}

/**
 * The engine binds the ingress ports of a task with at most this many. The kernel alone forwards those of others, so that they are closed whenever
 * Shoal's rules are missing.
 */
function boundTargetsLimit(task: Task, node: NodeReachability): number {
  if (node.admitsBoundOnly) return engineBindings_max;
  return needsOpenPorts(node) && !isOnPerNodeNetwork(task) ? 8 : 0; // each binding is a process
}

/** No rule applies to 127.0.0.1, where other daemons of this machine connect. */
const needsOpenPorts = (node: NodeReachability) => isLoopback(node.address);

/** Ports of the node that the kernel forwards to a task without the engine, by `<target port>/<protocol>`. */
export type ForwardedPorts = ReadonlyMap<string, number>;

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
 * Whether other nodes may reach this target outside the tunnel. Not if every published port of the target has
 * host IPs, or if `--publish-addr` binds published ports to another address than the node's.
 */
export function isPublic(
  ports: readonly PortConfig[],
  { address, localAddress = address, balancesInKernel, publishAddress = '' }: NodeReachability,
): boolean {
  const isPublishedElsewhere = balancesInKernel && !['', '0.0.0.0', '::', localAddress].includes(publishAddress);
  return ports.some(({ HostIPs }) => (HostIPs.length === 0 ? !isPublishedElsewhere : HostIPs.some(isUnspecified)));
}

const isUnspecified = (address: string) => address === '0.0.0.0' || address === '::';
export const targetOf = (port: Pick<PortConfig, 'TargetPort' | 'Protocol'>) => `${port.TargetPort}/${protocolOf(port)}`;

/** Whether the task's container has a network stack to which ports can lead. */
export const takesHttpPorts = (task: Task) =>
  !engineOptions(task).HostConfig?.NetworkMode?.startsWith('container:') &&
  !task.Spec?.Networks.some(({ Target }) => Target === 'none');

/** The engine binds ports on the network with the default route alone, which may be a per-node network. */
export const isOnPerNodeNetwork = (task: Task) =>
  task.NetworksAttachments.some(({ Addresses }) => Addresses.length === 0);

/** The ports of the task's service, and those of its HTTP routes as if they were published on loopback: no client may go round the proxy. */
function portsOf(task: Task): readonly PortConfig[] {
  const published = task.Spec?.EndpointPorts ?? [];
  if (!task.Http || !takesHttpPorts(task)) return published;
  const routed = (TargetPort: number) => complete('PortConfig', { Protocol: 'tcp', TargetPort, HostIPs: [loopback] });
  return [...published, ...httpTargetsOf(task).map(routed)];
}

const publishedTargets = (task: Task) => new Set(task.Spec?.EndpointPorts.filter(isIngressPort).map(targetOf));

/** The task's ingress ports by target; a target may be published several times. */
export function ingressTargets(task: Task): Map<string, PortConfig[]> {
  return Map.groupBy(portsOf(task).filter(isIngressPort), targetOf);
}

const kernelForwards = ({ acceptsTunnelTraffic = false, address }: NodeReachability) =>
  acceptsTunnelTraffic && isIPv4(address);

/** Whether the node's kernel can forward ports to the container. */
export function isForwardable(task: Task, container: Container, node: NodeReachability): boolean {
  return kernelForwards(node) && containerAddressOf(task, container) !== '';
}

/** Where the node itself reaches the ports of the container. */
export function localAddressOf(task: Task, container: Container, node: NodeReachability): string {
  return usesHostNetwork(task) ? (node.localAddress ?? node.address) : containerAddressOf(task, container);
}

function containerAddressOf(task: Task, { networks, address }: Container): string {
  return networks.find(({ name }) => name === portsNetwork.name)?.address || (networkAddresses(task)[0] ?? address);
}

/** The addresses at which the engine binds a host-mode port; '' is every address. */
const hostAddresses = ({ HostIPs }: PortConfig, { publishAddress = '' }: NodeReachability) =>
  HostIPs.length === 0 ? [publishAddress] : HostIPs;

/**
 * The engine's port bindings for a task. Host-mode ports are bound as published (PublishedPort 0: any free port). Ingress ports are bound
 * only as `boundTargetsLimit` says, or on a node without the tunnel. Throws `not-supported` if there are too many for such a node.
 */
export function portBindings(task: Task, node: NodeReachability): NonNullable<HostConfig['PortBindings']> {
  const bindings: NonNullable<HostConfig['PortBindings']> = {};
  const all = portsOf(task);
  const targets = Map.groupBy(all.filter(isIngressPort), targetOf);
  const isForwarded = targets.size > boundTargetsLimit(task, node) && kernelForwards(node);
  if (!isForwarded && targets.size > engineBindings_max) {
    throw new ShoalError(
      'not-supported',
      `EndpointSpec.Ports: ${targets.size} target ports need a node with the VXLAN tunnel; this one allows ${engineBindings_max}`,
    );
  }
  for (const port of all) {
    const target = targetOf(port);
    const more = isIngressPort(port) ? [] : hostModeBindings(port, node);
    const ports = targets.get(target);
    // Published twice: one binding serves both.
    if (!isForwarded && ports?.[0] === port) more.push(...ingressBinding(ports, node));
    if (more.length > 0) bindings[target] = [...(bindings[target] ?? []), ...more];
  }
  return bindings;
}

function hostModeBindings(port: PortConfig, node: NodeReachability): { HostIp: string; HostPort: string }[] {
  const HostPort = port.PublishedPort === 0 ? unpublishedRange(protocolOf(port), node, '') : String(port.PublishedPort);
  return hostAddresses(port, node).map((HostIp) => ({ HostIp, HostPort }));
}

/** A range for the engine without published ports; `usual` if none is in its way. */
function unpublishedRange(protocol: string, { freeRange }: NodeReachability, usual: string): string {
  const free = freeRange?.(protocol, defaultPublicPortRange) ?? freeRange?.(protocol, lowPortRange);
  return free === undefined || rangeOf(free) === rangeOf(defaultPublicPortRange) ? usual : rangeOf(free);
}

/** None where services publish the whole range, and the kernel can forward another port. */
function ingressBinding(ports: readonly PortConfig[], node: NodeReachability): { HostIp: string; HostPort: string }[] {
  const { freeRange = (_, within) => within, publicPorts = '' } = node;
  const protocol = protocolOf(ports[0]!);
  const isOpen = isPublic(ports, node) && (!kernelForwards(node) || needsOpenPorts(node));
  const usual = isOpen ? defaultPublicPortRange : loopbackPortRange;
  const free = freeRange(protocol, usual);
  if (free === undefined && kernelForwards(node)) return [];
  if (!isOpen) return [{ HostIp: loopback, HostPort: rangeOf(free ?? usual) }];
  return [{ HostIp: node.localAddress ?? node.address, HostPort: unpublishedRange(protocol, node, publicPorts) }];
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
  balancesInKernel?: boolean;
  /** Default address of published ports; '' is every address. */
  publishAddress?: string;
  publicPorts?: string;
  /** The engine's firewall drops what comes for ports of the container that it has not bound, unless it was started to accept Shoal's mark. */
  admitsBoundOnly?: boolean;
  /** The longest part of a range that no service publishes; undefined if there is too little. Left out: all of it. */
  freeRange?: (protocol: string, within: PortRange) => PortRange | undefined;
}

type Binding = Container['bindings'][number];

/** Whether it was made for load balancers, on loopback. */
const isLoopbackBinding = ({ hostAddress, hostPort }: Binding) =>
  hostAddress === loopback && hostPort >= loopbackPortRange.first;

const bindingsByTarget = ({ bindings }: Container) =>
  Map.groupBy(bindings, (one) => `${one.targetPort}/${one.protocol}`);

/** What the engine has bound for load balancers, by target. */
export function ingressBindings(task: Task, container: Container, node: NodeReachability): Map<string, Binding> {
  const address = node.localAddress ?? node.address;
  const [targets, published] = [ingressTargets(task), publishedTargets(task)];
  const found = new Map<string, Binding>();
  const inHostMode = new Set(task.Spec?.EndpointPorts.filter((port) => !isIngressPort(port)).map(publishedPortKey));
  for (const [target, all] of bindingsByTarget(container)) {
    const bound = all.filter(({ protocol, hostPort }) => !inHostMode.has(`${protocol}/${hostPort}`));
    const isOpen = (one: Binding) => published.has(target) && one.hostAddress === address && !isLoopbackBinding(one);
    const binding = bound.find(isOpen) ?? bound.find(isLoopbackBinding);
    if (binding !== undefined && targets.has(target)) found.set(target, binding);
  }
  return found;
}

/**
 * The addresses of a running task: ingress targets for load balancers, its addresses on overlay networks, and host-mode ports as published.
 */
export function reportedPorts(
  task: Task,
  container: Container,
  node: NodeReachability,
  forwarded: ForwardedPorts = new Map(),
): { addresses: TaskAddress[]; published: PortConfig[] } {
  const { address: nodeAddress, acceptsTunnelTraffic } = node;
  const onHostNetwork = usesHostNetwork(task);
  const addresses = [...new Set(networkAddresses(task))].map(directTaskAddress);
  const containerAddress = localAddressOf(task, container, node);
  const bindings = ingressBindings(task, container, node);
  for (const [target, ports] of ingressTargets(task)) {
    const [{ TargetPort }, binding] = [ports[0]!, bindings.get(target)];
    const Port = onHostNetwork ? TargetPort : (forwarded.get(target) ?? binding?.hostPort);
    if (Port === undefined) continue;
    addresses.push({
      Protocol: protocolOf(ports[0]!),
      TargetPort,
      Host: nodeAddress,
      Port,
      ContainerAddress: acceptsTunnelTraffic ? containerAddress : '',
      LocalOnly: !onHostNetwork && isLocalOnly(ports, binding, node),
    });
  }
  const bound = bindingsByTarget(container);
  const published = (task.Spec?.EndpointPorts ?? []).flatMap((port) => {
    if (isIngressPort(port)) return [];
    if (onHostNetwork) return { ...port, Protocol: protocolOf(port), PublishedPort: port.TargetPort };
    const others = (bound.get(targetOf(port)) ?? []).filter((one) => one !== bindings.get(targetOf(port)));
    return hostModePorts(port, others, hostAddresses(port, node));
  });
  return { addresses, published };
}

function isLocalOnly(ports: readonly PortConfig[], binding: Binding | undefined, node: NodeReachability): boolean {
  if (binding !== undefined && !isLoopbackBinding(binding)) return false;
  return !kernelForwards(node) || !isPublic(ports, node);
}

/** Whether load balancers cannot reach a port, because the engine bound it to an address that the node had before. */
export function hasLostIngressAddress(task: Task, container: Container, node: NodeReachability): boolean {
  if (container.bindings.length === 0) return false;
  const all = task.Spec?.EndpointPorts ?? [];
  const inHostMode = new Set(all.filter((port) => !isIngressPort(port)).map(targetOf));
  const [targets, bindings] = [publishedTargets(task), ingressBindings(task, container, node)];
  // A target whose ingress port is forwarded may have bindings for host mode alone.
  const mayBeForwarded = (target: string) => inHostMode.has(target) && kernelForwards(node);
  return [...bindingsByTarget(container).keys()].some(
    (target) => targets.has(target) && !bindings.has(target) && !mayBeForwarded(target),
  );
}

function networkAddresses(task: Task): string[] {
  return task.NetworksAttachments.flatMap(({ Addresses }) => Addresses.map((cidr) => cidr.replace(/\/.*$/, '')));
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
