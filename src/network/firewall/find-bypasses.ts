import { familyOf, parseIP } from '../../model/network/ip.js';
import { acceptMark, probePort, tunnelDevice } from '../kernel/identifiers.js';
import { dockerUserChain } from '../tools/iptables.js';
import {
  type BlockingRule,
  type Chain,
  describeBlockingRule,
  findBlockingRule,
  findPossibleDrops,
  ofFamily,
  type Packets,
  type Range,
} from './blocking-rules.js';
import { type FirewallMatch, swarmIngress } from './docker-user-rules.js';

/** A port at which this node serves clients. */
export interface ServedPort {
  /** The service's ID, or `http` for the HTTP proxy. */
  owner: string;
  protocol: string;
  port: number;
  /** Empty for all of the node's. */
  addresses: readonly string[];
  /** Undefined if a process serves its IPv4 clients, not the kernel. */
  forwarding?: { targetPort: number; hasRemoteTasks: boolean } | undefined;
}

export interface ServingNode {
  ports: readonly ServedPort[];
  /** Where clients on other machines reach it. */
  interfaces: readonly Interface[];
  match: FirewallMatch;
}

interface Interface {
  device: string;
  address: string;
}

export interface Bypass {
  owner: string;
  /** With the fix. */
  reason: string;
}

/** Consecutive ports of one owner, which no rule tells apart. */
type PortRange = ServedPort & { lastPort: number };

const only = (value: bigint | number): Range => [BigInt(value), BigInt(value)];
const onlyAddress = (address: string) => only(parseIP(address)!);

/** Addresses for documentation (RFC 5737, RFC 3849) stand for the public. */
const anyClient = { 4: onlyAddress('203.0.113.1'), 6: onlyAddress('2001:db8:ffff::1') };
/** A ban list may have thousands of rules. */
const clients_max = 5;

/** The ports that rules in DOCKER-USER would close to some client under Docker Swarm, and that this node leaves open to it. Pure. */
export function findBypasses(chains: readonly Chain[], node: ServingNode): Bypass[] {
  return portRanges(chains, node.ports).flatMap((range) =>
    node.interfaces
      .filter(({ address }) => listensAt(range, address))
      .flatMap((at) => bypassReason(chains, range, at, node.match) ?? [])
      .map((reason) => ({ owner: range.owner, reason })),
  );
}

function listensAt({ addresses }: ServedPort, address: string): boolean {
  const wildcard = address.includes(':') ? '::' : '0.0.0.0';
  return addresses.length === 0 || addresses.some((one) => one === wildcard || parseIP(one) === parseIP(address));
}

function portRanges(chains: readonly Chain[], ports: readonly ServedPort[]): PortRange[] {
  const conditions = chains.flatMap(({ rules }) => rules.flatMap((rule) => rule.conditions));
  const named = new Set(conditions.flatMap(({ text }) => (/port/.test(text) && text.match(/\d+/g)) || []).map(Number));
  const alike = Map.groupBy(
    ports,
    ({ owner, protocol, addresses, forwarding }) => `${owner} ${protocol} ${addresses} ${!forwarding}`,
  );
  return [...alike.values()].flatMap((group) => {
    const ranges: PortRange[] = [];
    for (const served of group.sort((a, b) => a.port - b.port)) {
      const [last, { port }] = [ranges.at(-1), served];
      if (last?.lastPort === port - 1 && !named.has(port) && !named.has(port - 1)) last.lastPort = port;
      else ranges.push({ ...served, lastPort: port });
    }
    return ranges;
  });
}

