import { existsSync } from 'node:fs';
import { lstat, readdir, readFile, statfs } from 'node:fs/promises';
import { posix } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Docker from 'dockerode';
import { readTar } from '../../../model/encoding/read-tar.js';
import { writeTar } from '../../../model/encoding/write-tar.js';
import { codeOf, ShoalError } from '../../../model/errors.js';
import { type DiskReserve, spaceShortage } from '../../../model/node/disks.js';
import { findMount, parseMounts } from '../../../model/node/mount-table.js';
import { copyVolumeName } from '../../../model/volume/copies.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { receiptName, savedFilesIn } from '../../../model/volume/saved-files.js';
import { labelNames } from '../../../worker/container/labels.js';
import { type EngineAccess, ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import { isScratchPath, parentsOf } from '../../../worker/volumes/data-paths.js';
import type { CopyVolumes } from '../machine/copy-volumes.js';
import type { ProtectionContainer } from '../protection/protection-container.js';
import type { ChangedContainer, FilesEngine } from './file-saver.js';

const timeout_ms = 24 * 3_600_000;
const layers_max = 1_000;
/** The engine's kind of change. */
const deletion = 2;

/** Moves files through the engine's archives. An export, unlike the archive of a path, needs no mounts: the secrets of an ended task are gone. */
export class ContainerArchives implements FilesEngine {
  readonly #stopped = new AbortController();
  /** By container, of the latest ones that were seen running. */
  readonly #layers = new Map<string, string | undefined>();

  constructor(
    private readonly engine: EngineAccess,
    readonly volumes: FilesEngine['volumes'],
    private readonly copies: CopyVolumes,
    private readonly mounts: Pick<ProtectionContainer, 'whileMounted'>,
    private readonly reserve: DiskReserve,
  ) {}

  removeVolume(name: string): Promise<void> {
    return this.copies.removeUnused([name]);
  }

  async inspect(id: string): Promise<ChangedContainer | undefined> {
    const found = await this.#inspect(id);
    if (!found || ['created', 'removing', 'dead'].includes(found.State.Status)) return undefined;
    const serviceID = found.Config.Labels[labelNames.serviceID] ?? '';
    return { name: found.Name.slice(1), serviceID, isRunning: found.State.Running };
  }

  /** The engine compares every file with the image, which can take seconds. So it is not asked if the daemon can see that there is no data. */
  async changesOf(id: string, isData: (path: string) => boolean): Promise<string[]> {
    const found = await this.#inspect(id);
    if (!found || found.HostConfig.ReadonlyRootfs) return [];
    const layer = (await layerOf(found)) ?? this.#layers.get(id);
    if (found.State.Running) this.#layers.set(id, layer);
    if (this.#layers.size > layers_max) this.#layers.delete(this.#layers.keys().next().value!);
    if (layer && !(await hasData(layer, '', isData).catch(() => true))) return [];
    const changes = await this.engine
      .request<{ Path: string; Kind: number }[] | null>('a list of changes', 'GET', `/containers/${id}/changes`)
      .catch(ignoreStatuses(404));
    const parents = new Set(changes?.map(({ Path }) => posix.dirname(Path)));
    const isMounted = (path: string) => found.Mounts.some(({ Destination }) => isPathWithin(path, Destination));
    return (
      changes?.flatMap(({ Path, Kind }) => (Kind === deletion || parents.has(Path) || isMounted(Path) ? [] : Path)) ??
      []
    );
  }

  async requireRoom(id: string, paths: readonly string[]): Promise<void> {
    const found = await this.#inspect(id);
    const layer = found && ((await layerOf(found)) ?? this.#layers.get(id));
    if (!layer || !existsSync(layer)) return this.#requireRoom((await this.#inspect(id, true))?.SizeRw ?? 0);
    let size_bytes = 0;
    for (const path of paths) size_bytes += (await lstat(layer + path).catch(() => undefined))?.size ?? 0;
    await this.#requireRoom(size_bytes);
  }

  /** An export has a file's contents only under the first of its hard links. If that name was not wanted, a second pass takes it too. */
  async copy(id: string, paths: readonly string[], volume: string): Promise<Map<string, number>> {
    const { sizes, linkTargets } = await this.#copyOnce(id, paths, volume);
    return linkTargets.length === 0 ? sizes : (await this.#copyOnce(id, [...paths, ...linkTargets], volume)).sizes;
  }

  async #copyOnce(id: string, paths: readonly string[], volume: string) {
    const wanted = new Set(paths.flatMap((path) => [...parentsOf(path), path]));
    const sizes = new Map<string, number>();
    const linkTargets: string[] = [];
    await this.#unpack(volume, '/files', '/files', async () => {
      const exported = await this.#download(`/containers/${id}/export`);
      const end = new Error('the rest is not needed');
      const files = writeTar((add) =>
        readTar(exported, async (header, content) => {
          const path = posix.resolve('/', header.name);
          if (!wanted.delete(path)) return finished(content.resume());
          const target = header.type === 'link' ? posix.resolve('/', header.linkname!) : undefined;
          if (target && !sizes.has(target)) {
            linkTargets.push(target);
            return finished(content.resume());
          }
          if (header.type === 'file' || target) sizes.set(path, (target ? sizes.get(target) : header.size) ?? 0);
          await (header.type === 'file' ? add(header, content) : add(header).then(() => content.resume()));
          if (wanted.size === 0) throw end;
        }).catch((error) => (error === end ? undefined : Promise.reject(error))),
      );
      return files.on('close', () => exported.destroy());
    });
    return { sizes, linkTargets };
  }

  /** An archive begins with its directory, so the root of each volume gets the owner and the mode of that. */
  async restore(savedID: string, copyID: string, directories: ReadonlyMap<string, string>): Promise<void> {
    const receipt = (await this.volumes.list()).find(({ Name }) => Name === receiptName(savedID));
    const saved = receipt && savedFilesIn(receipt);
    if (!saved) throw new ShoalError('not-found', 'the files are no longer in the trash');
    await this.copies.removeUnused(await this.copies.namesOfCopy(copyID));
    await this.#requireRoom(saved.size_bytes);
    await this.copies.createCopy(copyID, [...directories.keys()]);
    await this.mounts.whileMounted(copyVolumeName(savedID, saved.name), '/files', async (source) => {
      for (const [name, directory] of directories) {
        const path = posix.resolve(`/files/${directory}`);
        const read = () => this.#download(`/containers/${source}/archive`, { path });
        await this.#unpack(copyVolumeName(copyID, name), `/to/${posix.basename(path)}`, '/to', read);
      }
    });
    await this.#unpack(copyVolumeName(copyID), '/state', '/state', async () =>
      writeTar((add) => add({ name: 'complete' })),
    );
  }

  stop(): void {
    this.#stopped.abort();
  }

  #inspect(id: string, size = false) {
    type Found = Docker.ContainerInspectInfo & { SizeRw?: number };
    // The engine refuses to inspect a container whose files are damaged.
    return this.engine
      .request<Found>('an inspect', 'GET', `/containers/${id}/json`, { query: { size } })
      .catch((error) => (codeOf(error) === 'unavailable' ? Promise.reject(error) : undefined));
  }

  async #requireRoom(size_bytes: number): Promise<void> {
    const { DockerRootDir } = await this.engine.request<{ DockerRootDir: string }>('an info request', 'GET', '/info');
    const usage = await statfs(DockerRootDir).catch(() => undefined); // the daemon may run in a container
    const shortage = usage && spaceShortage(usage, this.reserve, size_bytes);
    if (shortage) throw new ShoalError('failed-precondition', shortage);
  }

  async #download(path: string, query: Record<string, string> = {}): Promise<Readable> {
    return addAbortSignal(this.#stopped.signal, await this.engine.download('a request for files', path, { query }));
  }

  /** Extracts an archive at `path` of a container that has the volume at `target`. */
  #unpack(volume: string, target: string, path: string, open: () => Promise<Readable>): Promise<void> {
    return this.mounts.whileMounted(volume, target, async (helper) => {
      const upload = await open();
      await this.engine
        .request('an upload', 'PUT', `/containers/${helper}/archive`, { query: { path }, upload, timeout_ms })
        .finally(() => upload.destroy());
    });
  }
}

/** The host's directory with what the container has written, if its storage is an overlay. With containerd's store, only a process shows that. */
async function layerOf({ GraphDriver, State }: Docker.ContainerInspectInfo): Promise<string | undefined> {
  const { UpperDir } = (GraphDriver?.Data ?? {}) as { UpperDir?: string };
  if (UpperDir) return UpperDir;
  const mounts = parseMounts(await readFile(`/proc/${State.Pid}/mountinfo`, 'utf8').catch(() => ''));
  const options = findMount(mounts, '/')?.fileSystemOptions;
  return options?.find((option) => option.startsWith('upperdir='))?.slice('upperdir='.length);
}

async function hasData(layer: string, directory: string, isData: (path: string) => boolean): Promise<boolean> {
  for (const entry of await readdir(layer + directory, { withFileTypes: true })) {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory() && !isScratchPath(path) && (await hasData(layer, path, isData))) return true;
    if (entry.isFile() && isData(path) && (await lstat(layer + path)).size > 0) return true;
  }
  return false;
}
