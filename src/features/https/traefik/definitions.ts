import type { ServiceSpec } from '../../../model/types.js';
import { below, grouped, type Options } from './options.js';

/** What the labels of one service define. Traefik's "services" are called balancers here. */
export interface Definitions {
  /** All of them, without `traefik.` */
  labels: Options;
  routers: ReadonlyMap<string, Options>;
  balancers: ReadonlyMap<string, Options>;
  middlewares: ReadonlyMap<string, Options>;
}

const cache = new WeakMap<ServiceSpec, Definitions | undefined>();

/** Undefined for a service without Traefik's labels. */
export function definitionsOf(spec: ServiceSpec): Definitions | undefined {
  if (!cache.has(spec)) cache.set(spec, definitionsIn(labelsOf(spec)));
  return cache.get(spec);
}

/** Traefik reads the labels of containers under Compose, and those of services under Swarm. Both count, and the service's win. */
export const labelsOf = (spec: ServiceSpec): Record<string, string> => ({
  ...spec.TaskTemplate?.ContainerSpec?.Labels,
  ...spec.Labels,
});

export function definitionsIn(given: Readonly<Record<string, string>>): Definitions | undefined {
  const labels = new Map<string, string>();
  for (const [name, value] of Object.entries(given)) {
    if (/^traefik\./i.test(name)) labels.set(name.slice('traefik.'.length).toLowerCase(), value);
  }
  if (labels.size === 0) return undefined;
  const named = (kind: string) => grouped(below(labels, `http.${kind}`));
  return { labels, routers: named('routers'), balancers: named('services'), middlewares: named('middlewares') };
}