function bypassReason(chains: readonly Chain[], range: PortRange, at: Interface, match: FirewallMatch) {
  const { protocol, port, lastPort, forwarding } = range;
  const family = familyOf(parseIP(at.address)!);
  const ports = port === lastPort ? `${port}` : `${port}:${lastPort}`;
  const sent = { input: at.device, protocols: [protocol], port: only(port), originalPort: only(port) };
  const destination = onlyAddress(swarmIngress.address);
  const underSwarm = { ...sent, hook: 'forward', output: swarmIngress.device, destination };
  const ownChains = ofFamily(chains, family);
  // Swarm's routing mesh serves no IPv6, so a rule for IPv4 is all that its users need.
  for (const { drop, client } of refusedClients(family === 4 ? ownChains : chains, underSwarm)) {
    const reason = (clients: string, fix: string) =>
      `${clients} of port ${ports}/${protocol} on ${at.device} bypass a rule (${describeBlockingRule(drop)}): ${fix}`;
    if (family === 4 && forwarding !== undefined) {
      const isRefused = (asPublished: boolean) =>
        forwardedPackets({ ...underSwarm, addresses: client }, forwarding, asPublished).every((packets) =>
          refuses(fromDockerUser(ownChains, 'forward'), packets, drop),
        );
      if (isRefused(match === 'published-port')) continue;
      if (!isRefused(true)) return reason('clients', 'remove its match on the output interface');
      return reason('clients', 'match the port with --ctorigdstport, and no destination');
    }
    if (familyOf(client[0]) !== family && isBan(drop)) continue;
    const addresses = familyOf(client[0]) === family ? client : anyClient[family];
    const delivered = { ...sent, hook: 'input', output: '', addresses, destination: onlyAddress(at.address) };
    if (refuses(ownChains, delivered, drop)) continue;
    const command = drop.chain.table.replace(/^ip6?/, family === 4 ? 'ip' : 'ip6');
    const sameTable = ownChains.filter(({ table }) => table === command);
    const insert = `${command} -I INPUT -i ${at.device} -p ${protocol} --dport ${ports} -j`;
    const fix = refuses(fromDockerUser(sameTable, 'input'), delivered, drop)
      ? `to apply it, run "${insert} ${dockerUserChain}"`
      : `to refuse all of them, run "${insert} DROP"`;
    return reason(`IPv${family} clients`, `${fix} on the node`);
  }
  return undefined;
}

/** A rule against certain IPv4 addresses, or a rate limit, is no reason to close a port over IPv6. */
function isBan({ rule }: BlockingRule): boolean {
  const selectsClients = /^(?:-s |--(?:src-range|ctorigsrc|match-set|rcheck|update|(?:conn|hash)limit-above) )/;
  return rule?.conditions.some(({ text }) => selectsClients.test(text)) ?? false;
}

/** Sample clients, each with a rule that may refuse it. */
function refusedClients(chains: readonly Chain[], packets: Packets): { client: Range; drop: BlockingRule }[] {
  return ([4, 6] as const).flatMap((family) => {
    const own = fromDockerUser(ofFamily(chains, family), 'forward');
    const conditions = findPossibleDrops(own, packets).flatMap(({ rule }) => rule?.conditions ?? []);
    const named = conditions.flatMap(({ text, addresses }) => (text.startsWith('-s ') ? addresses : []));
    return [anyClient[family], ...named.slice(0, clients_max)].flatMap((client) =>
      findPossibleDrops(own, { ...packets, addresses: client }).map((drop) => ({ client, drop })),
    );
  });
}

/** A client's packets as DOCKER-USER sees them under Shoal. Typical addresses stand for those of the tasks. */
function forwardedPackets(
  underSwarm: Packets,
  { targetPort, hasRemoteTasks }: NonNullable<ServedPort['forwarding']>,
  matchesPublishedPort: boolean,
): Packets[] {
  if (matchesPublishedPort) return [{ ...underSwarm, output: tunnelDevice }];
  const marked = { ...underSwarm, mark: { value: BigInt(acceptMark), priority: 0 } };
  const local = { ...marked, output: 'docker0', destination: onlyAddress('172.17.0.2'), port: only(targetPort) };
  const remote = { ...marked, output: tunnelDevice, destination: onlyAddress('246.196.0.2'), port: only(probePort) };
  return hasRemoteTasks ? [local, remote] : [local];
}

/** Whether the packets are dropped for certain, or meet a rule with all the conditions of `drop`. */
function refuses(chains: readonly Chain[], packets: Packets, drop: BlockingRule): boolean {
  const textsOf = ({ rule }: BlockingRule) => rule?.conditions.map(({ text }) => text) ?? [];
  const isAlike = (other: BlockingRule) =>
    textsOf(drop).length === 0
      ? other.chain.name === drop.chain.name
      : textsOf(drop).every((text) => textsOf(other).includes(text));
  return findBlockingRule(chains, packets) !== undefined || findPossibleDrops(chains, packets).some(isAlike);
}

/** The chains as if packets at that hook passed DOCKER-USER alone. */
function fromDockerUser(chains: readonly Chain[], hook: string): Chain[] {
  return chains.map((chain) => {
    const isEntry = chain.name === dockerUserChain && !chain.table.startsWith('nft ');
    return { ...chain, hook: isEntry ? hook : '' };
  });
}
