import { type LabelMap, labelRow, type Protection, reachingNode } from '../labels/label-row.js';
import { oneOf, refuseValue } from '../labels/label-values.js';
import { contains, formatIP, parseCIDR, parseIP } from '../network/ip.js';
import type { PortConfig, ServiceSpec } from '../types.js';

// The labels of a service's balancer and of its published ports. The table of all labels is labels/label-table.ts.

export const balancerLabels = {
  sticky: labelRow('shoal.lb.sticky', oneOf('ip'), {
    help: 'Sticky sessions: every node sends a client IP address to the same task, as long as the set of tasks does not change',
  }),
  source: labelRow('shoal.lb.source', oneOf('preserve', 'masquerade'), {
    help: 'Source address that tasks see: the client IP ("preserve"), or the IP address of the node that accepted the connection ("masquerade"). Use "masquerade" if responses cannot be routed back otherwise',
    default: 'preserve',
  }),
  drain: labelRow('shoal.lb.drain', oneOf('http', 'wait'), {
    help: 'How to drain HTTP/1 keep-alive connections from a stopping task: close them by rewriting the Connection header ("http"), or leave the traffic unchanged and wait for them to close ("wait")',
    default: 'http',
  }),
  busyPort: labelRow('shoal.lb.busy-port', oneOf('leave', 'take'), {
    help: `What to do when another program listens on a published port: "leave" the port to the program, or "take" new connections while the service has running tasks. "take" needs the kernel load balancer, and clients on the node itself still reach the program. The daemon's own ports are never taken`,
    default: 'leave',
    guide: 'from-docker-swarm.md#migrate-manually-or-to-other-servers',
    ...reachingNode((value) => value === 'take'),
  }),
};

export const isSticky = (labels: LabelMap) => balancerLabels.sticky.read(labels) === 'ip';
export const usesSourceNat = (labels: LabelMap) => balancerLabels.source.read(labels) === 'masquerade';
export const keepsHttpUntouched = (labels: LabelMap) => balancerLabels.drain.read(labels) === 'wait';
export const takesBusyPorts = (labels: LabelMap) => balancerLabels.busyPort.read(labels) === 'take';

/** The fields of a port that its label is found by. */
type PublishedPort = Partial<Pick<PortConfig, 'Protocol' | 'PublishedPort' | 'TargetPort'>>;

const portsPrefix = 'shoal.ports.';
/** Link-local, multicast and reserved addresses: no service can listen on them. */
const unusable = ['fe80::/10', 'ff00::/8', '224.0.0.0/3'].map((cidr) => parseCIDR(cidr)!.block);

/**
 * The labels that can set the addresses at which a port is published, the more specific one first. They name the published port, or the target port
 * where the published one is left to the cluster. A label without a protocol applies to all protocols of its port.
 */
export function portLabelNames({ Protocol, PublishedPort = 0, TargetPort = 0 }: PublishedPort): [string, string] {
  const label = `${portsPrefix}${PublishedPort === 0 ? `target.${TargetPort}` : PublishedPort}`;
  return [`${label}/${Protocol || 'tcp'}`, label];
}

/** The addresses at which valid labels publish the port; none: all addresses of a node. */
export function publishedAddresses(labels: LabelMap, port: PublishedPort): string[] {
  const label = portLabelNames(port).find((name) => labels[name] !== undefined);
  return label === undefined ? [] : parseAddresses(labels[label]!).flatMap(({ address }) => address ?? []);
}

/** Parses comma-separated addresses, IPv6 with or without brackets, without duplicates; `address` is undefined for an invalid one. */
function parseAddresses(text: string): { text: string; address: string | undefined }[] {
  const addresses = text.split(',').map((part) => ({ text: part.trim(), address: parseHostAddress(part.trim()) }));
  return addresses.filter(({ address }, at) => addresses.findIndex((one) => one.address === address) === at);
}

/** An address to publish at, in its canonical form; undefined for an invalid or unusable one. */
export function parseHostAddress(text: string): string | undefined {
  const plain = text.replace(/^\[(.*)\]$/, '$1').replace(/^::ffff:(?=\d+\.)/i, '');
  const address = parseIP(plain);
  return address === undefined || unusable.some((block) => contains(block, address)) ? undefined : formatIP(address);
}

