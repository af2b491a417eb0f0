import type { PortConfig } from '../api-types.js';
import { splitKeyValues } from '../shell-words.js';
import { parseUnsignedInteger } from '../unsigned-integer.js';
import { parseHostAddress, portLabelNames, publishedAddresses } from './shoal-labels.js';

const protocols = ['tcp', 'udp', 'sctp'];
const ports_max = 65_536;

/**
 * Parses `--publish`: `[[ADDRESS:]PUBLISHED[-END]:]TARGET[-END][/PROTOCOL]`, or
 * `target=80,published=8080,protocol=tcp,mode=ingress,ip=127.0.0.1`. Host IPs are returned in `HostIPs`, for `moveHostIPsToLabels`.
 */
export function parsePublish(text: string): PortConfig[] {
  return /^\w+=/.test(text) || text.includes(',') ? [parseLongSyntax(text)] : parseShortSyntax(text);
}

function parseLongSyntax(text: string): PortConfig {
  let [protocol, mode, target, published, address] = ['tcp', 'ingress', 0, 0, ''];
  for (const { key, value, field } of splitKeyValues(text)) {
    if (value === undefined || value === '') throw new Error(`invalid field: ${field}`);
    if (key === 'protocol') protocol = checkProtocol(value.toLowerCase());
    else if (key === 'mode') mode = value.toLowerCase();
    else if (key === 'target') target = parsePort(value, 'target port');
    else if (key === 'published') published = parsePort(value, 'published port');
    else if (key === 'ip' || key === 'host_ip') address = parseHostIP(value);
    else throw new Error(`invalid field key: ${key}; use target, published, protocol, mode or ip`);
  }
  if (mode !== 'ingress' && mode !== 'host')
    throw new Error(`invalid publish mode value (${mode}): must be either 'ingress' or 'host'`);
  if (target === 0) throw new Error(`missing mandatory field "target"`);
  return createPort(protocol, target, published, mode, address);
}

function parseShortSyntax(text: string): PortConfig[] {
  const [hostAndPorts = '', protocolText, ...more] = text.split('/');
  if (more.length > 0) throw new Error(`invalid proto: ${[protocolText, ...more].join('/')}`);
  const protocol = checkProtocol((protocolText ?? 'tcp').toLowerCase());
  const parts = hostAndPorts.split(':');
  const target = parts.pop()!;
  const published = parts.pop() ?? '';
  if (target === '') throw new Error(`no port specified: ${text}<empty>`);
  const targets = parseRange(target, 'containerPort');
  const host = parts.join(':');
  // Same as `docker run`: without brackets the end of an IPv6 address is ambiguous.
  if (host.includes(':') && !host.startsWith('[')) throw new Error(`invalid IP address: ${host}; write [${host}]`);
  const address = parts.length === 0 ? '' : parseHostIP(host);
  if (published === '') return range(targets).map((port) => createPort(protocol, port, 0, 'ingress', address));
  const hosts = parseRange(published, 'hostPort');
  const isOne = targets.start === targets.end; // then the whole range leads to it
  if (!isOne && hosts.end - hosts.start !== targets.end - targets.start) {
    throw new Error(`invalid ranges specified for container and host Ports: ${target} and ${published}`);
  }
  return range(hosts).map((port, at) =>
    createPort(protocol, targets.start + (isOne ? 0 : at), port, 'ingress', address),
  );
}

function createPort(protocol: string, target: number, published: number, mode: string, address: string): PortConfig {
  const port: PortConfig = { Protocol: protocol, TargetPort: target };
  if (published !== 0) port.PublishedPort = published;
  return { ...port, PublishMode: mode, ...(address !== '' && { HostIPs: [address] }) };
}

/** Normalizes a host IP; IPv6 addresses may be in brackets. */
export function parseHostIP(text: string): string {
  const address = parseHostAddress(text);
  if (address === undefined) throw new Error(`invalid IP address: ${text.replace(/^\[|\]$/g, '')}`);
  return address;
}

function checkProtocol(protocol: string): string {
  if (!protocols.includes(protocol)) throw new Error(`invalid proto: ${protocol}; use tcp, udp or sctp`);
  return protocol;
}

function parsePort(text: string, what: string): number {
  const port = parseUnsignedInteger(text, ports_max - 1);
  if (port === undefined) {
    throw new Error(`invalid ${what} (${text}): value must be an integer, 0 to ${ports_max - 1}`);
  }
  return port;
}

function parseRange(text: string, what: string): { start: number; end: number } {
  const match = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text);
  const start = Number(match?.[1]);
  const end = match?.[2] === undefined ? start : Number(match[2]);
  if (match === null || end < start || end >= ports_max) throw new Error(`invalid ${what}: ${text}`);
  return { start, end };
}

