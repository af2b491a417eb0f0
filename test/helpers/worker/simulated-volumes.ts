import { complete } from '../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../src/model/errors.js';
import type { VolumeContents, VolumeDescription } from '../../../src/model/types.js';
import type { ContainerMount } from '../../../src/worker/engine/container.js';
import type {
  EngineVolumes,
  EventStream,
  MountedVolume,
  MountingContainer,
  VolumeEvent,
} from '../../../src/worker/engine/engine.js';
import type { SimulatedContainer } from './simulated-container.js';

/** The volumes of a SimulatedEngine. */
export class SimulatedVolumes implements EngineVolumes {
  readonly all = new Map<string, VolumeDescription>();
  /** By image: the paths of its VOLUMEs. */
  readonly ofImages = new Map<string, readonly string[]>();
  onStart: (container: SimulatedContainer) => void = () => {};
  /** Undefined: volumes have no files, and their mounts name no container to look into. */
  readContents: ((name: string) => VolumeContents) | undefined;
  /** Whether a container that is not simulated mounts the volume. */
  isProtected: (name: string) => boolean = () => false;
  /** The number in the name of the last anonymous volume. */
  made = 0;
  private readonly mounted = new Map<string, (MountedVolume & { isAnonymous: boolean; user: SimulatedContainer })[]>();
  private readonly listeners = new Map<(event: VolumeEvent) => void, (reason: string) => void>();

  constructor(private readonly answer: <T>(work: () => T) => Promise<T>) {}

  /** As `docker volume create`: one that exists stays as it is. */
  create(init: Partial<VolumeDescription> & { Name: string }): void {
    if (this.all.has(init.Name)) return;
    this.all.set(init.Name, complete('VolumeDescription', { Scope: 'local', ...init, Driver: init.Driver || 'local' }));
    this.send({ kind: 'create', name: init.Name });
  }

  remove(name: string): void {
    if (this.all.delete(name)) this.send({ kind: 'destroy', name });
  }

  containerCreated(user: SimulatedContainer): void {
    const { id, config, labels } = user;
    const mounts = config.HostConfig.Mounts ?? [];
    const ofImage = (this.ofImages.get(config.Image) ?? []).filter(
      (path) => !mounts.some(({ Target }) => Target === path),
    );
    const all = [...mounts, ...ofImage.map((Target): (typeof mounts)[number] => ({ Type: 'volume', Target }))];
    const volumes = all
      .filter(({ Type }) => Type === 'volume')
      .map(({ Source, Target, ReadOnly = false, VolumeOptions: { Labels, DriverConfig } = {} }) => {
        const name = Source ?? (++this.made).toString(16).padStart(64, 'a');
        this.create({ Name: name, Labels, Driver: DriverConfig?.Name, Options: DriverConfig?.Options });
        return { name, target: Target, isReadOnly: ReadOnly, labels, isAnonymous: Source === undefined, user };
      });
    this.mounted.set(id, volumes);
  }

  namesOf({ id }: SimulatedContainer): string[] {
    return (this.mounted.get(id) ?? []).map(({ name }) => name);
  }

  mountsOf({ id, config }: SimulatedContainer): ContainerMount[] {
    const binds = (config.HostConfig.Mounts ?? []).filter(({ Type }) => Type === 'bind');
    return [
      ...(this.mounted.get(id) ?? []).map(({ name, target, isReadOnly }) => ({ source: name, target, isReadOnly })),
      ...binds.map(({ Source = '', Target, ReadOnly = false }) => ({
        source: Source,
        target: Target,
        isReadOnly: ReadOnly,
      })),
    ];
  }

  containerStarted(container: SimulatedContainer): void {
    this.onStart(container);
    for (const { name, isReadOnly } of this.mounted.get(container.id) ?? [])
      this.send({ kind: 'mount', name }, !isReadOnly);
  }

  containerRemoved({ id }: SimulatedContainer): void {
    const own = this.mounted.get(id) ?? [];
    this.mounted.delete(id);
    for (const { name, isAnonymous } of own) if (isAnonymous && !this.isInUse(name)) this.remove(name);
  }

  isInUse(name: string): boolean {
    return this.isProtected(name) || [...this.mounted.values()].flat().some((one) => one.name === name);
  }

  disconnect(reason: string): void {
    for (const end of this.listeners.values()) end(reason);
    this.listeners.clear();
  }

  list(): Promise<VolumeDescription[]> {
    return this.answer(() => [...this.all.values()]);
  }

  contentsOf({ id }: MountingContainer, target: string): Promise<VolumeContents> {
    return this.answer(() => {
      const mount = this.mounted.get(id)?.find((one) => one.target === target);
      if (mount === undefined) throw new ShoalError('not-found', `No such container: ${id}`);
      return this.readContents?.(mount.name) ?? 'unknown';
    });
  }

  has(name: string): Promise<boolean> {
    return this.answer(() => this.all.has(name));
  }

  mounts(labels: Readonly<Record<string, string>>): Promise<MountedVolume[]> {
    const matches = (one: MountedVolume) => Object.entries(labels).every(([name, value]) => one.labels[name] === value);
    return this.answer(() =>
      [...this.mounted.values()].reverse().flatMap((mounts) =>
        mounts.filter(matches).map(({ user: { id, config, phase, labels }, ...mount }) => {
          const container = { id, imageID: config.Image, phase, targets: mounts.map(({ target }) => target) };
          return { ...mount, labels, ...(this.readContents && { container }) };
        }),
      ),
    );
  }

  events(call: (event: VolumeEvent) => void): Promise<EventStream> {
    return this.answer(() => {
      const ended = new Promise<string>((resolve) => this.listeners.set(call, resolve));
      const close = () => {
        this.listeners.get(call)?.('the event stream was closed');
        this.listeners.delete(call);
      };
      return { ended, close };
    });
  }

  private send(subject: Pick<VolumeEvent, 'kind' | 'name'>, isWritableMount = false): void {
    const event = { ...subject, isWritableMount };
    for (const call of [...this.listeners.keys()]) call(event);
  }
}
