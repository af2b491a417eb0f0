// Rules that choose the task for a connection to a service's name.

import type { AddressFamily } from '../../model/network/ip.js';
import type { NetworkEndpoint, NetworkService } from '../../model/types.js';
import { aliasesOf } from '../dns/service-names.js';
import { acceptMark, virtualIPFlag } from '../kernel/identifiers.js';
import { clientHash, nftFamily, oneOrSet, shareMatch } from '../kernel/nft-expressions.js';
import { inRotation } from '../reachability/peer-filter.js';
import { groupByShare } from '../routes/canary-share.js';
import { formatMark } from '../tools/nft-ruleset.js';

const redirect = `ct mark set ${formatMark(acceptMark + virtualIPFlag)} dnat to`;

/** '' if it has none of the family. */
export const addressOf = ({ Address, Address6 }: NetworkEndpoint, family: AddressFamily) =>
  family === 4 ? Address : Address6;

export const endpointAddresses = (endpoints: readonly NetworkEndpoint[], family: AddressFamily) =>
  endpoints.map((endpoint) => addressOf(endpoint, family)).filter((address) => address !== '');

const numbered = (addresses: readonly string[]) => addresses.map((address, at) => `${at} : ${address}`).join(', ');

/** Rules by service. Cached by object identity: services are immutable. */
const balancing = { 4: new WeakMap<NetworkService, string[]>(), 6: new WeakMap<NetworkService, string[]>() };

/** Balances over the serving tasks. A packet to a virtual IP that no rule takes continues to `forward`, which rejects it. */
export function balancingRules(service: NetworkService, family: AddressFamily): string[] {
  return balancing[family].getOrInsertComputed(service, () => {
    const serving = inRotation(service).filter((one) => addressOf(one, family) !== '');
    return serving.length > 0 ? toServing(service, serving, family) : toStarting(service, family);
  });
}

function toServing(
  { Canaries, Sticky }: NetworkService,
  serving: readonly NetworkEndpoint[],
  family: AddressFamily,
): string[] {
  return groupByShare(serving, Canaries, ({ TaskID }) => TaskID).map(({ endpoints, percent }) => {
    const pick = Sticky ? clientHash(endpoints.length, family) : `numgen inc mod ${endpoints.length}`;
    const places = numbered(endpointAddresses(endpoints, family));
    return `${shareMatch(percent, Sticky, family)}${redirect} ${pick} map { ${places} }`;
  });
}

/**
 * Before any task is healthy, tasks that wait for their own health check reach those that do too: they may need each other. A task of the service itself
 * looks for the others, so it gets the next one.
 */
function toStarting({ Endpoints }: NetworkService, family: AddressFamily): string[] {
  const starting = endpointAddresses(
    Endpoints.filter(({ AwaitsHealth }) => AwaitsHealth),
    family,
  );
  if (starting.length === 0) return [];
  const source = `${nftFamily[family].ip} saddr`;
  const next = starting.map((address, at) => `${address} : ${starting[(at + 1) % starting.length]}`);
  return [
    `${source} ${oneOrSet(starting)} ${redirect} ${source} map { ${next.join(', ')} }`,
    `${source} @awaiting_health ${redirect} numgen inc mod ${starting.length} map { ${numbered(starting)} }`,
  ];
}

/**
 * An engine itself answers the host names of its containers, healthy or not. Where that is also a name of the service, clients on the task's node get the
 * task's address. Returns such addresses of `local` tasks that do not serve, and rules that send their clients to a task that does. Without one, clients of a
 * starting task repeat their SYN until it is healthy, and a stopping task keeps its clients.
 */
export function detourRules(
  service: NetworkService,
  local: readonly NetworkEndpoint[],
  family: AddressFamily,
): { addresses: string[]; rules: string[] } | undefined {
  const named = local.filter(({ Serving, Hostname }) => !Serving && Hostname !== '');
  if (named.length === 0) return undefined;
  const isServed = service.Endpoints.some(({ Serving }) => Serving);
  const names = aliasesOf(service).add(service.ServiceName.toLowerCase());
  const avoided = named.filter((one) => (isServed || one.AwaitsHealth) && names.has(one.Hostname.toLowerCase()));
  if (avoided.length === 0) return undefined;
  const source = `${nftFamily[family].ip} saddr`;
  const others = isServed ? balancingRules(service, family) : [`${source} != @awaiting_health drop`];
  return {
    addresses: endpointAddresses(avoided, family),
    rules: [`${source} ${oneOrSet(endpointAddresses(local, family))} accept`, ...others],
  };
}
