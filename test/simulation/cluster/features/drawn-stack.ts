import type { World } from '../../world.js';
import { type ComposeKeys, features } from './features.js';
import { listenSettings } from './listening.js';
import { commandOf, type Quality } from './versions.js';

export const stackName = 'mix';

/** A service of the file. */
export interface DrawnService {
  /** In the cluster. */
  name: string;
  replicas: number;
  image: string;
  /** Unless a feature states another. */
  failureAction?: 'pause';
  /** What each of its features adds to the file. */
  features: Map<string, ComposeKeys>;
}

const isMapping = (value: unknown): value is ComposeKeys =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function merged(base: ComposeKeys, more: ComposeKeys): ComposeKeys {
  const entries = Object.entries(more).map(([key, value]) => {
    const known = base[key];
    return [key, isMapping(known) && isMapping(value) ? merged(known, value) : value];
  });
  return { ...base, ...Object.fromEntries(entries) };
}

const excludes = (one: string, other: string) => features[one]!.excludes?.includes(other) === true;

/** A compose file whose services have random combinations of the features. */
export class DrawnStack {
  readonly services: DrawnService[] = [];
  /** Those that can be pulled. */
  readonly registry = new Set<string>();
  private versions = 0;

  /** The features are dealt out by the seed besides, so that a few seeds have them all. */
  constructor(
    private readonly world: World,
    seed: number,
    count: number,
  ) {
    const names = Object.keys(features);
    for (let at = 0; at < count; at++) {
      const service = {
        name: `${stackName}_s${at}`,
        replicas: world.between(1, 4),
        image: this.newImage('good'),
        features: new Map(),
      };
      this.services.push(service);
      this.add(service, names[(seed * count + at) % names.length]!);
      for (let left = world.between(2, 8); left > 0; left--) this.add(service, world.pick(names)!);
    }
  }

  newImage(quality: Quality): string {
    const image = `${quality}:${++this.versions}.0`;
    if (quality !== 'missing') this.registry.add(image);
    return image;
  }

  /** Gives the service a feature, or takes one away. Returns what it did. */
  edit(service: DrawnService): string {
    const loose = (names: Iterable<string>) => [...names].filter((name) => !features[name]!.isFixed);
    const name =
      this.world.pick(loose(this.world.oneIn(3) ? service.features.keys() : Object.keys(features))) ?? 'port';
    if (service.features.delete(name)) return `without ${name}`;
    this.add(service, name);
    return service.features.has(name) ? `with ${name} ${JSON.stringify(service.features.get(name))}` : 'as it was';
  }

  private add(service: DrawnService, name: string): void {
    if ([...service.features.keys()].some((other) => excludes(name, other) || excludes(other, name))) return;
    const at = this.services.indexOf(service);
    const earlier = this.services.slice(0, at).map((other, number) => ({
      name: `s${number}`,
      conditions: other.features.has('job')
        ? ['service_completed_successfully']
        : ['service_started', 'service_healthy'],
    }));
    const keys = features[name]!.keys({ oneOf: (choices) => this.world.pick(choices)!, at, earlier });
    if (keys !== undefined) service.features.set(name, keys);
  }

  keysOf({ image, replicas, failureAction, features: drawn }: DrawnService): ComposeKeys {
    const ends = [...drawn.keys()].some((name) => features[name]!.ends);
    const base = {
      image,
      command: commandOf(image, ends),
      stop_grace_period: '2s',
      deploy: {
        replicas,
        labels: listenSettings,
        ...(failureAction && { update_config: { failure_action: failureAction } }),
      },
    };
    return [...drawn.values()].reduce(merged, base);
  }

  /** Simulated nodes have no overlay networks. */
  get text(): string {
    return JSON.stringify({
      services: Object.fromEntries(this.services.map((service, at) => [`s${at}`, this.keysOf(service)])),
      volumes: Object.fromEntries(this.services.map((_, at) => [`data${at}`, {}])),
      networks: { default: { external: true, name: 'bridge' } },
    });
  }
}
