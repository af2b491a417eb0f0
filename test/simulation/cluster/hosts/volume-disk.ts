import type { VolumeDescription } from '../../../../src/model/types.js';
import type { TransferPermit } from '../../../../src/worker/volumes/volume-machine.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { WatchedEngine } from './engine.js';

/** What a volume holds: the first `writes` writes to a database. */
export interface Content {
  readonly database: string;
  readonly writes: number;
}

export interface StoredCopy {
  /** By name of the volume; undefined: it is empty. */
  contents: Map<string, Content | undefined>;
  isComplete: boolean;
  /** Of the `install` or `setAside` that is done with it. */
  answer?: { hadData: boolean };
}

export function volumeNamesOf({ config }: SimulatedContainer): string[] {
  return (config.HostConfig.Mounts ?? []).flatMap(({ Type, Source }) => (Type === 'volume' && Source) || []);
}

/** The data in the volumes and copies of one host. It outlives the daemon and a power cut. */
export class VolumeDisk {
  readonly copies = new Map<string, StoredCopy>();
  /** No copy finds room. */
  isFull = false;
  /** Of the daemon that runs. Each start of one has an object of its own. */
  receiver: { permits: readonly TransferPermit[]; alive(): boolean } | undefined;
  /** A pass has read the volume. */
  onRead: (name: string) => void = () => {};
  /** By the engine's object: a volume that is removed and created again is empty. */
  private readonly contents = new WeakMap<VolumeDescription, Content>();

  constructor(readonly engine: WatchedEngine) {}

  has(name: string): boolean {
    return this.engine.volumes.all.has(name);
  }

  read(name: string): Content | undefined {
    const volume = this.engine.volumes.all.get(name);
    return volume && this.contents.get(volume);
  }

  write(name: string, content: Content | undefined): void {
    const volume = this.engine.volumes.all.get(name)!;
    if (content === undefined) this.contents.delete(volume);
    else this.contents.set(volume, content);
  }

  usersOf(names: readonly string[]): SimulatedContainer[] {
    return [...this.engine.containers.values()].filter((one) =>
      volumeNamesOf(one).some((name) => names.includes(name)),
    );
  }
}
