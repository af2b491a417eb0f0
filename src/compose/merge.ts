import { posix } from 'node:path';
import { inspect, isDeepStrictEqual } from 'node:util';
import type { PortConfig } from '../model/api-types.js';
import { differences } from './differences.js';
import type { Meter } from './limits.js';
import type { Model } from './schema.js';
import type { ComposeFileReference, WrittenService } from './schema-service.js';
import { isMapping } from './validators.js';

// Compose's rules for a later file, which are also those of `extends` and `include`: mappings are merged, lists are joined, other values are replaced.

/** Told where `docker stack` would merge in another way. */
export type OnMergeDifference = (text: string, keys: readonly string[]) => void;

const isWorkload = (section?: string) => section === 'services' || section === 'jobs';
const fileKey =
  (folder: string) =>
  ({ source, target }: ComposeFileReference) =>
    posix.resolve(folder, target || source);
const mountKey = ({ target = '' }: { target?: string }) => posix.join(target, '.');

/** The identity of entries of a service's lists: a later entry replaces one with the same key. Other entries are their own key. */
const entryKeys: Readonly<Record<string, (entry: never) => unknown>> = {
  ports: ({ HostIPs: [address = '0.0.0.0'] = [], PublishedPort = 0, TargetPort, Protocol }: PortConfig) =>
    `${address}:${PublishedPort}:${TargetPort}/${Protocol || 'tcp'}`,
  secrets: fileKey('/run/secrets'),
  configs: fileKey('/'),
  volumes: mountKey,
  tmpfs: mountKey,
  env_file: ({ path }: { path: string }) => path,
  devices: (device: string | { source?: string; target?: string }) => {
    const [source, target] = typeof device === 'string' ? device.split(':') : [device.source, device.target];
    return target?.startsWith('/') ? target : source;
  },
};
/** Parts of a service that are replaced as a whole. */
const replaced = /^(?:command|entrypoint|healthcheck\.test)$/;
/** Where an empty value overrides for `docker stack` too. */
const emptyForBoth =
  /^(?:(?:deploy\.)?labels|sysctls|logging\.options|ulimits|depends_on)\.|\.(?:replicas|parallelism|retries|max_attempts)$/;
/** Where the content of a secret or config comes from: it has one source. */
const sources = ['file', 'content', 'environment'];

/** Merges `over` into `earlier`, of which the parts at `without` do not count. */
export function mergeModels(
  earlier: Model,
  over: Model,
  meter: Meter,
  without: readonly (readonly string[])[] = [],
  onDifference: OnMergeDifference = () => {},
): Model {
  return new Merger(meter, onDifference).merge(withoutParts(earlier, without, meter), over, []) as Model;
}

/** A service that `extends` another one, of which the parts at `without` do not count. */
export function extendService(
  base: WrittenService,
  own: WrittenService,
  without: readonly (readonly string[])[] = [],
): WrittenService {
  const unmetered = () => {}; // the caller counts the result
  return new Merger(unmetered).merge(withoutParts(base, without, unmetered), own, ['services', '']) as WrittenService;
}

/** A copy without the parts at `paths`. */
function withoutParts(value: unknown, paths: readonly (readonly string[])[], meter: Meter): unknown {
  if (paths.length === 0 || !(value instanceof Map || isMapping(value))) return value;
  const parts = new Map(value instanceof Map ? value : Object.entries(value));
  meter(parts.size);
  for (const [key, within] of Map.groupBy(paths, ([first]) => first)) {
    const below = within.map((path) => path.slice(1));
    if (below.some((path) => path.length === 0)) parts.delete(key);
    else if (parts.has(key)) parts.set(key, withoutParts(parts.get(key), below, meter));
  }
  return value instanceof Map ? parts : Object.fromEntries(parts);
}

/** Within one file, too, the later of two entries with one key counts. */
export function withUniqueEntries(service: WrittenService): WrittenService {
  const unique = Object.entries(service).map(([key, value]) => [
    key,
    Array.isArray(value) && !replaced.test(key) ? uniqueBy(value, entryKeys[key] ?? ((entry) => entry)) : value,
  ]);
  return Object.fromEntries(unique);
}

/** Each key has the place of its first entry, and the value of its last. */
function uniqueBy(entries: readonly unknown[], keyOf: (entry: never) => unknown): unknown[] {
  return [...new Map(entries.map((entry) => [keyOf(entry as never), entry])).values()];
}

class Merger {
  constructor(
    private readonly meter: Meter,
    private readonly onDifference: OnMergeDifference = () => {},
  ) {}

