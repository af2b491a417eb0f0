import { isDeepStrictEqual } from 'node:util';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec, TraefikRecord } from '../../../model/types.js';
import { traefikNamesOf } from './default-rule.js';
import { type Definitions, definitionsOf } from './definitions.js';
import { keyOf, type Options } from './options.js';

/** A service whose labels count, what is recorded of Traefik's, or Traefik's files. */
export interface Source {
  id: string;
  name: string;
  stack: string;
  /** Undefined: it has been removed, or these are the files. */
  spec: ServiceSpec | undefined;
  definitions: Definitions;
  provider?: 'file' | undefined;
}

export type DefinitionKind = 'middlewares' | 'balancers' | 'transports';
/** Where a reference is written. */
export type Referrer = Pick<Source, 'id' | 'stack' | 'provider'>;

/** A string says why there is none, in words that follow the name. */
export type Found = { source: Source; options: Options } | string;
/** `readers`: the stack whose tokens read the reason, if that is not `from`'s. It names no service of another. */
export type Find = (kind: DefinitionKind, reference: string, from: Referrer, readers?: string) => Found;

/**
 * Finds definitions by name. Traefik has one name space for the cluster, in which any stack could replace or break another's password. Here the nearest
 * definition counts, and another stack's only if an admin has vouched for it.
 */
export function directoryOf(sources: readonly Source[], record: TraefikRecord): Find {
  const index = new Map<string, { source: Source; options: Options }[]>();
  for (const source of sources) {
    const { middlewares, transports } = source.definitions;
    const balancers = balancersOf(source.spec, source.definitions);
    for (const [kind, defined] of Object.entries({ middlewares, balancers, transports })) {
      for (const [name, options] of defined)
        index.getOrInsert(`${source.provider === 'file'}/${kind}/${name}`, []).push({ source, options });
    }
  }
  return (kind, reference, from, readers = from.stack) => {
    const [name = '', provider = from.provider ?? 'swarm'] = keyOf(reference).split('@');
    const all = index.get(`${provider === 'file'}/${kind}/${name}`) ?? [];
    if (provider === 'file') return all[0] ?? whyNotInFiles(record);
    if (provider !== 'swarm' && provider !== 'docker')
      return `comes from the provider ${provider}, and only labels and files are read`;
    const circles: ((source: Source) => boolean)[] = [({ id }) => id === from.id, ({ stack }) => stack === from.stack];
    // A stack that could name another's service could bypass its guards.
    if (kind === 'middlewares' || from.provider === 'file') {
      const shared = kind === 'middlewares' ? record.SharedMiddlewares : record.SharedServices;
      circles.push(
        ({ id }) => id === record.ServiceID,
        ({ stack }) => stack === '' || stack === record.Stack,
        ({ stack }) => Object.hasOwn(shared, name) && shared[name]!.split('\n').includes(stack),
      );
    }
    for (const isNear of circles) {
      const near = all.filter(({ source }) => isNear(source));
      const written = near.filter(({ options }) => options.size > 0);
      const [first, ...others] = written.length > 0 ? written : near;
      if (!first) continue;
      const other = others.find(({ options }) => !isDeepStrictEqual(options, first.options));
      if (!other) return first;
      const isNamed = readers === '' || [first, other].every(({ source }) => source.stack === readers);
      return `is defined differently by ${isNamed ? `${first.source.name} and ${other.source.name}` : 'two services outside of this stack'}`;
    }
    // The same words whatever other stacks have.
    return 'is not defined, or is defined only by another stack: define it in this one';
  };
}

/** For labels that define none, Traefik makes one with the name of the service. */
function balancersOf(spec: ServiceSpec | undefined, { balancers }: Definitions): Definitions['balancers'] {
  if (!spec || balancers.size > 0) return balancers;
  const { swarm, compose } = traefikNamesOf(spec);
  return new Map([swarm, compose].map((name) => [name.toLowerCase(), new Map()]));
}

/** The stacks that define each name now, one a line. An admin vouches for them by switching the labels on. */
export function sharedDefinitionsOf(services: readonly Service[]) {
  const stacksOf = (defined: typeof balancersOf, stacks_max = Infinity) => {
    const stacks = new Map<string, Set<string>>();
    for (const service of services) {
      const definitions = definitionsOf(service.Spec!);
      for (const name of definitions ? defined(service.Spec!, definitions).keys() : [])
        stacks.getOrInsertComputed(name, () => new Set()).add(stackOf(service));
    }
    return Object.fromEntries(
      [...stacks].flatMap(([name, all]) => (all.size <= stacks_max ? [[name, [...all].join('\n')]] : [])),
    );
  };
  return {
    SharedMiddlewares: stacksOf((_, { middlewares }) => middlewares),
    // Equal labels in two stacks mean different tasks.
    SharedServices: stacksOf(balancersOf, 1),
  };
}

function whyNotInFiles({ HasReadFiles, HasUnreadSettings, UnreadFiles }: TraefikRecord): string {
  const isComplete = HasReadFiles && !HasUnreadSettings && UnreadFiles.length === 0;
  return `comes from the provider file, ${isComplete ? 'whose files do not define it' : 'and is in no file that was read'}`;
}
