import { STATUS_CODES } from 'node:http';
import { type AddressBlock, contains, formatBlock, parseIP, unmappedIPv4 } from '../../../../model/network/ip.js';
import type { HttpAllowedHosts, HttpAllowedSources } from '../../../../model/types.js';
import { headerIn } from '../header-lists.js';
import type { Reply } from '../reply.js';
import { blocksOf, isIncludedByAccident, subnetTest } from '../routing/subnets.js';
import { sourceReaderOf } from './request-source.js';
import { answered, currentHeaders, type RouteStep } from './step.js';

export function allowedSourcesStep({ Subnets, Source, Status }: HttpAllowedSources): RouteStep {
  const isAllowed = subnetTest(Subnets);
  const sourceOf = sourceReaderOf(Source);
  const entries = blocksOf(Subnets);
  return (request, before, context) => {
    const source = sourceOf(request, before, context);
    const passes = isAllowed(source) && !(context && refuseUnnamedContainer(entries, source, context.reply));
    return passes ? before : answered(before, Status, STATUS_CODES[Status] ?? '');
  };
}

/** Whether the client may be any container of the cluster. If so, the access log gets the reason. */
function refuseUnnamedContainer(entries: readonly AddressBlock[], client: string, reply: Reply): boolean {
  const address = parseIP(unmappedIPv4(client));
  const [{ clusterSources }, peer] = [reply.state, parseIP(unmappedIPv4(reply.connection.address))];
  // A proxy outside the cluster sees containers at their nodes' addresses. Its clients may have the same subnet as an overlay network.
  const isFromOutside = peer !== undefined && !clusterSources.some((one) => contains(one, peer));
  const source = clusterSources
    .filter(({ bits }) => bits === 128 || !isFromOutside)
    .find((one) => address && isIncludedByAccident(entries, one, address));
  if (source) reply.error = `the IP allow list must name ${formatBlock(source)} to admit the cluster's containers`;
  return source !== undefined;
}

/** The refusal is Traefik's. */
export function allowedHostsStep({ Hosts, Headers }: HttpAllowedHosts): RouteStep {
  const allowed = new Set(Hosts.map((host) => host.toLowerCase()));
  return ({ authority }, before, context) => {
    const named = Headers.map((name) => headerIn(currentHeaders(before, context), name.toLowerCase())).find(Boolean);
    return allowed.has((named ?? authority).toLowerCase()) ? before : answered(before, 500, 'Bad Host');
  };
}
