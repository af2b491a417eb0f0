import type { ServiceSpec } from '../../../model/types.js';
import { definitionsOf } from './definitions.js';
import { meansTrue, type Options } from './options.js';

/** The ports of its tasks to which Traefik's labels may lead, whether or not those are switched on. */
export function traefikPortsOf(spec: ServiceSpec): number[] {
  const definitions = definitionsOf(spec);
  if (!definitions || !meansTrue(definitions.labels.get('enable') ?? 'true')) return [];
  const { balancers, routers } = definitions;
  const ports = [...balancers.values()].map((balancer) => balancerPortOf(spec, balancer));
  if (balancers.size === 0 && routers.size > 0) ports.push(balancerPortOf(spec, new Map()));
  return [...new Set(ports.filter((port) => port !== undefined))].sort((a, b) => a - b);
}

/** Without a label Traefik takes the lowest port that a container exposes. Managers do not see images, but they know the published ports. */
export function balancerPortOf(spec: ServiceSpec, balancer: Options): number | undefined {
  const text = balancer.get('loadbalancer.server.port');
  if (text !== undefined)
    return /^\d+$/.test(text) && Number(text) > 0 && Number(text) < 65_536 ? Number(text) : undefined;
  const published = (spec.EndpointSpec?.Ports ?? []).filter(({ Protocol }) => (Protocol || 'tcp') === 'tcp');
  return published.length === 0 ? undefined : Math.min(...published.map(({ TargetPort }) => TargetPort));
}
