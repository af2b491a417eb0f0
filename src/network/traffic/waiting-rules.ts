import type { AddressFamily } from '../../model/network/ip.js';
import type { NetworkService } from '../../model/types.js';
import { nftFamily, oneOrSet } from '../kernel/nft-expressions.js';
import { balancingRules, endpointAddresses } from '../overlay/balancing-rules.js';
import type { Ruleset } from '../tools/nft-ruleset.js';

/** The name of the counter of packets from clients that wait for a task of the service. */
export const waitingCounter = (serviceID: string) => `waiting_${serviceID}`;

/** Has the clients of these virtual IPs, which have no task, wait for one. */
export function withWaitingRules(rules: Ruleset, awaited: readonly NetworkService[]): Ruleset {
  if (awaited.length === 0) return rules;
  const counters = new Set(rules.counters);
  const chains = new Map(rules.chains);
  for (const [key, verdict] of rules.sets.get('virtual')?.elements ?? []) {
    const address = key.split(' . ')[1];
    const service = awaited.find(({ VirtualIP, VirtualIP6 }) => address === VirtualIP || address === VirtualIP6);
    if (service === undefined) continue;
    const counter = waitingCounter(service.ServiceID);
    counters.add(counter);
    // In place of the rule that picks a task. Without an answer the client repeats its SYN, until there is one.
    const wait = `meta l4proto { tcp, udp } counter name "${counter}" drop`;
    const exempt = service.HoldsClients ? exemptionRules(service, rules.family === 'ip' ? 4 : 6) : [];
    chains.set(verdict.replace('goto ', ''), { hook: '', rules: [...exempt, wait] });
  }
  return { ...rules, counters, chains };
}

/** The successor may depend on these clients, so they do not wait for it: tasks that start too, and the service's own. */
function exemptionRules(service: NetworkService, family: AddressFamily): string[] {
  const own = endpointAddresses(service.Endpoints, family);
  if (own.length === 0) return [];
  return [...balancingRules(service, family), `${nftFamily[family].ip} saddr ${oneOrSet(own)} accept`];
}
