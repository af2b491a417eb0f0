import type { FilesEngine } from '../../../src/features/volume-data/container-files/file-saver.js';
import { ShoalError } from '../../../src/model/errors.js';
import type { VolumeDescription } from '../../../src/model/types.js';
import { labelNames } from '../../../src/worker/container/labels.js';
import type { SimulatedEngine } from './simulated-engine.js';

/** The files that were copied from the containers of a SimulatedEngine. They outlast the daemon. */
export class SimulatedFiles {
  isFull = false;
  /** Called for each copy after its volume is opened, and before the container is read. */
  whileCopying: () => Promise<void> | void = () => {};
  /** By the engine's object: a volume that is removed and created again is empty. */
  readonly #contents = new WeakMap<VolumeDescription, Map<string, string>>();

  constructor(private readonly engine: SimulatedEngine) {}

  read(volume: string): Record<string, string> {
    return Object.fromEntries(this.#contents.get(this.engine.volumes.all.get(volume)!) ?? []);
  }

  /** For one start of a daemon. `release`: has the protection let go of a volume. */
  connect(release: (name: string, remove: () => Promise<void>) => Promise<void>, alive = () => true): FilesEngine {
    const { containers, volumes } = this.engine;
    const stopped = Promise.withResolvers<never>();
    stopped.promise.catch(() => {});
    const answer = async <T>(work: () => T): Promise<T> => (alive() ? work() : stopped.promise);
    return {
      volumes: {
        list: () => answer(() => [...volumes.all.values()]),
        has: (name) => answer(() => volumes.all.has(name)),
      },
      removeVolume: (name) => release(name, () => answer(() => volumes.remove(name))),
      inspect: (id) =>
        answer(() => {
          const { name = '', labels = {}, phase = 'created' } = containers.get(id) ?? {};
          const serviceID = labels[labelNames.serviceID] ?? '';
          return phase === 'created' ? undefined : { name, serviceID, isRunning: phase === 'running' };
        }),
      changesOf: (id) => answer(() => [...(containers.get(id)?.files.keys() ?? [])]),
      requireRoom: () =>
        answer(() => {
          if (this.isFull) throw new ShoalError('failed-precondition', 'the disk is full');
        }),
      copy: async (id, paths, name) => {
        await Promise.race([this.whileCopying(), stopped.promise]);
        return answer(() => {
          const [container, volume] = [containers.get(id), volumes.all.get(name)];
          if (!container || !volume) throw new ShoalError('not-found', 'no such container or volume');
          const files = new Map([...container.files].filter(([path]) => paths.includes(path)));
          this.#contents.set(volume, files);
          return new Map(Array.from(files, ([path, text]) => [path, text.length]));
        });
      },
      restore: () => Promise.reject(new ShoalError('not-supported', 'simulated volumes have no directories')),
      stop: () => stopped.reject(new ShoalError('unavailable', 'the daemon is stopping')),
    };
  }
}
