import { messageOf } from '../../model/errors.js';
import {
  type AddressBlock,
  blockContaining,
  contains,
  familyOf,
  formatBlock,
  overlap,
  parseBlocks,
} from '../../model/network/ip.js';
import type { Runtime } from '../../model/runtime.js';
import { gatewayDnsPort } from '../dns/resolv-conf.js';
import {
  acceptMark,
  encryptedTunnel,
  markMask,
  ownTableNames,
  plainTunnel,
  tunnelDevice,
} from '../kernel/identifiers.js';
import { dockerUserChain, Iptables } from '../tools/iptables.js';
import { type KernelTools, unlessMissing } from '../tools/kernel-tools.js';
import { formatMark } from '../tools/nft-ruleset.js';
import {
  type BlockingRule,
  type Chain,
  describeBlockingRule,
  findBlockingRule,
  ofFamily,
  type Packets,
  type Range,
} from './blocking-rules.js';
import { type BlockedPort, type ClusterPorts, findBlockedPorts, findPortsClosedToClients } from './cluster-ports.js';
import { parseIptables } from './parse-iptables.js';
import { parseNft } from './parse-nft.js';

export interface HostFirewallOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  /** Used read-only. */
  tools: KernelTools;
  /** The subnets (CIDR) of the nodes' current tunnel addresses. */
  tunnelSubnets: () => readonly string[];
  /** A bridge of an overlay network on this node; undefined without any. Firewalls may treat each device differently. Left out: any name. */
  bridge?: () => string | undefined;
  /** Left out: not checked. */
  clusterPorts?: () => ClusterPorts;
  /** Where the node listens for HTTP routes; checked together with `clusterPorts`. `onClosed` is called after each scan. */
  http?: { ports(): readonly number[]; onClosed(ports: readonly BlockedPort[]): void };
  /** Differs once firewall rules have changed; undefined, or left out, while that is not known. */
  changes?: () => number | undefined;
}

/** Listing starts a process for each table. */
const interval_ms = 60_000;
/** The same for rules that two scans in a row have found unchanged. */
const unchangedInterval_ms = 15 * 60_000;
/** The same while there is a problem, to confirm it or to see it fixed. */
const problemInterval_ms = 10_000;
/** Tables that are ours, or the engine's own, which docker-user-chain.ts handles. */
const knownTables = [...ownTableNames, 'docker-bridges'];
/** Smaller ranges are single blocked hosts, of which there may be thousands. */
const addresses_min = 8n;
/** Larger ranges are ignored: avoiding them would leave hardly any addresses. Some firewalls drop all of 240.0.0.0/4. */
const addresses_max = { 4: 1n << 28n, 6: 1n << 120n };
const ranges_max = 1_000;

const queryPort = BigInt(gatewayDnsPort);
const mark = { value: BigInt(acceptMark), priority: -10 };
/** The kinds of packets that published ports and, with a bridge, overlay networks need, with their names for the log. */
function neededTraffic(bridge: string | undefined): Readonly<Record<string, Packets>> {
  return {
    ...(bridge !== undefined && {
      'packets from other nodes to containers': { hook: 'forward', input: tunnelDevice, output: bridge, mark },
      'packets from containers to other nodes': { hook: 'forward', input: bridge, output: tunnelDevice, mark },
      'DNS queries of containers': {
        hook: 'input',
        input: bridge,
        protocols: ['udp'],
        port: [queryPort, queryPort],
        mark,
      },
    }),
    'packets from clients to published ports of other nodes': { hook: 'forward', output: tunnelDevice, mark },
  };
}
const anyBridge = 'shl1';
const replies: Packets = { hook: 'input', input: tunnelDevice, areReplies: true };

/**
 * Finds rules of the host's own firewall that drop packets of overlay networks or published ports, and warns about them; they are not changed.
 * blocking-rules.ts evaluates rules, parse-iptables.ts and parse-nft.ts read them. docker-user-chain.ts deals with Docker's rules.
 */
export class HostFirewall {
  private subnets: readonly string[] = [];
  private read_ms = Number.NEGATIVE_INFINITY;
  /** Found by the last scan. Only rules that are found twice in a row are reported: Shoal's own rules may have been missing for a moment. */
  private lastFound = new Set<string>();
  private readonly reported = new Set<string>();
  private failure = '';
  private changesAtRead: number | undefined;
  private httpPortsAtRead = '';
  private isConfirmed = false;

  constructor(private readonly options: HostFirewallOptions) {}

  /** Whether the last scan has seen every change, and left nothing to confirm. Otherwise `filteredSubnets` should be called again soon. */
  get isSettled(): boolean {
    const isReported = this.lastFound.size === this.reported.size;
    return isReported && this.failure === '' && this.options.changes?.() === this.changesAtRead;
  }

