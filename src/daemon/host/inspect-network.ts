// The firewall and the tunnel's port, for inspect-machine.ts.
import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { messageOf } from '../../model/errors.js';
import { familyOf, formatIP, isLoopback } from '../../model/network/ip.js';
import type { Random } from '../../model/random.js';
import type { FirewallObstacle, FirewallQuery } from '../../model/types.js';
import type { Chain } from '../../network/firewall/blocking-rules.js';
import { ofFamily } from '../../network/firewall/blocking-rules.js';
import { findBlockedPorts } from '../../network/firewall/cluster-ports.js';
import { findBlockedTraffic, listFirewall } from '../../network/firewall/host-firewall.js';
import { observeKernel } from '../../network/kernel/observed-state.js';
import { type KernelTools, systemTools } from '../../network/tools/kernel-tools.js';
import type { LocalAddresses } from '../addresses/local-addresses.js';

/** An address for documentation (RFC 5737), which no rule names. */
const anySource = '203.0.113.1';
const sources_max = 200;

/** Rules that drop the traffic of tasks, or that close one of `ports` to every machine that could become a peer. */
export async function findFirewallObstacles(tools: KernelTools, ports: readonly string[]): Promise<FirewallObstacle[]> {
  await tools.run('nft', ['-v']); // without nft, the listing would silently lack its tables
  const chains = await listFirewall(tools);
  const { bridges, tunnel, forwarding } = await observeKernel(tools);
  const traffic = findBlockedTraffic(chains, {
    tools,
    bridge: bridges[0],
    tunnelSubnets: tunnel?.addresses ?? [],
    isAlone: forwarding.size === 0,
  });
  return [
    ...ports.flatMap((port) => findClosedPort(ofFamily(chains, 4), port) ?? []),
    ...traffic.map(({ what, rule, remedy = '' }) => ({ Effect: what, Rule: rule, Command: remedy })),
  ];
}

/** The peers are not known yet. A port that is open on any interface, or for any address that a rule names, is taken to be open for them. */
function findClosedPort(chains: readonly Chain[], port: string): FirewallObstacle | undefined {
  const named = chains
    .flatMap(({ rules }) => rules)
    .flatMap(({ action, conditions }) => (action === 'drop' ? [] : conditions))
    .flatMap(({ addresses }) => addresses.map(([first]) => first))
    .filter((address) => familyOf(address) === 4 && !isLoopback(formatIP(address)));
  const sources = [anySource, ...new Set(named.map(formatIP))].slice(0, sources_max);
  const blocked = Object.entries(networkInterfaces())
    .flatMap(([name, all = []]) => (/^(lo$|docker|br-|sh)/.test(name) ? [] : all.slice(0, 1)))
    .flatMap(({ address }) =>
      sources.map((one) => findBlockedPorts(chains, { address, peers: [one], ports: [port] })[0]),
    );
  if (!blocked[0] || blocked.includes(undefined)) return undefined;
  return {
    Effect: `a firewall rule closes port ${port} to other nodes`,
    Rule: blocked[0].rule,
    Command: blocked[0].remedy,
  };
}

/** The rule that drops this traffic, if the rules tell. Without sources: the one that closes the port to every future peer. */
export async function findFirewallRule(
  { Port, Sources }: FirewallQuery,
  local: LocalAddresses,
  tools = systemTools,
): Promise<FirewallObstacle> {
  const chains = ofFamily(await listFirewall(tools), 4);
  if (Sources.length === 0) return findClosedPort(chains, Port) ?? { Effect: '', Rule: '', Command: '' };
  const address = Port.endsWith('/tcp') ? local.address : local.dataPathAddress;
  const [found] = findBlockedPorts(chains, { address, peers: Sources, ports: [Port] });
  return { Effect: '', Rule: found?.rule ?? '', Command: found?.remedy ?? '' };
}

/** Why a tunnel cannot use the UDP port. VXLAN interfaces can share one, as with Docker Swarm, so a bound port is tried with one more. */
export async function tunnelPortConflict(
  tools: KernelTools,
  port: number,
  random: Random,
): Promise<string | undefined> {
  const sockets =
    (await readFile('/proc/net/udp', 'utf8')) + (await readFile('/proc/net/udp6', 'utf8').catch(() => ''));
  const isBound = new RegExp(`^ *\\d+: \\w+:0*${port.toString(16)} `, 'im').test(sockets);
  if (!isBound || (await observeKernel(tools)).tunnel?.isUp) return undefined;
  const vni = 2 ** 23 + random.below(2 ** 23);
  const device = `shvd${vni}`;
  try {
    await tools.run('ip', `link add ${device} up type vxlan id ${vni} dstport ${port} nolearning`.split(' '));
  } catch (error) {
    if (messageOf(error).includes('Address already in use')) return 'another program has bound the port';
    throw error;
  }
  await tools.run('ip', ['link', 'del', device]);
  return undefined;
}
