import { isIP, isIPv4 } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';
import { ShoalError } from '../../model/errors.js';
import { defaultClusterPort } from '../../model/node/cluster-port.js';
import { type NetworkDevices, systemDevices } from './network-devices.js';

export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

export interface HostPort {
  host: string;
  port: number;
}

/** The listen address that Docker's command line sends by default; the daemon's own setting then applies. */
const clientDefaults = ['', `0.0.0.0:${defaultClusterPort}`];

// The refusals below are Docker's (moby daemon/cluster/listen_addr.go).
const invalidListen =
  'listen address must be an IP address or network interface (with optional port number) (ListenAddr)';
const invalidAdvertise =
  'advertise address must be a non-zero IP address or network interface (with optional port number) (AdvertiseAddr)';
const invalidDataPath = 'must specify a valid IP address or interface name (DataPathAddr)';
const advice = ' - specify one with --advertise-addr';

const invalid = (message: string) => new ShoalError('invalid-argument', message);

/** Takes `host`, `host:port`, `[v6]`, `[v6]:port` or a plain IPv6 address apart. Throws `invalid-argument` saying `complaint`. */
export function splitHostPort(text: string, port: number, error: string): HostPort {
  if (isIP(text)) return { host: text, port };
  const parts = /^(?:\[([0-9A-Fa-f:.]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(text);
  const given = parts?.[3] === undefined ? port : Number(parts[3]);
  if (parts === null || given > 65_535) throw invalid(error);
  return { host: parts[1] ?? parts[2]!, port: given };
}

/** Rejects port 0: the port would change with each start, and other nodes could not find it. */
function checkPort(port: number, field: string): void {
  if (port === 0) throw invalid(`the port must be from 1 to 65535 (${field})`);
}

/** Whether it stands for all addresses of the machine. */
export function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || /^[0:]+$/.test(host);
}

/** The one address of a network interface, IPv4 before IPv6. */
function addressOfInterface(name: string, interfaces: Interfaces): string | undefined {
  const addresses = byDevice(interfaces).get(name);
  if (addresses === undefined) return undefined;
  for (const family of ['IPv4', 'IPv6'] as const) {
    const found = addresses.filter((address) => address.family === family && !isLinkLocal(address));
    if (found.length > 1) {
      throw invalid(
        `interface ${name} has more than one ${family} address (${found[0]!.address} and ${found[1]!.address})`,
      );
    }
    if (found.length === 1) return found[0]!.address;
  }
  throw invalid(`interface ${name} has no usable IPv4 or IPv6 address`);
}

/** The label of deploy/stacks/floating-ip. Such an address moves to other machines, so it cannot stand for this one. */
const isFloatingLabel = (name: string) => name.endsWith(':vip');

/** An address with a label of its own comes under a name of its own: `eth0:1`. */
function byDevice(interfaces: Interfaces): Map<string, NetworkInterfaceInfo[]> {
  const devices = new Map<string, NetworkInterfaceInfo[]>();
  for (const [name, addresses = []] of Object.entries(interfaces)) {
    if (isFloatingLabel(name)) continue;
    devices.getOrInsert(name.replace(/:.*/, ''), []).push(...addresses);
  }
  return devices;
}

/** Of one link alone (RFC 3927, RFC 4291): of no use to machines elsewhere. */
function isLinkLocal({ family, address }: NetworkInterfaceInfo): boolean {
  return family === 'IPv6' ? /^fe[89ab]/i.test(address) : address.startsWith('169.254.');
}

/** Devices of networks that are on this machine alone: those of engines, of other programs for containers and virtual machines, and Shoal's. */
export function isContainerDevice(name: string): boolean {
  return /^(docker\d|docker_gwbridge$|br-[\da-f]{12}$|veth|virbr|lxcbr|lxdbr|podman|cni|cali|flannel|kube-|shoal_ports$|shl\d|sh[vw]\d)/.test(
    name,
  );
}

interface DeviceAddress {
  name: string;
  address: string;
}

/**
 * The machine's one address, or a refusal in Docker's words when it has none or several. Hardware goes before bridges, bonds, VLANs and VPNs; where
 * only these have addresses, that of the default route before the others.
 */
function onlySystemAddress(interfaces: Interfaces, links: NetworkDevices): string {
  for (const family of ['IPv4', 'IPv6'] as const) {
    const all = [...byDevice(interfaces)].flatMap(([name, addresses]) =>
      addresses
        .filter((address) => !address.internal && address.family === family && !isLinkLocal(address))
        .map(({ address }) => ({ name, address })),
    );
    const [one, two] = candidates(all, family, links);
    if (one !== undefined && two !== undefined) {
      const where =
        one.name === two.name
          ? `interface ${one.name} (${one.address} and ${two.address})`
          : `different interfaces (${one.address} on ${one.name} and ${two.address} on ${two.name})`;
      throw invalid(
        `could not choose an IP address to advertise since this system has multiple addresses on ${where}${advice}`,
      );
    }
    if (one !== undefined) return one.address;
  }
  throw invalid(`could not find the system's IP address${advice}`);
}

function candidates(all: readonly DeviceAddress[], family: 'IPv4' | 'IPv6', links: NetworkDevices): DeviceAddress[] {
  const physical = all.filter(({ name }) => links.isPhysical(name));
  if (physical.length > 0) return physical;
  const ofDefaultRoute = links.defaultRouteDevice(family);
  const byDefaultRoute = all.filter(({ name }) => name === ofDefaultRoute);
  return byDefaultRoute.length > 0 ? byDefaultRoute : all.filter(({ name }) => !isContainerDevice(name));
}

/** Where the cluster port listens: the requested address, else the daemon's setting. The name of an interface stands for its address. */
export function resolveListenAddress(requested: string, configured: string, interfaces: Interfaces): HostPort {
  const { host, port } = splitHostPort(
    clientDefaults.includes(requested) ? configured : requested,
    defaultClusterPort,
    invalidListen,
  );
  const address = isIP(host) ? host : addressOfInterface(host, interfaces);
  if (address === undefined) throw invalid(invalidListen);
  checkPort(port, 'ListenAddr');
  return { host: address, port };
}

/**
 * The address that other nodes are told: what was asked for, else the daemon's setting, else the listen address when it is one
 * of the machine's, else `seen` (the address by which we reached the cluster, when joining), else the machine's only address.
 */
export function resolveAdvertiseAddress(
  requested: string,
  configured: string,
  listen: HostPort,
  interfaces: Interfaces,
  observed?: string,
  links = systemDevices,
): HostPort {
  const text = requested || configured;
  if (text !== '') {
    const { host, port } = splitHostPort(text, listen.port, invalidAdvertise);
    const address = isIP(host) ? host : addressOfInterface(host, interfaces);
    if (address === undefined || isUnspecified(address)) throw invalid(invalidAdvertise);
    checkPort(port, 'AdvertiseAddr');
    return { host: address, port };
  }
  if (!isUnspecified(listen.host)) return listen;
  return { host: observed ?? onlySystemAddress(interfaces, links), port: listen.port };
}

/** Addresses of managers to join, as `host`, `host:port` or `tcp://host:port`. Throws `invalid-argument` that names the one that is none. */
export function parseRemoteAddresses(requested: readonly string[]): HostPort[] {
  return requested.map((text, at) => {
    const error = `RemoteAddrs[${at}]: must be HOST or HOST:PORT`;
    const remote = splitHostPort(text.replace(/^tcp:\/\//, ''), defaultClusterPort, error);
    const isName = /^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,252}[A-Za-z0-9])?$/.test(remote.host);
    if (remote.port === 0 || (isIP(remote.host) === 0 && !isName)) throw invalid(error);
    return remote;
  });
}

/** The IPv4 address for traffic between containers; '' when none was asked for. Throws `not-supported` for an IPv6 address. */
export function resolveDataPathAddress(requested: string, interfaces: Interfaces): string {
  if (requested === '') return '';
  const address = isIP(requested) ? requested : addressOfInterface(requested, interfaces);
  if (address === undefined || isUnspecified(address)) throw invalid(invalidDataPath);
  if (!isIPv4(address)) {
    throw new ShoalError(
      'not-supported',
      `overlay networks use IPv4: ${address} is not an IPv4 address (DataPathAddr)`,
    );
  }
  return address;
}
