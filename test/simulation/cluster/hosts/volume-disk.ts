import type { TransferPermit } from '../../../../src/features/volume-data/machine/volume-machine.js';
import type { VolumeAlias, VolumeDescription } from '../../../../src/model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../../../src/model/volume/aliases.js';
import { copyLabel, copyVolumeName } from '../../../../src/model/volume/copies.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { WatchedEngine } from './engine.js';
import type { Repository } from './repository.js';

/** What a volume holds: the first `writes` writes to a database. */
export interface Content {
  readonly database: string;
  readonly writes: number;
  /** It was read while it was written to: the database never was in this state. */
  readonly isTorn?: true;
  /** Most of its data was deleted. */
  readonly isShrunk?: boolean;
}

/** Where work on a node's volumes has got to. */
export type Moment = 'opened' | 'reading' | 'frozen' | 'thawed' | 'committed' | 'saving' | 'saved';

/** A transfer that has not ended. */
export interface OpenTransfer {
  copyID: string;
  volumes: readonly string[];
  isOpen(): boolean;
  end(): void;
}

export interface StoredCopy {
  /** By name of the volume; undefined: it is empty. */
  contents: Map<string, Content | undefined>;
  isComplete: boolean;
  /** The answer of the `install` that has used it up. Any other is refused. */
  installed?: { hadData: boolean; formerCopyID: string };
}

export function volumeNamesOf({ config }: SimulatedContainer): string[] {
  return (config.HostConfig.Mounts ?? []).flatMap(({ Type, Source }) =>
    Source && Type === 'bind' ? directoryVolumeName(Source) : (Type === 'volume' && Source) || [],
  );
}

/** The data in the volumes and copies of one host. It outlives the daemon and a power cut. */
export class VolumeDisk {
  private readonly stored = new Map<string, StoredCopy>();
  readonly copies: ReadonlyMap<string, StoredCopy> = this.stored;
  /** Directories of the host, by their volume names. All exist, and the engine knows nothing of them. */
  readonly directories = new Map<string, Content | undefined>();
  /** What the names in the daemon's work stand for. */
  readonly aliases = new Map<string, VolumeAlias>();
  /** The volumes that a prune spares, besides those of running containers. */
  protectedNames: readonly string[] = [];
  /** The copies that restic's containers mount. */
  readonly mountedCopies = new Set<string>();
  /** No copy finds room. */
  isFull = false;
  /** Of the daemon that runs. Each start of one has an object of its own. */
  receiver: { permits: readonly TransferPermit[]; alive(): boolean } | undefined;
  /** Transfers from this host, and to it. */
  readonly outgoing = new Set<OpenTransfer>();
  readonly incoming = new Set<OpenTransfer>();
  /** The containers that each freeze holds. */
  readonly freezes = new Set<readonly SimulatedContainer[]>();
  /** The one that this host can reach. */
  repository: Repository | undefined;
  /** A write to the volume would be most awkward now: a pass has just read it, or a freeze begins or has ended. */
  onChance: (name: string) => void = () => {};
  /** The daemon has created a volume. */
  onCreate: (name: string) => void = () => {};
  onMoment: (moment: Moment) => void = () => {};
  /** A copy on this host has become complete, or has another state. */
  onCommit: (copyID: string, copy: StoredCopy) => void = () => {};
  /** By the engine's object: a volume that is removed and created again is empty. */
  private readonly contents = new WeakMap<VolumeDescription, Content>();

  constructor(readonly engine: WatchedEngine) {
    engine.volumes.isProtected = (name) => this.protectedNames.includes(name);
  }

  engineName(name: string): string {
    return this.aliases.get(name)?.Volume || name;
  }

  has(name: string): boolean {
    return isDirectoryName(name) || this.engine.volumes.all.has(this.engineName(name));
  }

