import type { Random } from '../../../src/model/random.js';
import { allKinds, type Feature, type Kind, kindParts, merged, type Part } from './features.js';

interface GeneratedService {
  number: number;
  kind: Kind;
  /** The variant of each feature. */
  features: Map<string, number>;
}

/** Mistakes for which the daemon refuses a stack, in a service that comes last. */
const faults: readonly Part[] = [
  { ports: ['3000:80'] }, // that of `base`
  { secrets: ['missing'] },
  { networks: ['outside'] },
  { networks: ['overlapping', 'lan'] },
];

const manualCanaries = {
  'shoal.canary.replicas': '1',
  'shoal.canary.duration': '5s',
  'shoal.canary.promote': 'manual',
};

const fits = ({ kinds = allKinds }: Feature, kind: Kind) => kinds.includes(kind);

/** A compose file with the files that it names, and its later versions. Others may depend on its services `base` and `setup`. */
export class GeneratedStack {
  readonly #services = new Map<string, GeneratedService>();
  readonly #versions = { base: 1, files: 1, env: 1, label: 1, network: 1 };
  #count = 0;
  #version = 1;
  /** Whether it has a service whose canaries wait for a promotion in each version. */
  readonly #hasTrial: boolean;
  #fault: Part | undefined;

  /** `dealt`: features that the first version has in any case. */
  constructor(
    private readonly random: Random,
    private readonly features: Readonly<Record<string, Feature>>,
    dealt: readonly string[],
    private readonly kinds: readonly Kind[] = allKinds,
  ) {
    this.#hasTrial = random.below(3) === 0;
    for (let left = 3; left > 0; left--) this.#addService(this.#pick(kinds));
    for (const name of dealt) {
      const feature = features[name]!;
      const service = [...this.#services.values()].find(({ kind }) => fits(feature, kind));
      this.#setFeature(service ?? this.#addService(this.#pick(feature.kinds ?? kinds)), name);
    }
  }

  /** Whether this version is to be refused. */
  get isFaulty(): boolean {
    return this.#fault !== undefined;
  }

  /** Makes the next version. Each kind of change and each fault has its `turn`, so that none is left to chance. */
  change(turn: number): void {
    this.#version++;
    this.#fault = turn % 7 === 0 ? faults[(turn / 7) % faults.length] : undefined;
    this.#changeOne(turn);
    for (let left = this.random.below(3); left > 0; left--) this.#changeOne(this.random.below(1_000));
  }

  #changeOne(turn: number): void {
    const [name, service] = this.#pick([...this.#services]);
    const ownFeature = () => this.#pick([...service.features.keys(), 'image']);
    const isJob = (kind: Kind) => /job/i.test(kind);
    const changes: (() => unknown)[] = [
      () => this.#addFeature(service),
      () => this.#versions.base++,
      () => this.#versions.files++,
      () => this.#versions[this.#pick(['env', 'label', 'network'] as const)]++,
      () => this.#setFeature(service, ownFeature()),
      () => service.features.delete(ownFeature()),
      () => this.#addService(this.#pick(this.kinds)),
      () => this.#services.size > 1 && this.#services.delete(name),
      () => this.#changeKind(service, this.kinds),
      () =>
        this.#changeKind(
          service,
          this.kinds.filter((kind) => isJob(kind) !== isJob(service.kind) && kind !== 'scheduled'),
        ),
    ];
    changes[turn % changes.length]!();
  }

  /** Never between replicated and global, which the daemon refuses; nor into a sidecar, which needs `--accept-new-reading`. */
  #changeKind(service: GeneratedService, kinds: readonly Kind[]): void {
    const isGlobal = (kind: Kind) => kind.startsWith('global');
    const next = this.#pick(kinds.filter((kind) => isGlobal(kind) === isGlobal(service.kind))) ?? service.kind;
    if (next !== 'sidecar') service.kind = next;
    for (const name of service.features.keys()) {
      if (!fits(this.features[name]!, service.kind)) service.features.delete(name);
    }
  }

  #addService(kind: Kind): GeneratedService {
    const service = { number: ++this.#count, kind, features: new Map() };
    this.#services.set(`s${service.number}`, service);
    for (let left = 2 + this.random.below(6); left > 0; left--) this.#addFeature(service);
    return service;
  }

  /** Labels are many, and would leave little room for the other features. */
  #addFeature(service: GeneratedService): void {
    const isLabel = this.random.below(3) === 0;
    const fitting = Object.keys(this.features).filter((name) => fits(this.features[name]!, service.kind));
    this.#setFeature(service, this.#pick(fitting.filter((name) => name.startsWith('shoal.') === isLabel)));
  }

  #setFeature(service: GeneratedService, name: string): void {
    service.features.set(name, this.random.below(this.features[name]!.variants.length));
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)]!;
  }

  #serviceOf({ number, kind, features }: GeneratedService): Part {
    const variants = [...features].map(([name, variant]) => this.features[name]!.variants[variant]!);
    const service: Part = [kindParts[kind], ...variants]
      .map((variant) => (typeof variant === 'function' ? variant(number) : variant))
      .reduce(merged, { image: 'app:1' });
    // `pre_start` is refused with an anonymous volume, which its steps could not share.
    if (!service.pre_start || !Array.isArray(service.volumes)) return service;
    return { ...service, volumes: service.volumes.filter((mount) => mount !== '/anonymous') };
  }

  /** By name. */
  files(): Record<string, string> {
    const versions = this.#versions;
    const services = {
      ...Object.fromEntries([...this.#services].map(([name, service]) => [name, this.#serviceOf(service)])),
      base: { image: `base:${versions.base}`, ports: ['3000:80'], deploy: { replicas: 2 } },
      setup: { image: 'local:1' },
      ...(this.#hasTrial && {
        trial: { image: `trial:${this.#version}`, deploy: { replicas: 2, labels: manualCanaries } },
      }),
      ...(this.#fault && { wrong: { image: 'app:1', ...this.#fault } }),
    };
    const subnets = (...list: string[]) => ({ config: list.map((subnet) => ({ subnet })) });
    const isComposeOnly = 'content' in this.features;
    const file = {
      version: '3.9',
      services,
      networks: {
        front: { attachable: true, labels: { version: String(versions.network) } },
        back: { internal: true, driver: 'overlay', driver_opts: { 'com.docker.network.driver.mtu': '1400' } },
        lan: isComposeOnly
          ? { enable_ipv6: true, ipam: subnets('10.9.0.0/16', 'fd00:9::/64') }
          : { ipam: subnets('10.9.0.0/16') },
        overlapping: { ipam: subnets('10.9.8.0/24') },
        outside: { external: true },
      },
      volumes: {
        data: {},
        both: {},
        outer: { external: true },
        kept: { labels: { backup: 'daily' } },
        named: { name: 'own-name', driver: 'local' },
        shared: { driver_opts: { type: 'nfs', o: 'addr=10.0.0.9', device: ':/shared' } },
      },
      secrets: { key: { file: 'key.txt' }, cert: { file: 'cert.txt', name: 'own-cert' }, missing: { external: true } },
      configs: {
        conf: { file: 'conf.txt', labels: { version: String(versions.label) } },
        page: { file: 'cert.txt', ...(versions.label % 2 === 0 && { template_driver: 'golang' }) },
        ...(isComposeOnly && { inline: { content: `version ${versions.files}` } }),
      },
    };
    return {
      'compose.yml': JSON.stringify(file, undefined, 1),
      'key.txt': `key ${versions.files}`,
      'conf.txt': `conf ${versions.files}`,
      'cert.txt': 'certificate',
      'app.env': `FROM_FILE=${versions.env}\n`,
    };
  }
}