  /** Subnets (CIDR) whose packets are dropped on Shoal's devices, such as 100.64.0.0/10 with Tailscale. Never rejects. */
  async filteredSubnets(): Promise<readonly string[]> {
    const { clock, log } = this.options;
    const age_ms = clock.monotonic() - this.read_ms;
    const changes = this.options.changes?.();
    const httpPorts = String(this.options.http?.ports() ?? '');
    const isSame = changes !== undefined && changes === this.changesAtRead;
    const usual_ms = isSame && this.isConfirmed ? unchangedInterval_ms : interval_ms;
    const isRecent = age_ms < (this.lastFound.size > 0 || this.failure !== '' ? problemInterval_ms : usual_ms);
    if (isRecent && httpPorts === this.httpPortsAtRead) return this.subnets;
    this.read_ms = clock.monotonic();
    this.isConfirmed = isSame;
    this.changesAtRead = changes;
    this.httpPortsAtRead = httpPorts;
    try {
      const chains = await listFirewall(this.options.tools);
      const filtered = findFilteredSubnets(chains);
      this.subnets = filtered.map(({ subnet }) => formatBlock(subnet));
      this.report(chains, filtered);
      this.failure = '';
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.failure) log.warn("could not list the host's firewall rules", { reason });
      this.failure = reason;
    }
    this.options.limitations?.set('firewall-unreadable', this.failure);
    return this.subnets;
  }

  /** Reports each blocking rule that two scans in a row have found. */
  private report(all: readonly Chain[], filtered: readonly FilteredSubnet[]): void {
    const { tools, tunnelSubnets, log } = this.options;
    const found = new Map<string, { rule: string; remedy?: string }>();
    const { clusterPorts } = this.options;
    const bridge = this.options.bridge === undefined ? anyBridge : this.options.bridge();
    const forIPv4 = ofFamily(all, 4);
    for (const { port, ...about } of clusterPorts === undefined ? [] : findBlockedPorts(forIPv4, clusterPorts())) {
      found.set(`a firewall of this node drops what other nodes send to port ${port}`, about);
    }
    const { http } = this.options;
    if (http && clusterPorts) http.onClosed(findPortsClosedToClients(forIPv4, clusterPorts().address, http.ports()));
    const isAlone = clusterPorts?.().peers.length === 0;
    const node = { tools, bridge, tunnelSubnets: tunnelSubnets(), isAlone };
    for (const { what, ...about } of findBlockedTraffic(all, node, filtered)) found.set(what, about);
    const reasons: string[] = [];
    for (const [what, about] of found) {
      const words = `${what}: ${about.rule}`;
      if (!this.lastFound.has(words)) continue;
      reasons.push(`${what} (${about.rule})${about.remedy === undefined ? '' : `: run "${about.remedy}"`}`);
      if (this.reported.has(words)) continue;
      this.reported.add(words);
      log.warn(what, about);
    }
    this.options.limitations?.set('firewall-blocks-cluster', joinReasons(reasons));
    this.lastFound = new Set([...found].map(([what, { rule }]) => `${what}: ${rule}`));
    for (const words of this.reported) if (!this.lastFound.has(words)) this.reported.delete(words);
  }
}

export interface BlockedTraffic {
  what: string;
  rule: string;
  /** The command that lets it through. */
  remedy?: string;
}

/** What the host's firewall drops of overlay networks and published ports. `isAlone`: the cluster has no other node. */
export function findBlockedTraffic(
  all: readonly Chain[],
  node: { tools: KernelTools; bridge: string | undefined; tunnelSubnets: readonly string[]; isAlone?: boolean },
  filtered: readonly FilteredSubnet[] = findFilteredSubnets(all),
): BlockedTraffic[] {
  const { tools, bridge, tunnelSubnets, isAlone } = node;
  if (!tools.hasDevice(tunnelDevice)) return [];
  // Without IPv6 networks, rules for IPv6 are in nobody's way.
  const hasIPv6 = [plainTunnel, encryptedTunnel].some(
    ({ device }) => tools.sysctl(`net/ipv6/conf/${device}/disable_ipv6`) === '0',
  );
  // What an administrator refuses in DOCKER-USER, or in a chain behind it, is refused on purpose.
  const chains = (hasIPv6 ? all : ofFamily(all, 4)).map((chain) =>
    chain.name === dockerUserChain
      ? { ...chain, rules: chain.rules.filter(({ action }) => action === 'accept') }
      : chain,
  );
  const found: BlockedTraffic[] = [];
  for (const [traffic, packets] of Object.entries({ ...neededTraffic(bridge), 'replies of other nodes': replies })) {
    if (isAlone && [packets.input, packets.output].includes(tunnelDevice)) continue;
    const obstacle = findBlockingRule(chains, packets);
    if (obstacle === undefined || obstacle.chain.name.startsWith('DOCKER')) continue;
    const what = `a firewall rule of another program drops ${traffic}`;
    found.push({ what, rule: describeBlockingRule(obstacle), remedy: remedyFor(obstacle, packets) });
  }
  const tunnels = parseBlocks(tunnelSubnets);
  for (const { subnet, blockedBy } of filtered) {
    if (!tunnels.some((block) => overlap(block, subnet))) continue;
    const what = `a firewall rule of another program drops ${formatBlock(subnet)}, which contains addresses of the nodes' tunnels`;
    found.push({ what, rule: describeBlockingRule(blockedBy) });
  }
  return found;
}

