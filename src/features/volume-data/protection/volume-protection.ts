import { SerialQueue } from '../../../model/async/serial-queue.js';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import type { ProtectedVolumes, VolumeDescription, VolumeGeneration } from '../../../model/types.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import { generationIn, markerOf } from '../../../model/volume/generations.js';
import { isOfSavedFiles } from '../../../model/volume/saved-files.js';
import { isPlainVolume } from '../../../model/volume/storage.js';
import type { NodeContext } from '../../../worker/tasks/node-feature.js';

/** Somebody may have stopped or removed the container. That leaves them the time to remove a volume on purpose. */
const check_ms = 10_000;
/** Enough for a task to start. Until then a prune can remove a new marker, without which restored managers miss the current data. */
const newMarkerCheck_ms = 2_000;

/** What the protection needs of an engine. */
export interface ProtectionEngine {
  volumes: { create(volume: VolumeDescription): Promise<unknown>; remove(name: string): Promise<void> };
  /** The names of the last `protect`, also that of an earlier daemon. */
  protectedNames(): Promise<string[]>;
  /** Keeps exactly these volumes from being removed. It creates none, and releases all others even if it throws. */
  protect(names: readonly string[]): Promise<void>;
}

/** Protects the volumes that managers list from pruning, and stores their generations. */
export class VolumeProtection {
  #list: ProtectedVolumes | undefined;
  readonly #released = new Set<string>();
  /** They are protected from the next check on: the task of their volume is starting now, and is not to share the engine with another start. */
  readonly #newMarkers = new Set<string>();
  readonly #queue = new SerialQueue();
  #queued: Promise<void> | undefined;
  #lastFailure = '';
  #hasOwnVolumes = false;
  #isStopped = false;
  #cancelCheck = () => {};

  constructor(
    private readonly node: NodeContext,
    private readonly engine: ProtectionEngine,
  ) {
    void this.#refresh();
  }

  follow(list: ProtectedVolumes): void {
    this.#list = list;
    void this.#refresh();
  }

  /** Resolves once a volume that was just created is protected, if it is to be. */
  async recordCreation(name: string): Promise<void> {
    if (this.#list?.Names.includes(name)) await this.#refresh();
  }

  /** For the files of a container, which are protected without the managers' word. Throws if a prune or a failure has prevented that. */
  async createProtected(Name: string, Labels: Record<string, string>): Promise<void> {
    await this.engine.volumes.create(complete('VolumeDescription', { Name, Driver: 'local', Labels }));
    this.#hasOwnVolumes = true;
    await this.#refresh();
    if (!(await this.engine.protectedNames()).includes(Name))
      throw new ShoalError('unavailable', `cannot protect a volume from pruning: ${this.#lastFailure || 'it is gone'}`);
  }

  /** Resolves once the listed volumes that exist now are protected, or that has failed. */
  #refresh(): Promise<void> {
    this.#queued ??= this.#queue.run(() => {
      this.#queued = undefined;
      return this.#isStopped ? undefined : this.#applyAndReport();
    });
    return this.#queued;
  }

  async whileReleased(name: string, remove: () => Promise<unknown>): Promise<void> {
    this.#released.add(name);
    await this.#refresh();
    await remove().finally(() => this.#released.delete(name));
  }

  whenIdle(): Promise<void> {
    return this.#queue.whenIdle();
  }

  /** The volumes stay protected. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck();
  }

  async #applyAndReport(): Promise<void> {
    this.#cancelCheck();
    const failure = await this.#apply().then(() => '', messageOf);
    if (this.#isStopped) return;
    // A container that has started may exit at once, so a failure is over only when the next check has passed too.
    const reported = failure || this.#lastFailure;
    this.#lastFailure = failure;
    if (this.#list !== undefined) this.node.send({ ProtectionReport: { Error: reported } });
    if (reported !== '' || this.#list?.Names.length || this.#list?.Generations.length)
      this.#cancelCheck = this.node.clock.after(this.#newMarkers.size > 0 ? newMarkerCheck_ms : check_ms, () => {
        this.#newMarkers.clear();
        void this.#refresh();
      });
  }

  async #apply(): Promise<void> {
    const inherited = this.#list ? [] : await this.engine.protectedNames();
    if (inherited.length > 0 || this.#hasOwnVolumes) this.#list ??= { Names: inherited, Generations: [] };
    if (this.#list === undefined) return;
    const { Names, Generations } = this.#list;
    const volumes = await this.node.engine.volumes.list();
    const { missing, obsolete } = planMarkers(volumes, Generations);
    const wanted = new Set(
      [...Names, ...volumes.filter(isOfSavedFiles).map(({ Name }) => Name)].filter((name) => !this.#released.has(name)),
    );
    // No prune removes a volume with options, and a mount would keep its device busy.
    const names = volumes
      .filter(isPlainVolume)
      .filter((volume) => !obsolete.includes(volume) && wanted.has(generationIn(volume)?.Volume ?? volume.Name))
      .map(({ Name }) => Name)
      .filter((name) => !this.#newMarkers.has(name));
    try {
      for (const generation of missing) {
        const marker = markerOf(generation, newID(this.node.random));
        this.#newMarkers.add(marker.Name);
        await this.engine.volumes.create(marker);
      }
    } finally {
      await this.engine.protect(names);
    }
    for (const { Name } of obsolete) await this.engine.volumes.remove(Name);
  }
}

/** A marker stays until its volume is gone or has a later generation, whatever managers have forgotten. */
function planMarkers(volumes: readonly VolumeDescription[], wanted: readonly VolumeGeneration[]) {
  const exists = ({ Volume }: VolumeGeneration) =>
    isDirectoryName(Volume) || volumes.some(({ Name }) => Name === Volume);
  const missing = new Map(wanted.filter(exists).map((generation) => [generation.Volume, generation]));
  const obsolete: VolumeDescription[] = [];
  for (const volume of volumes) {
    const stored = generationIn(volume);
    if (stored === undefined) continue;
    const next = wanted.find(({ Volume }) => Volume === stored.Volume) ?? stored;
    if (exists(stored) && next.ClusterID === stored.ClusterID && next.Index <= stored.Index)
      missing.delete(stored.Volume);
    else obsolete.push(volume);
  }
  return { missing: [...missing.values()], obsolete };
}
