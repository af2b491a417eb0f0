import { acceptMark, markMask, nodeNumberMask, virtualIPFlag } from '../kernel/identifiers.js';
import { ourConnections } from '../kernel/nft-expressions.js';
import { exemptMark } from '../tools/iptables.js';
import { formatMark, type Ruleset } from '../tools/nft-ruleset.js';
import type { Rulesets } from '../tools/nft-tables.js';

// Under Docker Swarm, DOCKER-USER sees a client's packets once, on the node that the client connects to, and with the published port. Shoal's DNAT has
// already replaced that port. So one chain just before iptables' FORWARD (priority 0) writes Swarm's destination into the packet, and one just after it
// restores the task's from connection tracking. The packet has been routed by then, so only filter rules notice.

/** Where Swarm sends clients of published ports, with the default address pools. Rules such as ufw-docker's rely on a private address. */
export const swarmIngress = { address: '172.18.0.2', device: 'docker_gwbridge' };

/** What rules in DOCKER-USER see: `unsupported` on a node that cannot rewrite packets, where rules see the task's port. */
export type FirewallMatch = 'published-port' | 'unsupported';

export const fromClient = `ct direction original ${ourConnections(0, virtualIPFlag + nodeNumberMask)}`;
const exempt = `meta mark set ${formatMark(exemptMark)}`;
/** Replies, and connections that have passed DOCKER-USER on another node. */
const exemptIngress = `${ourConnections(0, virtualIPFlag)} ${exempt} accept`;
const exemptOverlay = `meta mark & ${formatMark(markMask)} == ${formatMark(acceptMark)} iifname @ours oifname @ours ${exempt}`;

function setDestination(address: string, port: string): string[] {
  const set = (protocol: string) => `meta l4proto ${protocol} ip daddr set ${address} ${protocol} dport set ${port}`;
  // Zero means no checksum (RFC 768), but nft would update it like any other.
  const unchecked = `udp checksum 0 ${set('udp')} udp checksum set 0`;
  return [set('tcp'), unchecked, set('udp')].map((statements) => `${fromClient} ${statements} accept`);
}

/** Adds the chains that make DOCKER-USER see what it would under Docker Swarm. `balancesPorts`: the kernel balances published ports. */
export function withDockerUserRules({ ipv4, ipv6 }: Rulesets, balancesPorts: boolean): Rulesets {
  const rewrite = balancesPorts ? setDestination(swarmIngress.address, 'ct original proto-dst') : [];
  const restore = balancesPorts ? setDestination('ct reply ip saddr', 'ct reply proto-src') : [];
  return { ipv4: aroundIptables(ipv4, [...rewrite, exemptIngress], restore), ipv6: ipv6 && aroundIptables(ipv6) };
}

function aroundIptables(ruleset: Ruleset, before: readonly string[] = [], after: readonly string[] = []): Ruleset {
  const hook = (priority: number) => `type filter hook forward priority ${priority}; policy accept`;
  const chains = new Map(ruleset.chains);
  chains.set('before_iptables', { hook: hook(-1), rules: [...before, exemptOverlay] });
  if (after.length > 0) chains.set('after_iptables', { hook: hook(1), rules: after });
  return { ...ruleset, chains };
}