/** A limitation's reason has limited room, and a command must not be cut off. */
const reasons_max = 3;

export function joinReasons(reasons: readonly string[]): string {
  const more = reasons.length > reasons_max ? [`and ${reasons.length - reasons_max} more`] : [];
  return [...reasons.slice(0, reasons_max), ...more].join('; ');
}

/** Other programs' filter rules, including those in the engine's tables. Throws what the tools throw. */
export async function listFirewall(tools: KernelTools): Promise<Chain[]> {
  const chains: Chain[] = [];
  /** Filter tables that were read by iptables: nft does not show all of their conditions. */
  const known = new Set<string>();
  for (const family of ['ip', 'ip6'] as const) {
    for (const variant of ['legacy', 'nft'] as const) {
      const rules = new Iptables(family, variant, tools);
      if (!rules.isInUse || !(await rules.isAvailable())) continue;
      const listing = await rules.list();
      if (listing === undefined) continue;
      chains.push(...parseIptables(listing, rules.name));
      if (variant === 'nft') known.add(`${family} filter`);
    }
  }
  const listing = await unlessMissing(tools.run('nft', ['-j', 'list', 'tables']));
  if (listing === undefined || listing === '') return chains;
  const tables = (JSON.parse(listing) as { nftables: { table?: { family: string; name: string } }[] }).nftables;
  for (const { table } of tables) {
    if (table === undefined || !['ip', 'ip6', 'inet'].includes(table.family)) continue;
    const { family, name } = table;
    if (knownTables.includes(name) || name === 'nat' || known.has(`${family} ${name}`)) continue;
    // -t omits the elements of sets: there may be very many. The table may have been removed since it was listed.
    const text = await tools.run('nft', ['-j', '-t', 'list', 'table', family, name]).catch(() => undefined);
    if (text !== undefined) chains.push(...parseNft(text, `nft table ${family} ${name}`));
  }
  return chains;
}

export interface FilteredSubnet {
  subnet: AddressBlock;
  blockedBy: BlockingRule;
}

/** The address ranges in rules that a network or tunnel of the cluster could not use. Pure. */
export function findFilteredSubnets(chains: readonly Chain[]): FilteredSubnet[] {
  const ranges = new Map<string, Range>();
  for (const { rules } of chains) {
    for (const { conditions } of rules) {
      for (const range of conditions.flatMap(({ addresses }) => addresses)) ranges.set(range.join('-'), range);
    }
  }
  const usable = [...ranges.values()].filter(isUsable).slice(0, ranges_max);
  return usable.flatMap((addresses) => {
    const obstacles = [...Object.values(neededTraffic(anyBridge)), replies].flatMap(
      (packets) => findBlockingRule(chains, { ...packets, addresses }) ?? [],
    );
    const obstacle = obstacles.find(({ matchesAddress, chain }) => matchesAddress && !chain.name.startsWith('DOCKER'));
    return obstacle === undefined ? [] : [{ subnet: blockOf(addresses), blockedBy: obstacle }];
  });
}

function isUsable([first, last]: Range): boolean {
  const size = last - first + 1n;
  return size >= addresses_min && size <= addresses_max[familyOf(first)];
}

/** The smallest block that contains the whole range. */
function blockOf([first, last]: Range): AddressBlock {
  let bits = 128;
  while (!contains(blockContaining(first, bits), last)) bits -= 1;
  return blockContaining(first, bits);
}

/** What an administrator can do about a default-deny rule. */
function remedyFor({ chain: { table, name } }: BlockingRule, { hook, input, areReplies }: Packets): string {
  const device = hook === 'input' && input !== undefined ? input : tunnelDevice;
  if (table.endsWith(' firewalld'))
    return `firewall-cmd --permanent --zone=trusted --add-interface=${device} && firewall-cmd --reload`;
  // Replies to the node itself have no mark.
  if (areReplies) {
    return table.startsWith('ip')
      ? `${table} -I ${name} -i ${device} -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT`
      : `${table.replace('table', 'insert rule')} ${name} iifname ${device} ct state established,related accept`;
  }
  const [mark, mask] = [formatMark(acceptMark), formatMark(markMask)];
  if (table.startsWith('ip')) return `${table} -I ${name} -m mark --mark ${mark}/${mask} -j ACCEPT`;
  return `${table.replace('table', 'insert rule')} ${name} meta mark and ${mask} == ${mark} accept`;
}