function checkAddresses(text: string): void {
  const wrong = parseAddresses(text).find(({ address }) => address === undefined);
  if (wrong === undefined) return;
  refuseValue(wrong.text, 'comma-separated addresses such as 127.0.0.1,::1', 'is not an IP address to publish at');
}

function portConflict(_: unknown, spec: ServiceSpec, name: string): string | undefined {
  if ([...(spec.TaskTemplate?.Networks ?? []), ...spec.Networks].some(({ Target }) => Target === 'host'))
    return 'has no effect on the network "host": configure the address in the program itself';
  const names = (spec.EndpointSpec?.Ports ?? []).map(portLabelNames);
  if (names.flat().includes(name)) return undefined;
  const known = `labels of published ports: ${names.map(([specific]) => specific).join(', ')}`;
  return `the service does not publish this port (${names.length === 0 ? 'it publishes none' : known}): remove the label as well`;
}

/** Whether a port at these addresses is open on every interface. */
export const isEveryAddress = (addresses: readonly string[]): boolean =>
  addresses.length === 0 || addresses.some((one) => one === '0.0.0.0' || one === '::');

/** Docker's client drops the address in `127.0.0.1:5433:5432`, so an address also follows its target port to another published port. */
const addressProtection: Protection = {
  kept(name, stored, given) {
    const portsOf = ({ EndpointSpec }: ServiceSpec) =>
      (EndpointSpec?.Ports ?? []).map((port) => ({ ...port, Protocol: port.Protocol.toLowerCase() }));
    const labelOf = (labels: LabelMap, port: PublishedPort) => portLabelNames(port).find((one) => one in labels);
    const isPublished = (ports: PublishedPort[], port: PublishedPort) =>
      ports.some((one) => portLabelNames(one)[0] === portLabelNames(port)[0]);
    const [former, ports] = [portsOf(stored), portsOf(given)];
    const limited = former.filter(
      (port) => labelOf(stored.Labels, port) === name && !isEveryAddress(publishedAddresses(stored.Labels, port)),
    );
    const replacesLimited = (port: PublishedPort) =>
      !isPublished(former, port) &&
      limited.some((one) => one.TargetPort === port.TargetPort && !isPublished(ports, one));
    const heirs = ports.filter(
      (port) => !labelOf(given.Labels, port) && (isPublished(limited, port) || replacesLimited(port)),
    );
    const nameFor = (port: PublishedPort) => (portLabelNames(port).includes(name) ? name : portLabelNames(port)[0]);
    return Object.fromEntries(heirs.map((port) => [nameFor(port), stored.Labels[name]!]));
  },
};

export const portLabels = [
  labelRow(`${portsPrefix}PORT`, checkAddresses, {
    pattern: /^shoal\.ports\.[1-9]\d{0,4}(?:\/(?:tcp|udp|sctp))?$/,
    help: 'Publish the port at these addresses of each node only; 0.0.0.0 is every IPv4 address, :: every IPv6 address. PORT may end in /tcp, /udp or /sctp. A change replaces the tasks',
    example: '127.0.0.1,::1',
    guide: 'networking.md#publish-a-port-on-localhost-or-one-ip-address',
    conflict: portConflict,
    protection: addressProtection,
    refusalOfName: (name) =>
      /^shoal\.ports?(?:[./]|$)/.test(name)
        ? `is not a port label; expected ${portsPrefix}<published port> or ${portsPrefix}target.<target port>, optionally with /tcp, /udp or /sctp`
        : undefined,
  }),
  labelRow(`${portsPrefix}target.PORT`, checkAddresses, {
    pattern: /^shoal\.ports\.target\.[1-9]\d{0,4}(?:\/(?:tcp|udp|sctp))?$/,
    help: 'IP addresses on which to publish a target port whose published port the cluster assigns (-p 127.0.0.1::80)',
    example: '127.0.0.1',
    conflict: portConflict,
    protection: addressProtection,
  }),
];
