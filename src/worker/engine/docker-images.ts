import { existsSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Docker from 'dockerode';
import { Limiter } from '../../model/async/limiter.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { buildLabel, normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import { digestOf, type OriginFields, originOf, taggedAt_ms } from '../../model/service/image-origin.js';
import { labelNames } from '../container/labels.js';
import { requireSpace } from '../images/free-space.js';
import type { ImageStore, ListedImage, StoredImage } from '../images/image-store.js';
import { LayerContents } from '../images/layer-contents.js';
import { dialEngine } from './dial-engine.js';
import { DockerDisk } from './docker-disk.js';
import type { EventStream } from './engine.js';
import { type EngineRequests, ignoreStatuses } from './engine-requests.js';
import { flushEngineDisk } from './flush-disk.js';
import { suggestsDamage } from './image-damage.js';
import { type ImageContent, imageKey } from './image-key.js';
import { jsonLines, pullErrorIn } from './json-lines.js';

const readTimeout_ms = 30_000;
const changeTimeout_ms = 120_000;
/** Engines copy all layers before the first byte of an archive, and unpack a layer without a word. */
const silenceTimeout_ms = 600_000;
const concurrentInspects_max = 8;

/** What dockerode's types do not have, or newer engines add. */
interface Inspected extends OriginFields, ImageContent {
  Id?: string;
  Created?: string;
  Size?: number;
  /** Not the engine's: see StoredImage. */
  isUnreadable?: true;
  Config?: { Labels?: Record<string, string> | null; ExposedPorts?: object | null } | null;
  /** Of the containerd image store, since API 1.48. */
  Manifests?: { Kind?: string; Available?: boolean }[] | null;
}

interface ImageEvent {
  Action?: string;
  Actor?: { ID?: string; Attributes?: { name?: string } };
  timeNano?: number;
}

interface UntypedImage {
  inspect(options: { abortSignal: AbortSignal }): Promise<Inspected>;
  tag(options: { repo: string; tag: string; abortSignal: AbortSignal }): Promise<unknown>;
  remove(options: { force?: boolean; abortSignal: AbortSignal }): Promise<unknown>;
}

/** The images of a Docker Engine. */
export class DockerImages implements ImageStore {
  readonly disk: DockerDisk;

  constructor(
    private readonly docker: Pick<
      Docker,
      'createContainer' | 'getContainer' | 'listContainers' | 'getImage' | 'listImages' | 'loadImage' | 'modem'
    >,
    private readonly requests: EngineRequests,
  ) {
    this.disk = new DockerDisk(docker.modem, requests, () => this.apiVersion());
  }

  async find(reference: string): Promise<StoredImage | undefined> {
    const inspected = await this.inspect(reference);
    if (typeof inspected?.Id !== 'string') return undefined;
    const { Id, Os, Architecture, Created, Config } = inspected;
    const origin = await originOf(reference, inspected, () => this.apiVersion());
    const builtFor = Config?.Labels?.[buildLabel];
    return {
      id: Id,
      key: imageKey(inspected),
      platform: `${Os}/${Architecture}`,
      exposedPorts: tcpPortsIn(Config?.ExposedPorts ?? {}),
      createdAt_ms: Math.max(0, Date.parse(Created ?? '') || 0),
      taggedAt_ms: taggedAt_ms(inspected),
      origin,
      digest: digestOf(reference, inspected),
      isLocal: origin === 'local' || builtFor !== undefined,
      ...(builtFor && { builtFor }),
      ...(inspected.isUnreadable && { isUnreadable: true, key: '', platform: '' }),
    };
  }

  listNamings(id: string): Promise<{ name: string; at_ms: number }[]> {
    const filters = JSON.stringify({ type: ['image'], event: ['tag', 'load'] });
    const query = new URLSearchParams({ since: '1', until: (Date.now() / 1000).toFixed(3), filters });
    return this.requests.run('a request for image events', readTimeout_ms, async (abortSignal) => {
      const namings = [];
      for await (const line of jsonLines(await this.get<IncomingMessage>(`/events?${query}&`, abortSignal, true))) {
        const { Action, Actor, timeNano = 0 } = line as ImageEvent;
        const name = Action === 'tag' ? (Actor?.Attributes?.name ?? '') : '';
        if (Actor?.ID === id) namings.push({ name, at_ms: Math.floor(timeNano / 1e6) });
      }
      return namings;
    });
  }

  async tag(id: string, name: string): Promise<void> {
    const [repo = '', tag = ''] = name.split(/:(?=[^:]*$)/);
    await this.requests.run('an image tag request', changeTimeout_ms, (abortSignal) =>
      (this.docker.getImage(id) as unknown as UntypedImage).tag({ repo, tag, abortSignal }),
    );
  }

  async export(id: string, signal: AbortSignal, read: (archive: Readable) => Promise<void>): Promise<void> {
    await this.download(`/images/${id}/get`, signal, read);
  }

  async load(archive: Readable, signal: AbortSignal): Promise<void> {
    await this.requests.runWithProgress('an image load', silenceTimeout_ms, signal, async (abortSignal, alive) => {
      const upload = Readable.from(reporting(archive, alive));
      for await (const line of jsonLines(await this.docker.loadImage(upload, { abortSignal }))) {
        alive();
        const error = pullErrorIn(line);
        if (error !== undefined) throw new ShoalError('internal', error);
      }
    });
  }

  async isComplete(name: string): Promise<boolean> {
    const { Descriptor, Manifests } = await this.requests.run(
      'an image inspect request',
      readTimeout_ms,
      (abortSignal) => this.get<Inspected>(`/images/${name}/json?manifests=1&`, abortSignal),
    );
    return !Descriptor || (Manifests ?? []).some(({ Kind, Available }) => Kind === 'image' && Available === true);
  }

  async listBuilt(): Promise<string[]> {
    const filters = JSON.stringify({ label: [buildLabel] });
    const images = await this.requests.run('an image list request', readTimeout_ms, (abortSignal) =>
      this.docker.listImages({ filters, abortSignal }),
    );
    return images.flatMap(({ RepoTags }) => RepoTags ?? []);
  }

  async remove(name: string): Promise<boolean> {
    try {
      await this.requests.run('an image remove request', changeTimeout_ms, (abortSignal) =>
        (this.docker.getImage(name) as unknown as UntypedImage).remove({ abortSignal }),
      );
    } catch (error) {
      if (codeOf(error) === 'name-conflict') return false;
      ignoreStatuses(404)(error);
    }
    return true;
  }

  async listLayers(): Promise<readonly (readonly string[])[]> {
    const images = await this.listAll();
    const limiter = new Limiter(concurrentInspects_max);
    return Promise.all(images.map(({ Id }) => limiter.run(async () => (await this.inspect(Id))?.RootFS?.Layers ?? [])));
  }

  async list(): Promise<ListedImage[]> {
    return (await this.listAll()).map(({ Id, RepoTags, RepoDigests, ParentId, Size }) => ({
      id: Id,
      ...(ParentId && { parentID: ParentId }),
      size_bytes: Size,
      names: (RepoTags ?? []).filter((name) => !/[<@]/.test(name)),
      // If the containerd image store lacks a compressed layer, it lists the name with its digest only as a tag.
      digests: [...new Set([...(RepoDigests ?? []), ...(RepoTags ?? [])])].filter((name) => /^[^<]+@/.test(name)),
    }));
  }

  watch(call: (subject: string) => void): Promise<EventStream> {
    const options = { what: 'a request for image events', timeout_ms: readTimeout_ms };
    return this.requests.events<ImageEvent>({ type: ['image'] }, ({ Actor }) => call(Actor?.ID ?? ''), options);
  }

  async flush(): Promise<void> {
    const { directory, usesContainerd } = await this.storage();
    await flushEngineDisk(directory, usesContainerd);
  }

  async findDamage(
    id: string,
    signal = new AbortController().signal,
    reserve?: DiskReserve,
  ): Promise<string | undefined> {
    const { directory, usesContainerd } = await this.storage();
    const name = `shoal-image-check-${id.slice(-12)}`; // it is never started
    await this.removeContainer(name, { v: true });
    try {
      await this.requests.run('a create', changeTimeout_ms, async (abortSignal) => {
        await this.docker.createContainer({
          name,
          Image: id,
          Entrypoint: ['none'],
          NetworkDisabled: true,
          abortSignal,
        });
        await this.get(`/containers/${name}/json`, abortSignal);
      });
      if (usesContainerd) return await this.compareWithLayers(id, name, signal);
      // The engine copies the whole image before it exports it.
      if (reserve && existsSync(directory)) await requireSpace(directory, reserve, (await this.inspect(id))?.Size ?? 0);
      await this.export(id, signal, (archive) => finished(archive.resume())); // the engine checks each file's checksum
      return undefined;
    } catch (error) {
      if (suggestsDamage(error)) return messageOf(error);
      throw error;
    } finally {
      await this.removeContainer(name, { v: true });
    }
  }

  async discard(id: string): Promise<void> {
    const containers = await this.requests.run('a list', readTimeout_ms, (abortSignal) =>
      this.docker.listContainers({ all: true, abortSignal }),
    );
    const users = containers.filter(({ ImageID }) => ImageID === id);
    const kept = users.find(
      ({ Labels, State }) => !Labels?.[labelNames.taskID] || !['created', 'exited', 'dead'].includes(State),
    );
    if (kept) throw new ShoalError('failed-precondition', `the container ${kept.Names[0]?.slice(1)} uses it`);
    for (const { Id } of users) await this.removeContainer(Id, { v: false });
    await this.requests
      .run('an image remove request', changeTimeout_ms, (abortSignal) =>
        (this.docker.getImage(id) as unknown as UntypedImage).remove({ force: true, abortSignal }),
      )
      .catch(ignoreStatuses(404));
  }

  private async compareWithLayers(id: string, container: string, signal: AbortSignal): Promise<string | undefined> {
    const layers = new LayerContents();
    await this.export(id, signal, (archive) => layers.addImage(archive));
    const path = await this.download(`/containers/${container}/export`, signal, (files) =>
      layers.findDamagedFile(files),
    );
    return path && `${path} differs from its layer`;
  }

  /** `v`: with its anonymous volumes. */
  private async removeContainer(id: string, query: { v: boolean }): Promise<void> {
    await this.requests
      .run('a removal', changeTimeout_ms, (abortSignal) =>
        this.docker.getContainer(id).remove({ ...query, abortSignal } as Docker.ContainerRemoveOptions),
      )
      .catch(ignoreStatuses(404));
  }

  private async storage(): Promise<{ directory: string; usesContainerd: boolean }> {
    const { DockerRootDir = '', DriverStatus } = await this.requests.run('info', readTimeout_ms, (abortSignal) =>
      this.get<{ DockerRootDir?: string; DriverStatus?: string[][] }>('/info', abortSignal),
    );
    return { directory: DockerRootDir, usesContainerd: String(DriverStatus).includes('io.containerd.snapshotter') };
  }

  private listAll(): Promise<Docker.ImageInfo[]> {
    return this.requests.run('an image list request', readTimeout_ms, (abortSignal) =>
      this.docker.listImages({ all: true, abortSignal }),
    );
  }

  private download<T>(path: string, signal: AbortSignal, read: (archive: Readable) => Promise<T>): Promise<T> {
    return this.requests.runWithProgress('an image export', silenceTimeout_ms, signal, async (abortSignal, alive) => {
      const stream = await this.get<NodeJS.ReadableStream>(path, abortSignal, true);
      return read(Readable.from(reporting(stream, alive)));
    });
  }

  /** The newest one, in which the engine answers calls that name none. */
  private async apiVersion(): Promise<string> {
    const response = await this.requests.run('a ping', readTimeout_ms, (abortSignal) =>
      this.get<IncomingMessage>('/_ping', abortSignal, true),
    );
    return String(response.resume().headers['api-version'] ?? '');
  }

  private async inspect(reference: string): Promise<Inspected | undefined> {
    return this.requests
      .run('an image inspect request', readTimeout_ms, (abortSignal) =>
        (this.docker.getImage(reference) as unknown as UntypedImage).inspect({ abortSignal }),
      )
      .catch((error) => (suggestsDamage(error) ? this.findUnreadable(reference) : ignoreStatuses(404)(error)));
  }

  private async findUnreadable(reference: string): Promise<Inspected | undefined> {
    const digest = reference.split('@')[1];
    const name = digest === undefined ? normaliseImageName(reference) : `${repositoryOf(reference)}@${digest}`;
    const listed = (await this.listAll()).find(({ Id, RepoTags, RepoDigests }) =>
      [Id, RepoTags, RepoDigests].flat().includes(name),
    );
    return listed && { Id: listed.Id, RepoDigests: listed.RepoDigests, isUnreadable: true };
  }

  private get<T>(path: string, abortSignal: AbortSignal, isStream = false): Promise<T> {
    return dialEngine(this.docker.modem, { path, method: 'GET', isStream, abortSignal });
  }
}

async function* reporting(stream: NodeJS.ReadableStream, alive: () => void): AsyncGenerator<Buffer> {
  for await (const data of stream) {
    alive();
    yield data as Buffer;
  }
}

function tcpPortsIn(exposed: object): number[] {
  const ports = Object.keys(exposed).map((name) => Number(/^(\d+)(?:\/tcp)?$/.exec(name)?.[1]));
  return ports.filter((port) => port > 0 && port < 65_536).sort((a, b) => a - b);
}
