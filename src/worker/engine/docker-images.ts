import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { Limiter } from '../../model/async/limiter.js';
import { ShoalError } from '../../model/errors.js';
import { buildLabel } from '../../model/service/image-name.js';
import { digestOf, type OriginFields, originOf, taggedAt_ms } from '../../model/service/image-origin.js';
import type { ImageStore, StoredImage } from '../images/image-store.js';
import { type EngineRequests, ignoreStatuses } from './engine-requests.js';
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
  Config?: { Labels?: Record<string, string> | null } | null;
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
  remove(options: { abortSignal: AbortSignal }): Promise<unknown>;
}

/** The images of a Docker Engine. */
export class DockerImages implements ImageStore {
  constructor(
    private readonly docker: Pick<Docker, 'getImage' | 'listImages' | 'loadImage' | 'modem'>,
    private readonly requests: EngineRequests,
  ) {}

  async find(reference: string): Promise<StoredImage | undefined> {
    const inspected = await this.inspect(reference);
    if (typeof inspected?.Id !== 'string') return undefined;
    const { Id, Os, Architecture, Created, Config } = inspected;
    const origin = await originOf(reference, inspected, () => this.apiVersion());
    return {
      id: Id,
      key: imageKey(inspected),
      platform: `${Os}/${Architecture}`,
      createdAt_ms: Math.max(0, Date.parse(Created ?? '') || 0),
      taggedAt_ms: taggedAt_ms(inspected),
      origin,
      digest: digestOf(reference, inspected),
      isLocal: origin === 'local' || Config?.Labels?.[buildLabel] !== undefined,
    };
  }

  listNamings(id: string): Promise<{ name: string; at_ms: number }[]> {
    const filters = JSON.stringify({ type: ['image'], event: ['tag', 'load'] });
    const query = new URLSearchParams({ since: '1', until: (Date.now() / 1000).toFixed(3), filters });
    return this.requests.run('the events of images', readTimeout_ms, async (abortSignal) => {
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
    await this.requests.run('a new name of an image', changeTimeout_ms, (abortSignal) =>
      (this.docker.getImage(id) as unknown as UntypedImage).tag({ repo, tag, abortSignal }),
    );
  }

  async export(id: string, signal: AbortSignal, read: (archive: Readable) => Promise<void>): Promise<void> {
    await this.requests.runWithProgress('an export', silenceTimeout_ms, signal, async (abortSignal, alive) => {
      const stream = await this.get<NodeJS.ReadableStream>(`/images/${id}/get`, abortSignal, true);
      await read(Readable.from(reporting(stream, alive)));
    });
  }

  async load(archive: Readable, signal: AbortSignal): Promise<void> {
    await this.requests.runWithProgress('a load', silenceTimeout_ms, signal, async (abortSignal, alive) => {
      const upload = Readable.from(reporting(archive, alive));
      for await (const line of jsonLines(await this.docker.loadImage(upload, { abortSignal }))) {
        alive();
        const error = pullErrorIn(line);
        if (error !== undefined) throw new ShoalError('internal', error);
      }
    });
  }

  async isComplete(name: string): Promise<boolean> {
    const { Descriptor, Manifests } = await this.requests.run('an image', readTimeout_ms, (abortSignal) =>
      this.get<Inspected>(`/images/${name}/json?manifests=1&`, abortSignal),
    );
    return !Descriptor || (Manifests ?? []).some(({ Kind, Available }) => Kind === 'image' && Available === true);
  }

  async listBuilt(): Promise<string[]> {
    const filters = JSON.stringify({ label: [buildLabel] });
    const images = await this.requests.run('a list of images', readTimeout_ms, (abortSignal) =>
      this.docker.listImages({ filters, abortSignal }),
    );
    return images.flatMap(({ RepoTags }) => RepoTags ?? []);
  }

  async remove(name: string): Promise<boolean> {
    try {
      await this.requests.run('a removal of an image', changeTimeout_ms, (abortSignal) =>
        (this.docker.getImage(name) as unknown as UntypedImage).remove({ abortSignal }),
      );
    } catch (error) {
      if (error instanceof ShoalError && error.code === 'name-conflict') return false;
      ignoreStatuses(404)(error);
    }
    return true;
  }

  async listLayers(): Promise<readonly (readonly string[])[]> {
    const images = await this.requests.run('a list of images', readTimeout_ms, (abortSignal) =>
      this.docker.listImages({ all: true, abortSignal }),
    );
    const limiter = new Limiter(concurrentInspects_max);
    return Promise.all(images.map(({ Id }) => limiter.run(async () => (await this.inspect(Id))?.RootFS?.Layers ?? [])));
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
      .run('an image', readTimeout_ms, (abortSignal) =>
        (this.docker.getImage(reference) as unknown as UntypedImage).inspect({ abortSignal }),
      )
      .catch(ignoreStatuses(404));
  }

  /** For what dockerode's own calls lack: options of the request, and a way to abort it. */
  private get<T>(path: string, abortSignal: AbortSignal, isStream = false): Promise<T> {
    const statusCodes = { 200: true, 404: 'no such image', 500: 'server error' };
    return new Promise((resolve, reject) => {
      this.docker.modem.dial({ path, method: 'GET', isStream, statusCodes, abortSignal }, (error, response) => {
        if (error) reject(error);
        else resolve(response as T);
      });
    });
  }
}

async function* reporting(stream: NodeJS.ReadableStream, alive: () => void): AsyncGenerator<Buffer> {
  for await (const data of stream) {
    alive();
    yield data as Buffer;
  }
}
