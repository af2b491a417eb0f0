import { networkInterfaces } from 'node:os';
import { parseIP } from '../../model/network/ip.js';
import {
  type BlockingRule,
  type Chain,
  describeBlockingRule,
  findBlockingRule,
  type Packets,
} from './blocking-rules.js';

/** The ports of this node that other nodes must reach. */
export interface ClusterPorts {
  /** This node's address, and those of other nodes. */
  address: string;
  peers: readonly string[];
  /** `2377/tcp` and the like, or `esp`. */
  ports: readonly string[];
}

export interface BlockedPort {
  port: string;
  rule: string;
  /** The command that opens it. */
  remedy: string;
}

/** Stands for the public when rules are evaluated: an address for documentation (RFC 5737), which no rule is about. */
const anyClient = '203.0.113.1';
/** Enough to tell a rule for all of the cluster from one for some addresses. */
const peers_max = 10;

/** The ports at which the host's firewall drops new connections of every other node, each with the rule and what opens it. */
export function findBlockedPorts(chains: readonly Chain[], { address, peers, ports }: ClusterPorts): BlockedPort[] {
  const device = Object.entries(networkInterfaces()).find(([, own]) =>
    own?.some((one) => one.address === address),
  )?.[0];
  return ports.flatMap((port) => {
    const [number = '', protocol = ''] = port === 'esp' ? ['0', port] : port.split('/');
    const packets: Packets = {
      hook: 'input',
      ...(device !== undefined && { input: device }),
      protocols: [protocol],
      port: [BigInt(number), BigInt(number)],
    };
    const obstacles = peers.slice(0, peers_max).map((peer) => {
      const from = parseIP(peer);
      return from === undefined ? undefined : findBlockingRule(chains, { ...packets, addresses: [from, from] });
    });
    const [obstacle] = obstacles;
    if (obstacle === undefined || obstacles.includes(undefined)) return [];
    return [{ port, rule: describeBlockingRule(obstacle), remedy: remedyFor(obstacle, port, chains) }];
  });
}

/** The TCP ports that are closed to the public. Not those that an accepting rule names: an admin has opened them for some, such as a CDN. */
export function findPortsClosedToClients(
  chains: readonly Chain[],
  address: string,
  ports: readonly number[],
): BlockedPort[] {
  const conditions = chains
    .flatMap(({ rules }) => rules)
    .flatMap((rule) => (rule.action === 'accept' ? rule.conditions : []));
  const to = (port: number): Packets => ({ hook: 'input', protocols: ['tcp'], port: [BigInt(port), BigInt(port)] });
  const isNamed = (port: number) =>
    conditions.some((one) => one.matches(to(port), 0) === 'all' && one.matches(to(0), 0) === 'none');
  const unnamed = ports.filter((port) => !isNamed(port)).map((port) => `${port}/tcp`);
  return findBlockedPorts(chains, { address, peers: [anyClient], ports: unnamed });
}

function remedyFor({ chain: { table, name } }: BlockingRule, port: string, chains: readonly Chain[]): string {
  const [number, protocol] = port.split('/');
  const [firewalld, ufw, iptables, nft] =
    port === 'esp'
      ? ['protocol=esp', 'proto esp from any', 'esp', 'meta l4proto esp']
      : [`port=${port}`, port, `${protocol} --dport ${number}`, `${protocol} dport ${number}`];
  if (table.endsWith(' firewalld')) return `firewall-cmd --permanent --add-${firewalld} && firewall-cmd --reload`;
  if (chains.some((chain) => chain.table === table && chain.name.startsWith('ufw-'))) return `ufw allow ${ufw}`;
  if (table.startsWith('ip')) return `${table} -I ${name} -p ${iptables} -j ACCEPT`;
  return `${table.replace('table', 'insert rule')} ${name} ${nft} accept`;
}
