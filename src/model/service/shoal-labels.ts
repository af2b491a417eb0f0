import { type AddressBlock, contains, formatIP, parseCIDR, parseIP } from '../network/ip.js';
import type { PortConfig } from '../types.js';
import { checkOneOf, fail, quotedValue } from '../validate/check.js';

// Features that Docker does not have are requested by labels of a service, `shoal.*`: all of them are read here.

const stickyLabel = 'shoal.lb.sticky';
const sourceLabel = 'shoal.lb.source';
const drainLabel = 'shoal.lb.drain';
/** See `takesBusyPorts`. */
export const busyPortLabel = 'shoal.lb.busy-port';

/** Whether connections of one client address go to the same task. */
export function isSticky(labels: Readonly<Record<string, string>>): boolean {
  return labels[stickyLabel] === 'ip';
}

/** Whether tasks see the address of the node that a client connected to, not the client's: for replies that could not be routed back. */
export function usesSourceNat(labels: Readonly<Record<string, string>>): boolean {
  return labels[sourceLabel] === 'masquerade';
}

/** Whether HTTP traffic is never modified: otherwise, servers of stopping tasks are made to close keep-alive connections. */
export function keepsHttpUntouched(labels: Readonly<Record<string, string>>): boolean {
  return labels[drainLabel] === 'wait';
}

/** Whether new connections come to the service also on nodes where another program listens on its published port: to replace that program. */
export function takesBusyPorts(labels: Readonly<Record<string, string>>): boolean {
  return labels[busyPortLabel] === 'take';
}

/** Throws `invalid-argument` on an unknown value. */
export function validateShoalLabels(where: string, labels: Readonly<Record<string, string>>): void {
  const sticky = labels[stickyLabel];
  if (sticky !== undefined) checkOneOf(`${where}["${stickyLabel}"]`, sticky, ['ip']);
  const source = labels[sourceLabel];
  if (source !== undefined) checkOneOf(`${where}["${sourceLabel}"]`, source, ['preserve', 'masquerade']);
  const drain = labels[drainLabel];
  if (drain !== undefined) checkOneOf(`${where}["${drainLabel}"]`, drain, ['http', 'wait']);
  const busyPort = labels[busyPortLabel];
  if (busyPort !== undefined) checkOneOf(`${where}["${busyPortLabel}"]`, busyPort, ['leave', 'take']);
}

/** The fields of a port that its label is found by. */
type PublishedPort = Partial<Pick<PortConfig, 'Protocol' | 'PublishedPort' | 'TargetPort'>>;

const portsPrefix = 'shoal.ports.';
const portLabelForm = /^shoal\.ports\.(?:target\.)?[1-9]\d{0,4}(?:\/(?:tcp|udp|sctp))?$/;
/** Link-local, multicast and reserved addresses: no service can listen on them. */
const unusableBlocks = ['fe80::/10', 'ff00::/8', '224.0.0.0/3'];
let unusable: readonly AddressBlock[] | undefined; // parsed when first needed: most commands never need it

/**
 * The labels that can set the addresses at which a port is published, the more specific one first. They name the published port, or the target port
 * where the published one is left to the cluster. A label without a protocol applies to all protocols of its port.
 */
export function portLabelNames({ Protocol, PublishedPort = 0, TargetPort = 0 }: PublishedPort): [string, string] {
  const label = `${portsPrefix}${PublishedPort === 0 ? `target.${TargetPort}` : PublishedPort}`;
  return [`${label}/${Protocol || 'tcp'}`, label];
}

/** The addresses at which valid labels publish the port; none: all addresses of a node. */
export function publishedAddresses(labels: Readonly<Record<string, string>>, port: PublishedPort): string[] {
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
  unusable ??= unusableBlocks.map((cidr) => parseCIDR(cidr)!.block);
  return address === undefined || unusable.some((block) => contains(block, address)) ? undefined : formatIP(address);
}

/**
 * Throws `invalid-argument` on a label that is malformed, names a port that the service does not publish, or cannot take effect
 * (`onHostNetwork`: tasks use the network of their node).
 */
export function validatePortLabels(
  where: string,
  labels: Readonly<Record<string, string>>,
  ports: readonly PublishedPort[],
  onHost = false,
): void {
  const known = new Set(ports.flatMap(portLabelNames));
  for (const [name, value] of Object.entries(labels)) {
    if (!/^shoal\.ports?(?:[./]|$)/.test(name)) continue;
    const path = `${where}[${quotedValue(name)}]`;
    if (!portLabelForm.test(name)) {
      fail(
        path,
        `is not a port label; expected ${portsPrefix}<published port> or ${portsPrefix}target.<target port>, optionally with /tcp, /udp or /sctp`,
      );
    }
    const wrong = parseAddresses(value).find(({ address }) => address === undefined);
    if (wrong !== undefined) {
      fail(
        path,
        `${quotedValue(wrong.text)} is not an IP address to publish at; expected comma-separated addresses such as 127.0.0.1,::1`,
      );
    }
    if (onHost) fail(path, 'has no effect on the network "host": configure the address in the program itself');
    if (!known.has(name))
      fail(path, `the service does not publish this port (${portsIn(ports)}): remove the label as well`);
  }
}

function portsIn(ports: readonly PublishedPort[]): string {
  const labels = ports.map((port) => portLabelNames(port)[0]);
  return labels.length === 0 ? 'it publishes none' : `labels of published ports: ${labels.join(', ')}`;
}
