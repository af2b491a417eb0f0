import { watch } from 'node:fs';
import type Docker from 'dockerode';
import type { VolumeContents, VolumeDescription } from '../../model/types.js';
import { currentLabels } from '../container/labels.js';
import type { EngineVolumes, EventStream, MountedVolume, MountingContainer, VolumeEvent } from './engine.js';
import {
  type EngineEvent,
  type EngineRequests,
  ignoreStatuses,
  isWritableMount,
  labelFilter,
} from './engine-requests.js';
import { VolumeFiles } from './volume-files.js';

// The engine asks every plugin for its volumes, and waits for one that does not answer.
const timeout_ms = 90_000;

const eventKinds: readonly VolumeEvent['kind'][] = ['create', 'mount', 'destroy', 'prune'];

const phases: Record<string, MountingContainer['phase']> = {
  created: 'created',
  exited: 'exited',
  dead: 'exited',
  removing: 'exited',
};

export class DockerVolumes implements EngineVolumes {
  readonly #files: VolumeFiles;
  /** By name, of volumes on the engine's own disk: a network file system may hang. */
  #directories = new Map<string, string>();

  constructor(
    private readonly docker: Docker,
    private readonly requests: EngineRequests,
  ) {
    this.#files = new VolumeFiles(docker, requests);
  }

  contentsOf(container: MountingContainer, target: string): Promise<VolumeContents> {
    return this.#files.contentsOf(container, target);
  }

  watch(name: string, call: () => void): () => void {
    try {
      const watcher = watch(this.#directories.get(name) ?? '', { persistent: false }, () => {
        watcher.close();
        call();
      }).on('error', () => {});
      return () => watcher.close();
    } catch {
      return () => {}; // the daemon may run in a container
    }
  }

  list(): Promise<VolumeDescription[]> {
    return this.requests.run('a volume list request', timeout_ms, async (abortSignal) => {
      const { Volumes } = await this.docker.listVolumes({ abortSignal });
      const plain = Volumes?.filter(({ Driver, Options }) => Driver === 'local' && !Options?.device);
      this.#directories = new Map(plain?.map(({ Name, Mountpoint }) => [Name, Mountpoint]));
      return (Volumes ?? []).map(({ Name, Driver, Options, Labels, Scope, Mountpoint }) => ({
        Name,
        Driver,
        Options: Options ?? {},
        Labels: Labels ?? {},
        Scope: Scope ?? '',
        Mountpoint: Mountpoint ?? '',
        Anonymous: null,
      }));
    });
  }

  async has(name: string): Promise<boolean> {
    const volume = this.docker.getVolume(encodeURIComponent(name));
    const found = await this.requests
      .run('a volume inspect request', timeout_ms, (abortSignal) => volume.inspect({ abortSignal }))
      .catch(ignoreStatuses(404));
    return found !== undefined;
  }

  mounts(labels: Readonly<Record<string, string>>): Promise<MountedVolume[]> {
    const filters = JSON.stringify({ label: labelFilter(labels) });
    return this.requests.run('a list', timeout_ms, async (abortSignal) => {
      const containers = await this.docker.listContainers({ all: true, filters, abortSignal });
      return containers.flatMap(({ Id, ImageID, State, Mounts, Labels, Names }) =>
        (Mounts ?? [])
          .filter(({ Type }) => Type === 'volume')
          .map(({ Name = '', Destination, RW }) => ({
            name: Name,
            target: Destination,
            isReadOnly: !RW,
            labels: currentLabels(Labels, Names),
            container: {
              id: Id,
              imageID: ImageID,
              phase: phases[State] ?? 'running',
              targets: Mounts.map((one) => one.Destination),
            },
          })),
      );
    });
  }

  events(call: (event: VolumeEvent) => void): Promise<EventStream> {
    const onEvent = (event: Partial<EngineEvent> | null) => {
      const kind = eventKinds.find((one) => one === event?.Action);
      if (event && kind) call({ kind, name: event.Actor?.ID ?? '', isWritableMount: isWritableMount(event) });
    };
    const filters = { type: ['volume'], event: eventKinds };
    return this.requests.events(filters, onEvent, { what: 'a request for volume events', timeout_ms });
  }
}