  /** The volumes and directories that have data, by their own names. */
  all(): Map<string, Content> {
    const inVolumes = Array.from(this.engine.volumes.all, ([name, one]) => [name, this.contents.get(one)] as const);
    return new Map(
      [...inVolumes, ...this.directories].flatMap(([name, content]) => (content ? [[name, content]] : [])),
    );
  }

  read(name: string): Content | undefined {
    const volume = this.engine.volumes.all.get(this.engineName(name));
    return volume ? this.contents.get(volume) : this.directories.get(name);
  }

  write(name: string, content: Content | undefined): void {
    const volume = this.engine.volumes.all.get(name)!;
    if (isDirectoryName(name)) this.directories.set(name, content);
    else if (content === undefined) this.contents.delete(volume);
    else this.contents.set(volume, content);
  }

  isFrozen(container: SimulatedContainer): boolean {
    return [...this.freezes].some((held) => held.includes(container));
  }

  /** The containers that can write to the volume now. */
  writersOf(name: string): SimulatedContainer[] {
    return this.usersOf([name]).filter((one) => one.phase === 'running' && !this.isFrozen(one));
  }

  /** The engine has volumes for it, which its node reports. */
  keep(copyID: string, copy: StoredCopy, names: readonly string[] = [...copy.contents.keys()]): void {
    this.stored.set(copyID, copy);
    for (const name of [undefined, ...names])
      this.create({ Name: copyVolumeName(copyID, name), Labels: { [copyLabel]: copyID } });
  }

  remove(copyID: string): void {
    this.stored.delete(copyID);
    for (const { Name, Labels } of this.engine.volumes.all.values())
      if (Labels[copyLabel] === copyID) this.removeVolume(Name);
  }

  create(volume: Partial<VolumeDescription> & { Name: string }): void {
    if (isDirectoryName(volume.Name) || this.engine.volumes.all.has(volume.Name)) return;
    this.engine.volumes.create(volume);
    this.onCreate(volume.Name);
  }

  /** With the containers that mount it. A copy is lost with any of its volumes. */
  removeVolume(name: string): void {
    for (const { id } of this.#containersWith([name])) this.engine.removeExternally(id);
    this.protectedNames = this.protectedNames.filter((one) => one !== name);
    this.stored.delete(this.engine.volumes.all.get(name)?.Labels[copyLabel] ?? '');
    this.engine.volumes.remove(name);
  }

  /** `docker system prune --all --volumes`, by an engine that takes named volumes too. Copiers end with their daemon. */
  prune(): void {
    this.engine.prune();
    const open = (transfers: Set<OpenTransfer>) => [...transfers].filter((one) => one.isOpen());
    const names = open(this.outgoing).flatMap(({ volumes }) => volumes.map((name) => this.engineName(name)));
    const copyIDs = [...this.mountedCopies, ...open(this.incoming).map(({ copyID }) => copyID)];
    for (const { Name, Labels } of this.engine.volumes.all.values()) {
      const isMounted = names.includes(Name) || copyIDs.includes(Labels[copyLabel] ?? '');
      if (!isMounted && !this.engine.volumes.isInUse(Name)) this.removeVolume(Name);
    }
  }

  commit(copyID: string, contents: StoredCopy['contents']): void {
    const copy = { contents, isComplete: true };
    this.keep(copyID, copy);
    this.onCommit(copyID, copy);
  }

  /** Ends the transfers to the copy, and those from the volumes. */
  endTransfers(copyID: string, names: readonly string[] = []): void {
    for (const one of this.incoming) if (one.copyID === copyID) one.end();
    for (const one of this.outgoing) if (one.volumes.some((name) => names.includes(name))) one.end();
  }

  usersOf(names: readonly string[]): SimulatedContainer[] {
    return this.#containersWith(names.map((name) => this.engineName(name)));
  }

  #containersWith(engineNames: readonly string[]): SimulatedContainer[] {
    return [...this.engine.containers.values()].filter((one) =>
      [...volumeNamesOf(one), ...this.engine.volumes.namesOf(one)].some((name) => engineNames.includes(name)),
    );
  }
}