  merge(base: unknown, over: unknown, keys: readonly string[]): unknown {
    if (over === undefined) return base;
    if (base === undefined) return over;
    const [section, , ...below] = keys;
    const field = isWorkload(section) ? below.join('.') : '';
    if (base instanceof Map && over instanceof Map) {
      this.meter(base.size + over.size);
      const merged = new Map(base);
      for (const [name, value] of over) merged.set(name, this.merge(base.get(name), value, [...keys, name]));
      return merged;
    }
    if (Array.isArray(base) && Array.isArray(over) && !replaced.test(field))
      return this.#lists(base, over, keys, field);
    if (isMapping(base) && isMapping(over)) return this.#objects(base, over, keys, field);
    if (field === 'healthcheck.test' && !isEmpty(over)) this.onDifference(differences.testReplaced, keys);
    if (!isEmpty(over) || isEmpty(base)) return over;
    // Compose refuses these, so they keep the meaning that `docker stack` gives them.
    if (/^(?:deploy\.resources\.\w+\.)?cpus$/.test(field)) return base;
    if (section === 'services' && !emptyForBoth.test(field)) this.onDifference(differences.emptyOverrides, keys);
    return over;
  }

  #objects(base: Fields, over: Fields, keys: readonly string[], field: string): Fields {
    // Options belong to their log driver.
    if (field === 'logging' && 'driver' in base && 'driver' in over && base.driver !== over.driver) {
      if (over.driver === '') this.onDifference(differences.emptyOverrides, [...keys, 'driver']);
      return over;
    }
    this.meter(Object.keys(base).length);
    const isService = keys.length === 2 && isWorkload(keys[0]);
    const isDeclaration = keys.length === 2 && !isService;
    const hasSource = isDeclaration && sources.some((source) => source in over);
    const merged = Object.fromEntries(Object.entries(base).filter(([name]) => !(hasSource && sources.includes(name))));
    for (const [name, part] of Object.entries(over)) {
      // As above: without a build, Compose refuses an empty image.
      if (isService && name === 'image' && part === '' && !('build' in base || 'build' in over)) continue;
      merged[name] = name.startsWith('x-') ? part : this.merge(merged[name], part, [...keys, name]);
    }
    if (isDeclaration && !isDeepStrictEqual(merged, over)) this.onDifference(differences.declarationMerged, keys);
    return merged;
  }

  #lists(base: unknown[], over: unknown[], keys: readonly string[], field: string): unknown[] {
    this.meter(base.length);
    if (keys[0] === 'networks') {
      // The address pools of the later file, each with what the earlier one says about its subnet.
      const earlier = Map.groupBy(base as Fields[], ({ subnet }) => subnet);
      return (over as Fields[]).map((pool, at) =>
        this.merge(earlier.get(pool.subnet)?.[0], pool, [...keys, String(at)]),
      );
    }
    const merged = Object.hasOwn(entryKeys, field)
      ? uniqueBy([...base, ...over], entryKeys[field]!)
      : [...base, ...over.filter(lacks(base))];
    const rule = stackRules.find(({ fields }) => fields.test(field));
    if (rule !== undefined && over.length > 0) {
      const later = new Set(over.map((entry) => rule.keyOf(entry as never)));
      const ofStack = [...base.filter((entry) => !later.has(rule.keyOf(entry as never))), ...over];
      if (merged.some(lacks(ofStack)) || ofStack.some(lacks(merged))) this.onDifference(rule.text, keys);
    }
    return merged;
  }
}

/** Lists whose entries have other keys for `docker stack`. */
const stackRules: readonly { fields: RegExp; keyOf: (entry: never) => unknown; text: string }[] = [
  {
    fields: /^(?:secrets|configs)$/,
    keyOf: ({ source }: ComposeFileReference) => source,
    text: differences.filesByTarget,
  },
  { fields: /^ports$/, keyOf: ({ PublishedPort = 0 }: PortConfig) => PublishedPort, text: differences.portsAdded },
  { fields: /^networks\..*\.aliases$/, keyOf: () => '', text: differences.aliasesAdded },
];

/** A test for whether no entry of the list is deeply equal to a value. */
function lacks(list: readonly unknown[]): (value: unknown) => boolean {
  const whole = { sorted: true, depth: null, maxArrayLength: null, maxStringLength: null };
  const texts = new Set(list.map((entry) => inspect(entry, whole)));
  return (value) => !texts.has(inspect(value, whole));
}

type Fields = Record<string, unknown>;

function isEmpty(value: unknown): boolean {
  return !value || (Array.isArray(value) && value.length === 0);
}
