import type { ServiceSpec, TraefikRecord } from '../../../model/types.js';
import { below, grouped, type Options } from './options.js';

/** What the labels of one service, or the files, define. Traefik's "services" are called balancers here. */
export interface Definitions {
  /** All of them, without `traefik.` */
  labels: Options;
  routers: ReadonlyMap<string, Options>;
  balancers: ReadonlyMap<string, Options>;
  middlewares: ReadonlyMap<string, Options>;
  transports: ReadonlyMap<string, Options>;
  /** Whether a router has `tls.domains`. */
  namesDomains: boolean;
}

type Labels = Readonly<Record<string, string>>;

const noLabels: Labels = Object.freeze({});
const known = new WeakMap<Labels, WeakMap<Labels, Definitions | undefined>>();

/** Undefined for a service without Traefik's labels. */
export function definitionsOf(spec: ServiceSpec): Definitions | undefined {
  return definitionsIn(spec.Labels, spec.TaskTemplate?.ContainerSpec?.Labels);
}

/** The same object for the same two objects. */
export function definitionsIn(ofService: Labels, ofContainer = noLabels): Definitions | undefined {
  const byContainer = known.getOrInsertComputed(ofService, () => new WeakMap());
  return byContainer.getOrInsertComputed(ofContainer, () => read([ofContainer, ofService]));
}

/** Traefik reads the labels of containers under Compose, and those of services under Swarm. Both count, and the service's win. */
export const labelsOf = (spec: ServiceSpec): Record<string, string> => ({
  ...spec.TaskTemplate?.ContainerSpec?.Labels,
  ...spec.Labels,
});

function read(given: readonly Labels[]): Definitions | undefined {
  const labels = new Map<string, string>();
  for (const [name, value] of given.flatMap((one) => Object.entries(one))) {
    if (/^traefik\./i.test(name)) labels.set(name.slice('traefik.'.length).toLowerCase(), value);
  }
  return labels.size === 0 ? undefined : definitionsFrom(labels);
}

const ofFiles = new WeakMap<Labels, Definitions>();

/** What the file provider defines; the same object for the same record. */
export const fileDefinitionsOf = ({ Dynamic }: TraefikRecord): Definitions =>
  ofFiles.getOrInsertComputed(Dynamic, () =>
    definitionsFrom(new Map(Object.entries(Dynamic).filter((one) => !isNullTls(one)))),
  );

/** Unlike `tls: {}`, a bare `tls:` does not switch TLS on. */
const isNullTls = ([name, value]: [string, string]) => value === '' && /^http\.routers\.[^.]+\.tls$/.test(name);

function definitionsFrom(labels: Options): Definitions {
  const named = (kind: string) => grouped(below(labels, `http.${kind}`));
  const namesDomains = [...labels.keys()].some((name) => name.includes('.tls.domains'));
  return {
    labels,
    namesDomains,
    routers: named('routers'),
    balancers: named('services'),
    middlewares: named('middlewares'),
    transports: named('serverstransports'),
  };
}
