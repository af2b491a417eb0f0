import { networkInterfaces } from 'node:os';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { formatBlock, formatIP } from '../../model/network/ip.js';
import { subnetsOf } from '../../model/network/subnets.js';
import type { Runtime } from '../../model/runtime.js';
import type { Network, NodeHostNetwork } from '../../model/types.js';
import { readResolvConf } from '../../network/dns/resolv-conf.js';
import {
  type HostRoute,
  isShoalDevice,
  listRoutesArgs,
  parseHostRoute,
  singleAddressRoute,
} from '../../network/host/host-routes.js';
import { conflictsWith, HostSubnets } from '../../network/host/host-subnets.js';
import { ownInterfaceAddresses } from '../../network/host/machine-addresses.js';
import type { KernelTools } from '../../network/tools/kernel-tools.js';
import type { DnsDefaults } from './engine-dns.js';

export interface HostNetworkOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  /** Used for reading only. */
  tools: Pick<KernelTools, 'run'>;
  /** Addresses of the host's name servers, which may be outside its subnets in clouds. */
  nameservers?: () => Promise<readonly string[]>;
  /** What containers without DNS settings of their own get. */
  dnsDefaults?: () => Promise<DnsDefaults>;
  /** IPv4 addresses of the host's devices. */
  addresses?: () => readonly string[];
  /** CIDR subnets whose packets another program's firewall drops unless they arrive on its own device. */
  filteredSubnets?: () => Promise<readonly string[]>;
  /** Differs once devices, routes or firewall rules have changed; undefined, or left out, while that is not known. */
  changes?: () => number | undefined;
}

/** Routes may change at any time, for instance when a VPN connects. */
const interval_ms_min = 10_000;
/** Listing takes at most 1 % of the time: a router may have a million routes. */
const intervalPerDuration = 100;
/** Name servers change unnoticed. */
const unchangedInterval_ms = 60_000;

/** Tracks the subnets that the host uses, so that overlay networks avoid them. */
export class HostNetwork {
  private reading: Promise<void> | undefined;
  private known: NodeHostNetwork | null = null;
  private failure = '';
  /** The last time that everything was read, and `changes` then. */
  private last: { at_ms: number; changes: number | undefined } = {
    at_ms: Number.NEGATIVE_INFINITY,
    changes: undefined,
  };
  private cancel = () => {};
  private isClosed = false;
  /** Called when the result of `describe` changes. */
  onChange: () => void = () => {};
  /** Networks that have bridges on this node. */
  bridged: () => readonly Network[] = () => [];
  /** Overlaps that were already logged. */
  private warned = new Set<string>();

  constructor(private readonly options: HostNetworkOptions) {}

  get dnsDefaults(): HostNetworkOptions['dnsDefaults'] {
    return this.options.dnsDefaults;
  }

  /** At most one interval old; null if the routes could never be read. Never rejects. */
  async describe(): Promise<NodeHostNetwork | null> {
    this.reading ??= this.read();
    await this.reading;
    return this.known;
  }

  /**
   * Checks a network before its bridges are created. Throws `not-supported` if its subnets overlap addresses or routes of the host, or
   * contain the address of one of `nodes`.
   */
  async checkSubnets(network: Network, nodes: readonly string[]): Promise<void> {
    let overlap: string | undefined;
    const check = (route: HostRoute) => {
      overlap ??= overlapOf(network, route);
    };
    await this.listRoutes(check);
    routesTo(nodes, 'node').forEach(check);
    if (overlap !== undefined) throw new ShoalError('not-supported', `network ${network.Spec?.Name}: ${overlap}`);
  }

  close(): void {
    this.isClosed = true;
    this.cancel();
  }

