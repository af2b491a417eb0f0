import { parseIPv4 } from '../../model/network/ip.js';
import { isEverywhere } from '../../model/service/port-syntax.js';
import type { Route } from '../../model/types.js';
import { acceptMark, snatFlag } from '../kernel/identifiers.js';
import { clientHash, shareMatch } from '../kernel/nft-expressions.js';
import { groupByShare } from '../routes/canary-share.js';
import { servicesWithRanges } from '../routes/port-ranges.js';
import { formatMark, type RuleChain } from '../tools/nft-ruleset.js';
import { connectionCounter, refusalCounter } from '../traffic/port-counters.js';
import { canBalance, type DnatTarget, dnatTargets, type PeerView } from './dnat-targets.js';

// The chains that pick a task for a published port. A port has a chain of its own, whose rule maps a number to a task's address and port.
//
// The time to load such chains grows with the square of their number. So the ports of a range that lead to the same tasks share one, which maps the
// number to a chain of the task; that one maps the published port to the task's address and port. One map of number and port would do, but nft 1.0.6
// crashes when it lists that.

/** A route with the tasks that it leads to. */
interface BalancedPort {
  route: Route;
  targets: readonly DnatTarget[];
}

/** The chains and counters of these routes, and the elements of the maps that lead to them. */
export function balancingElements(routes: readonly Route[], view: PeerView) {
  const chains = new Map<string, RuleChain>();
  const counters = new Set<string>();
  const ports = new Map<string, string>();
  const portsAt = new Map<string, string>();
  const refused = new Map<string, string>();
  const plain = new Map<string, string>();
  const offset = view.peers.get(view.nodeID)?.Number ?? 0;
  const setVerdict = (route: Route, verdict: string) => {
    const port = `${route.Protocol} . ${route.PublishedPort}`;
    if (isEverywhere(route)) ports.set(port, verdict);
    else for (const address of outerAddresses(route)) portsAt.set(`${address} . ${port}`, verdict);
  };
  // Held clients repeat their SYN, as at a virtual IP. The listener would hide their addresses from the task, and bypass DOCKER-USER.
  for (const route of routes)
    if (route.HoldsClients && route.Endpoints.length === 0 && canBalance(route)) setVerdict(route, 'drop');
  for (const group of groupPorts(routes, view)) {
    const name = [...new Set([group[0]!, group.at(-1)!].map(({ route }) => route.PublishedPort))].join('_');
    const { Protocol } = group[0]!.route;
    const chain = `pub_${Protocol}_${name}`;
    const counter = connectionCounter(Protocol, name);
    for (const [one, rules] of groupChains(chain, counter, group, offset)) chains.set(one, { hook: '', rules });
    counters.add(counter);
    if (Protocol === 'tcp') counters.add(refusalCounter(name));
    const [verdict, refusals] = [`goto ${chain}`, `"${refusalCounter(name)}"`];
    for (const { route, targets } of group) {
      setVerdict(route, verdict);
      if (Protocol === 'tcp') refused.set(String(route.PublishedPort), refusals);
      for (const { address, port, needsSnat } of targets) if (needsSnat) plain.set(`${address} . ${port}`, '');
    }
  }
  return { chains, counters, ports, portsAt, refused, plain };
}

/** The ports that share a chain, each group in order. A port without a task is left to the listener in user space, which refuses. */
function groupPorts(routes: readonly Route[], view: PeerView): BalancedPort[][] {
  const ranges = servicesWithRanges(routes);
  const groups = new Map<string, BalancedPort[]>();
  for (const route of routes) {
    const targets = dnatTargets(route, view);
    if (targets.length === 0) continue;
    const key = ranges.has(route.ServiceID)
      ? `${route.ServiceID} ${route.Protocol} ${targets.map(({ taskID }) => taskID)}`
      : `${route.Protocol}/${route.PublishedPort}`;
    groups.getOrInsert(key, []).push({ route, targets });
  }
  return [...groups.values()].map((group) => group.sort((a, b) => a.route.PublishedPort - b.route.PublishedPort));
}

/**
 * The rules of a group by chain. Nodes begin at different tasks (`offset`), else the first clients of all nodes would go to the same one; but a sticky
 * client has the same task on every node.
 */
function groupChains(chain: string, counter: string, group: readonly BalancedPort[], offset: number) {
  const { route, targets } = group[0]!;
  const { Protocol, UsesSourceNat, Sticky, Canaries } = route;
  const isRange = group.length > 1;
  const taskChain = ({ taskID }: DnatTarget) => `${chain}_${taskID}`;
  const mark = formatMark(UsesSourceNat ? acceptMark + snatFlag : acceptMark);
  const rules = groupByShare(targets, Canaries, ({ taskID }) => taskID).map(({ endpoints, percent }) => {
    const count = endpoints.length;
    const turns = endpoints.map((_, at) => {
      const target = endpoints[(at + (Sticky ? 0 : offset)) % count]!;
      return `${at} : ${isRange ? `goto ${taskChain(target)}` : destinationOf(target)}`;
    });
    const pick = Sticky ? clientHash(count) : `numgen inc mod ${count}`;
    const choice = `${isRange ? `${pick} vmap` : `dnat ip to ${pick} map`} { ${turns.join(', ')} }`;
    return `${shareMatch(percent, Sticky)}meta l4proto ${Protocol} counter name "${counter}" ct mark set ${mark} ${choice}`;
  });
  const chains = new Map([[chain, rules]]);
  for (const [at, target] of isRange ? targets.entries() : []) {
    const byPort = group.map((port) => `${port.route.PublishedPort} : ${destinationOf(port.targets[at]!)}`);
    chains.set(taskChain(target), [`dnat ip to ${Protocol} dport map { ${byPort.join(', ')} }`]);
  }
  return chains;
}

const destinationOf = ({ address, port }: DnatTarget) => `${address} . ${port}`;

/** The route's own addresses except loopback ones, whose clients go through user space. */
function outerAddresses({ HostIPs }: Route): string[] {
  return HostIPs.filter((address) => parseIPv4(address) !== undefined && !address.startsWith('127.'));
}