function range({ start, end }: { start: number; end: number }): number[] {
  return Array.from({ length: end - start + 1 }, (_none, at) => start + at);
}

/** The identity of a published port, and Docker's sort key. */
export function portKey(port: PortConfig): string {
  return `${port.PublishedPort ?? 0}:${port.TargetPort ?? 0}/${port.Protocol || 'tcp'}/${port.PublishMode || 'ingress'}`;
}

/** Whether a port is one of these, by target port, protocol and mode, as for `--publish-rm`. */
export function matcherOf(removed: readonly PortConfig[]): (port: PortConfig) => boolean {
  const keyOf = (port: PortConfig) => portKey({ ...port, PublishedPort: 0 });
  const keys = new Set(removed.map(keyOf));
  return (port) => keys.has(keyOf(port));
}

/** The ports in order, each once. Throws when two use the same published port. */
export function mergePorts(ports: readonly PortConfig[]): PortConfig[] {
  const merged = new Map(ports.map((port) => [portKey(port), port]));
  const published = new Map<string, PortConfig>();
  for (const port of merged.values()) {
    if (!port.PublishedPort) continue;
    const claim = `${port.PublishedPort}/${port.Protocol || 'tcp'}`;
    const other = published.get(claim);
    if (other !== undefined) throw new Error(`conflicting port mapping between ${portKey(port)} and ${portKey(other)}`);
    published.set(claim, port);
  }
  return [...merged].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, port]) => port);
}

/**
 * Docker's API has no host IPs for services, so they are stored in labels. Returns the ports without `HostIPs` and the
 * extended `labels`. A port may occur once per host IP. Throws for conflicts: a port that is also published on all addresses, or `labels` with
 * other addresses.
 */
export function moveHostIPsToLabels(
  ports: readonly PortConfig[],
  labels: Readonly<Record<string, string>>,
): { ports: PortConfig[]; labels: Record<string, string> } {
  const published: { port: PortConfig; addresses: Set<string> }[] = [];
  const limited = new Map<string, Set<string>>();
  for (const { HostIPs = [], ...port } of ports) {
    const known = HostIPs.length === 0 ? undefined : limited.get(portKey(port));
    const addresses = known ?? new Set();
    for (const address of HostIPs) addresses.add(address);
    if (known !== undefined) continue;
    published.push({ port, addresses });
    if (addresses.size > 0) limited.set(portKey(port), addresses);
  }
  const lists = new Map<string, string>();
  const more: Record<string, string> = {};
  for (const { port, addresses } of published) {
    const [label] = portLabelNames(port);
    const name = port.PublishedPort || port.TargetPort;
    const list = [...addresses].join(',');
    const other = lists.get(label) ?? list;
    if (other !== list) {
      const both = [list, other].sort().reverse();
      throw new Error(
        `port ${name} is published on ${both.map((one) => one || 'every address').join(' and on ')}: specify only one of them`,
      );
    }
    lists.set(label, list);
    if (list === '') continue;
    const labelled = publishedAddresses(labels, port);
    if (labelled.length === 0) more[label] = list;
    else if (labelled.length !== addresses.size || labelled.some((address) => !addresses.has(address))) {
      throw new Error(
        `port ${name} is published on ${list}, but a label has it on ${labelled.join(',')}: specify only one of them`,
      );
    }
  }
  return { ports: published.map(({ port }) => port), labels: { ...labels, ...more } };
}

/** Removes the host IPs of the selected ports from the labels. Ports that shared a label with them get their own. */
export function removeHostIPLabels(
  labels: Readonly<Record<string, string>>,
  ports: readonly PortConfig[],
  isSelected: (port: PortConfig) => boolean,
): Record<string, string> {
  const remaining = { ...labels };
  const selected = new Set(ports.filter(isSelected).flatMap(portLabelNames));
  for (const name of selected) delete remaining[name];
  for (const port of ports.filter((one) => !isSelected(one))) {
    const name = portLabelNames(port).find((one) => labels[one] !== undefined);
    if (name !== undefined && remaining[name] === undefined) remaining[portLabelNames(port)[0]!] = labels[name]!;
  }
  return remaining;
}

/** The host IPs of a port for display; `*` for all addresses. */
export function formatHostIPs({ HostIPs: addresses = [] }: PortConfig): string[] {
  return addresses.length === 0 ? ['*'] : addresses.map((one) => (one.includes(':') ? `[${one}]` : one));
}

/** Whether a port is published at all IPv4 addresses of a node. */
export const isEverywhere = ({ HostIPs }: { HostIPs: readonly string[] }): boolean =>
  HostIPs.length === 0 || HostIPs.includes('0.0.0.0');
