import { type AddressFamily, looksLikeIPv6 } from '../../model/network/ip.js';
import type { NetworkService } from '../../model/types.js';
import type { Destinations } from '../ingress/dnat-targets.js';
import { answeredFlag, nodeNumberMask, virtualIPFlag } from '../kernel/identifiers.js';
import { hasStatusClass, isHttpResponse, nftFamily, ourConnections, setFlag } from '../kernel/nft-expressions.js';
import type { RuleChain, Ruleset } from '../tools/nft-ruleset.js';

/** What a node's kernel counts. */
export interface CountedTraffic {
  destinations: Destinations;
  /** Virtual IPs without a task, whose clients are to wait for one. */
  awaited: readonly NetworkService[];
  /** Whether rules can match the payload of packets. */
  readsPayload: boolean;
}

/** Names of counters. */
export const trafficCounters = {
  requests: (taskID: string) => `requests_${taskID}`,
  failed: (taskID: string) => `failed_${taskID}`,
  waiting: (serviceID: string) => `waiting_${serviceID}`,
};

const firstPacket = 'ct status ! confirmed';
/** RFC 9293, 3.10.7.1. */
const refusal = 'tcp flags & (rst | ack) == rst | ack tcp sequence 0';

/** Adds the rules that count; none where nothing is counted. */
export function withCountingRules(rules: Ruleset, { destinations, awaited, readsPayload }: CountedTraffic): Ruleset {
  if (destinations.size + awaited.length === 0) return rules;
  const family = rules.family === 'ip' ? 4 : 6;
  const counters = new Set(rules.counters);
  const chains = new Map(rules.chains);
  const ofFamily = new Map([...destinations].filter(([destination]) => looksLikeIPv6(destination) === (family === 6)));
  for (const { taskID } of ofFamily.values()) {
    counters.add(trafficCounters.requests(taskID)).add(trafficCounters.failed(taskID));
    chains.set(`count_${taskID}`, { hook: '', rules: taskRules(taskID, readsPayload) });
  }
  if (ofFamily.size > 0) {
    for (const [name, chain] of Object.entries(selectingChains(readsPayload))) chains.set(name, chain);
    chains.set('count_by_task', { hook: '', rules: lookupRules(ofFamily, family) });
  }
  for (const [key, verdict] of rules.sets.get('virtual')?.elements ?? []) {
    const address = key.split(' . ')[1];
    const service = awaited.find(({ VirtualIP, VirtualIP6 }) => address === VirtualIP || address === VirtualIP6);
    if (service === undefined) continue;
    const counter = trafficCounters.waiting(service.ServiceID);
    counters.add(counter);
    // In place of the rule that picks a task. Without an answer the client repeats its SYN, until there is one.
    const wait = `meta l4proto { tcp, udp } counter name "${counter}" drop`;
    chains.set(verdict.replace('goto ', ''), { hook: '', rules: [wait] });
  }
  return { ...rules, counters, chains };
}

/** Select the packets that count, on the node that chose the task: on the task's node the connection's mark has a node number. */
function selectingChains(readsPayload: boolean): Record<string, RuleChain> {
  const balancedHere = `${ourConnections(0, nodeNumberMask)} goto count_packet`;
  const packets = [
    firstPacket,
    `ct direction reply ${refusal}`,
    ...(readsPayload ? [`ct direction reply meta l4proto tcp ${isHttpResponse}`] : []),
  ];
  return {
    count_leaving: { hook: 'type filter hook postrouting priority 80; policy accept', rules: [balancedHere] },
    count_arriving: {
      hook: 'type filter hook input priority 80; policy accept',
      rules: [`iifname != "lo" ${balancedHere}`],
    },
    count_packet: { hook: '', rules: packets.map((match) => `${match} goto count_by_task`) },
  };
}

function lookupRules(destinations: Destinations, family: AddressFamily): string[] {
  const server = `ct reply ${nftFamily[family].ip} saddr`;
  const maps = new Map<string, string[]>();
  for (const [destination, { taskID }] of destinations) {
    const [protocol, address, port] = destination.split(' ');
    const [lookup, key] =
      port === undefined
        ? [`${ourConnections(virtualIPFlag, virtualIPFlag)} ${server}`, destination]
        : [`meta l4proto ${protocol} ${server} . ct reply proto-src`, `${address} . ${port}`];
    if (!maps.has(lookup)) maps.set(lookup, []);
    maps.get(lookup)!.push(`${key} : goto count_${taskID}`);
  }
  return [...maps].map(([lookup, elements]) => `${lookup} vmap { ${elements.join(', ')} }`);
}

/** A connection is one request, whatever its protocol; so the first HTTP answer on it is not another one. */
function taskRules(taskID: string, readsPayload: boolean): string[] {
  const request = `counter name "${trafficCounters.requests(taskID)}"`;
  const failure = `counter name "${trafficCounters.failed(taskID)}"`;
  const ofAnswers = [
    `${hasStatusClass('1')} accept`,
    `${hasStatusClass('5')} ${failure}`,
    `${ourConnections(answeredFlag, answeredFlag)} ${request} accept`,
    setFlag(answeredFlag),
  ];
  return [`${firstPacket} ${request} accept`, `${refusal} ${failure} accept`, ...(readsPayload ? ofAnswers : [])];
}