  private async read(): Promise<void> {
    const { clock, log } = this.options;
    const start_ms = clock.monotonic();
    const changes = this.options.changes?.();
    const isSame = changes !== undefined && changes === this.last.changes && this.failure === '';
    if (isSame && start_ms - this.last.at_ms < unchangedInterval_ms) return this.scheduleRead(interval_ms_min);
    this.last = { at_ms: start_ms, changes };
    try {
      const found = await this.list();
      const isChanged = this.known !== null && JSON.stringify(found) !== JSON.stringify(this.known);
      this.known = found;
      this.failure = '';
      if (isChanged && !this.isClosed) this.onChange();
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.failure) log.warn("could not list the host's routes", { reason });
      this.failure = reason;
    }
    this.options.limitations?.set('host-routes-unknown', this.failure);
    this.scheduleRead(Math.max(interval_ms_min, (clock.monotonic() - start_ms) * intervalPerDuration));
  }

  private scheduleRead(delay_ms: number): void {
    if (!this.isClosed) this.cancel = this.options.clock.after(delay_ms, () => void this.read());
  }

  private async listRoutes(add: (route: HostRoute) => void): Promise<void> {
    await listHostRoutes(this.options.tools, add);
    routesTo((await this.options.nameservers?.()) ?? [], 'nameserver').forEach(add);
  }

  private async list(): Promise<NodeHostNetwork> {
    const subnets = new HostSubnets();
    const bridged = this.bridged();
    const overlaps = new Map<string, string>(); // by network and device, one reason each
    await this.listRoutes((route) => {
      subnets.add(route);
      for (const network of bridged) {
        const overlap = overlapOf(network, route);
        const key = `${network.ID} ${route.device}`;
        if (overlap !== undefined && !overlaps.has(key)) overlaps.set(key, `network ${network.Spec?.Name}: ${overlap}`);
      }
    });
    for (const [key, reason] of overlaps) {
      if (!this.warned.has(key)) this.options.log.warn('a network overlaps subnets of this host', { reason });
    }
    this.warned = new Set(overlaps.keys());
    const networkIDs = Array.from(overlaps.keys(), (key) => key.split(' ')[0]!);
    this.options.limitations?.set('subnet-overlap', [...overlaps.values()].join('; '), networkIDs);
    for (const cidr of (await this.options.filteredSubnets?.()) ?? []) {
      const route = parseHostRoute(cidr);
      if (route !== undefined) subnets.add(route);
    }
    return {
      Subnets: subnets.list().map(formatBlock),
      SummaryRoutes: subnets.listSummaries().map(formatBlock),
      Addresses: [...(this.options.addresses?.() ?? [])],
    };
  }
}

function routesTo(addresses: readonly string[], kind: HostRoute['kind']): HostRoute[] {
  return addresses.flatMap((address) => singleAddressRoute(address, kind) ?? []);
}

/** Describes how a subnet of the network overlaps the host's route; undefined if none does. */
function overlapOf(network: Network, route: HostRoute): string | undefined {
  const block = subnetsOf(network).find(({ block: subnet }) => conflictsWith(subnet, route));
  if (block === undefined) return undefined;
  const subnet = `subnet ${formatBlock(block.block)}`;
  if (route.kind === 'node') return `${subnet} contains ${formatIP(route.subnet.first)}, the address of another node`;
  if (route.kind === 'nameserver')
    return `${subnet} contains ${formatIP(route.subnet.first)}, a DNS server of this host`;
  const device = route.device === '' ? '' : ` on ${route.device}`;
  return `${subnet} overlaps ${formatBlock(route.subnet)}, which this host uses${device}`;
}

/** Hosts that are not routers have fewer. */
const addresses_max = 64;

/** IPv4 addresses of the host's own devices, sorted. */
export function hostAddresses(): string[] {
  const addresses = ownInterfaceAddresses().filter(({ family, internal }) => family === 'IPv4' && !internal);
  return [...new Set(addresses.map(({ address }) => address))].sort().slice(0, addresses_max);
}

/** The second file is where systemd-resolved lists its upstream servers; the first one then names only itself. */
const resolvConfs = ['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf'];

/** The host's name servers, including the upstream servers of a local resolver. */
export async function hostNameservers(): Promise<string[]> {
  const files = await Promise.all(resolvConfs.map((path) => readResolvConf(path)));
  return [...new Set(files.flatMap(({ Nameservers }) => Nameservers.map((address) => address.replace(/%.*/, ''))))];
}

/** Calls back for each route of the host; without `ip`, for the subnets of its interfaces. Throws the errors of the tools. */
export async function listHostRoutes(tools: Pick<KernelTools, 'run'>, add: (route: HostRoute) => void): Promise<void> {
  try {
    await tools.run('ip', listRoutesArgs, '', (line) => {
      const route = parseHostRoute(line);
      if (route !== undefined) add(route);
      return false;
    });
  } catch (error) {
    if (codeOf(error) !== 'not-found') throw error;
    for (const route of routesOfInterfaces()) add(route);
  }
}

function routesOfInterfaces(): HostRoute[] {
  return Object.entries(networkInterfaces()).flatMap(([device, addresses = []]) =>
    isShoalDevice(device)
      ? []
      : addresses.flatMap(({ cidr }) => parseHostRoute(`${cidr ?? ''} dev ${device} proto kernel scope link`) ?? []),
  );
}
