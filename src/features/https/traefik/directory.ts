import { isDeepStrictEqual } from 'node:util';
import type { ServiceSpec, TraefikRecord } from '../../../model/types.js';
import type { Definitions } from './definitions.js';
import type { Options } from './options.js';

/** A service whose labels count, or what is recorded of Traefik's. */
export interface Source {
  id: string;
  name: string;
  stack: string;
  /** Undefined: it has been removed. */
  spec: ServiceSpec | undefined;
  definitions: Definitions;
}

export type DefinitionKind = 'middlewares' | 'balancers';

/** A string says why there is none, in words that follow the name. */
export type Found = { source: Source; options: Options } | string;
/** `readers`: the stack whose tokens read the reason, if that is not `from`'s. It names no service of another. */
export type Find = (
  kind: DefinitionKind,
  reference: string,
  from: Pick<Source, 'id' | 'stack'>,
  readers?: string,
) => Found;

/**
 * Finds definitions by name. Traefik has one name space for the cluster, in which any stack could replace or break another's password. Here the nearest
 * definition counts, and another stack's only if an admin has vouched for it.
 */
export function directoryOf(sources: readonly Source[], record: TraefikRecord): Find {
  const index = new Map<string, Source[]>();
  for (const source of sources) {
    for (const kind of ['middlewares', 'balancers'] as const) {
      for (const name of source.definitions[kind].keys()) {
        const key = `${kind}/${name}`;
        if (!index.get(key)?.push(source)) index.set(key, [source]);
      }
    }
  }
  return (kind, reference, from, readers = from.stack) => {
    const [name = '', provider = 'swarm'] = reference.toLowerCase().split('@');
    if (provider !== 'swarm' && provider !== 'docker')
      return `comes from the provider ${provider}, and only labels are read`;
    const all = index.get(`${kind}/${name}`) ?? [];
    const circles: ((source: Source) => boolean)[] = [({ id }) => id === from.id, ({ stack }) => stack === from.stack];
    if (kind === 'middlewares') {
      circles.push(
        ({ id }) => id === record.ServiceID,
        ({ stack }) => stack === '' || stack === record.Stack || stack === record.SharedMiddlewares[name],
      );
    }
    for (const isNear of circles) {
      const [source, ...others] = all.filter(isNear);
      if (!source) continue;
      const options = source.definitions[kind].get(name)!;
      const other = others.find(({ definitions }) => !isDeepStrictEqual(definitions[kind].get(name), options));
      if (!other) return { source, options };
      const isNamed = readers === '' || [source, other].every(({ stack }) => stack === readers);
      return `is defined differently by ${isNamed ? `${source.name} and ${other.name}` : 'two services outside of this stack'}`;
    }
    return all.length === 0 ? 'is not defined' : 'is defined only by another stack: define it in this one';
  };
}
