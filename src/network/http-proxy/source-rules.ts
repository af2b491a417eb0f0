import { isIPv4 } from 'node:net';
import { memoized } from '../../model/collections.js';
import { formatIP, isLoopback, overlap, parseCIDR } from '../../model/network/ip.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import { subnetsOf } from '../../model/network/subnets.js';
import { isHttpBackend } from '../../model/service/http-backends.js';
import type { Route } from '../../model/types.js';
import { canForwardTo } from '../ingress/dnat-targets.js';
import { tunnelDevice } from '../kernel/identifiers.js';
import type { ObservedState } from '../kernel/observed-state.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { type Ruleset, setOf } from '../tools/nft-ruleset.js';

// The proxy's node replaces the source of its connections to tasks by an address of the proxy subnet, which no interface has. The task's node treats it like
// that of any client: replies go back by the connection's mark (ingress/reply-routing.ts). So that node may be of any version.

/** The HTTP proxy on this node. */
export interface LocalProxy {
  /** Of its process. This tells its connections from those that the daemon makes for clients of published ports. */
  userID: number;
  /** An IPv4 address at which it listens; undefined if containers cannot reach it. */
  address: string | undefined;
}

export function localProxy(userID: number, publishAddress: string, nodeAddress: string): LocalProxy {
  const address = ['', '0.0.0.0', '::'].includes(publishAddress) ? nodeAddress : publishAddress;
  return { userID, address: isIPv4(address) && !isLoopback(address) ? address : undefined };
}

/** By node; empty without a proxy subnet, and while an overlay network overlaps it: nodes would drop its packets as forged. */
export function proxySourceAddresses({ peers, networks }: NetworkTopology): ReadonlyMap<string, string> {
  const block = subnetOf(peers);
  const isTaken = block && [...networks.values()].flatMap(subnetsOf).some((one) => overlap(one.block, block));
  return isTaken ? new Map() : addressesByNode(peers);
}

const subnetOf = (peers: NetworkTopology['peers']) => parseCIDR(peers.values().next().value?.ProxySubnet ?? '')?.block;

/** With one address for all, proxies would share 64,000 source ports for each task. */
const addressesByNode = memoized((peers: NetworkTopology['peers']): ReadonlyMap<string, string> => {
  const all = [...peers.values()];
  const block = subnetOf(peers);
  if (block === undefined) return new Map();
  // A node drops packets from its own address as forged.
  const taken = new Set(all.flatMap(({ Address, OtherAddresses }) => [Address, ...OtherAddresses]));
  const addresses = Array.from({ length: 254 }, (_, at) => formatIP(block.first + BigInt(at + 1)));
  const free = addresses.filter((address) => !taken.has(address));
  return new Map(free.length === 0 ? [] : all.map((peer) => [peer.ID, free[(peer.Number - 1) % free.length]!]));
});

interface SourceInputs extends Pick<ObservedState, 'foreignBridgeOf'> {
  topology: NetworkTopology;
  nodeID: string;
  routes: readonly Route[];
}

/** Adds the source NAT of the proxy to the table of IPv4. */
export function withProxySourceRules(rules: Ruleset, { userID }: LocalProxy, inputs: SourceInputs): Ruleset {
  const { topology, nodeID, foreignBridgeOf } = inputs;
  const source = proxySourceAddresses(topology).get(nodeID);
  const subnet = topology.peers.get(nodeID)?.ProxySubnet;
  if (source === undefined || subnet === undefined) return rules;
  const tasks = localTasks(inputs);
  const targets = tasks.map(({ ContainerAddress, TargetPort }) => `${ContainerAddress} . ${TargetPort}`);
  const sets = new Map(rules.sets).set('proxied_tasks', setOf('ipv4_addr . inet_service', targets));

  // A task on a bridge that overlaps the subnet would look for the proxy on its own link. It sees its gateway instead.
  const bridge = foreignBridgeOf(source);
  const onBridge = tasks
    .map((task) => task.ContainerAddress)
    .filter((one) => bridge && foreignBridgeOf(one) === bridge);
  sets.set('in_proxy_subnet', setOf('ipv4_addr', onBridge));

  const fromProxy = `meta skuid ${userID} ct status & dnat == 0`;
  const toLocalTask = `${fromProxy} ip daddr . tcp dport @proxied_tasks`;
  const fromOtherProxy = `iifname "${tunnelDevice}" ip saddr ${subnet} ct status dnat`;
  const own = [
    `${fromProxy} oifname "${tunnelDevice}" ip daddr @nodes snat to ${source}`,
    // Tasks on other bridges may have no default route through this node, so they see their gateway too.
    ...['@ours', '"docker0"', '"lo"'].map(
      (device) => `${toLocalTask} oifname ${device} ip daddr != @in_proxy_subnet snat to ${source}`,
    ),
    `${toLocalTask} accept`,
    `${fromOtherProxy} ip daddr @in_proxy_subnet masquerade`,
    `${fromOtherProxy} oifname != "${portsNetwork.device}" accept`,
  ];
  const { hook, rules: others } = rules.chains.get('postrouting')!;
  return { ...rules, sets, chains: new Map(rules.chains).set('postrouting', { hook, rules: [...own, ...others] }) };
}

function localTasks({ routes, nodeID }: SourceInputs) {
  return routes.filter(isHttpBackend).flatMap(({ Protocol, TargetPort, Endpoints }) =>
    Endpoints.filter(({ NodeID }) => NodeID === nodeID)
      .map((endpoint) => ({ ...endpoint, Protocol, TargetPort: endpoint.TargetPort ?? TargetPort }))
      .filter(canForwardTo),
  );
}
