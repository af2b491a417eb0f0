import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import winston from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import { readTar } from '../../../src/model/encoding/read-tar.js';
import { serviceDefinition } from '../../../src/model/encoding/rpc.js';
import { ShoalError } from '../../../src/model/errors.js';
import { defaultDiskReserve } from '../../../src/model/node/disks.js';
import { systemRandom } from '../../../src/model/random.js';
import type { FindImageResponse } from '../../../src/model/types.js';
import { ClusterListener } from '../../../src/security/access/cluster-listener.js';
import type { Authority } from '../../../src/security/certificates/authority.js';
import { Credentials } from '../../../src/security/credentials.js';
import { callOnce } from '../../../src/security/grpc-calls.js';
import type { EngineDisk } from '../../../src/worker/images/engine-disk.js';
import type { ImageStore, ListedImage, StoredImage } from '../../../src/worker/images/image-store.js';
import { NodeImages } from '../../../src/worker/images/node-images.js';
import { issueKeyPair, nodeID } from '../security/certificates.js';
import { archiveOf } from '../tar-archives.js';

const sha256 = (data: string | Uint8Array) => `sha256:${createHash('sha256').update(data).digest('hex')}`;

interface MemoryImage {
  config: string;
  layers: Buffer[];
}

const hasLayer = ({ layers }: MemoryImage, layer: Buffer) => layers.some((one) => one.equals(layer));

/** The images of an engine, in memory. It keeps layers once, and loads archives that lack those that it has. */
export class MemoryImageStore implements ImageStore {
  readonly images = new Map<string, MemoryImage>();
  /** The events that the engine still has. */
  namings: { id: string; name: string; at_ms: number }[] = [];
  now = () => Date.now();
  /** By ID, as in the classic store. */
  private readonly taggedAt_ms = new Map<string, number>();
  exports = 0;
  /** They stay so while an image has them. */
  damagedLayers: Buffer[] = [];
  verifications = 0;
  /** The names of files in the last archive that was loaded. */
  loadedFiles: string[] = [];
  /** IDs of images that containers have. */
  readonly used = new Set<string>();
  readonly disk: EngineDisk = {
    measure: async () => {
      const layers = new Set([...this.images.values()].flatMap((image) => image.layers));
      return { images_bytes: Buffer.concat([...layers]).length, containers_bytes: 0, volumes_bytes: 0, buildCache: [] };
    },
    listUsedImages: async () => this.used,
    layersOf: async (id) => this.get(id)!.layers.map(sha256),
    historyOf: async (id) => this.get(id)!.layers.map(({ length }) => ({ instruction: 'COPY', size_bytes: length })),
    removeBuildCache: async () => [],
  };

  add(name: string, layers: Buffer[]): string {
    const config = JSON.stringify({ rootfs: { type: 'layers', diff_ids: layers.map(sha256) } });
    this.images.set(name, { config, layers });
    return sha256(config);
  }

  async watch() {
    return { ended: new Promise<string>(() => {}), close() {} };
  }

  async find(reference: string): Promise<StoredImage | undefined> {
    const image = this.get(reference);
    if (image === undefined) return undefined;
    const id = sha256(image.config);
    const layers = image.layers.map(sha256);
    const [key, taggedAt_ms] = [sha256(layers.join()), this.taggedAt_ms.get(id) ?? 0];
    const origin = 'local';
    return {
      id,
      key,
      platform: 'linux/amd64',
      createdAt_ms: 0,
      taggedAt_ms,
      origin,
      digest: '',
      isLocal: true,
    };
  }

  async listNamings(id: string): Promise<{ name: string; at_ms: number }[]> {
    return this.namings.filter((naming) => naming.id === id);
  }

  async tag(id: string, name: string): Promise<void> {
    const at_ms = this.now();
    this.images.set(name, this.get(id)!);
    this.taggedAt_ms.set(id, at_ms);
    this.namings.push({ id, name, at_ms });
  }

  async export(id: string, _signal: AbortSignal, read: (archive: Readable) => Promise<void>): Promise<void> {
    this.exports += 1;
    const { config, layers } = this.get(id)!;
    const Layers = layers.map((layer) => `blobs/${sha256(layer)}`);
    const archive = await archiveOf(
      { name: 'config.json', content: config },
      ...layers.map((content, at) => ({ name: Layers[at]!, content })),
      { name: 'manifest.json', content: JSON.stringify([{ Config: 'config.json', RepoTags: null, Layers }]) },
    );
    await read(Readable.from(archive, { objectMode: false }));
  }

  async load(archive: Readable): Promise<void> {
    const files = new Map<string, Buffer>();
    await readTar(archive, async ({ name }, content) => {
      files.set(name, await buffer(content));
    });
    this.loadedFiles = [...files.keys()];
    const [manifest] = JSON.parse(String(files.get('manifest.json')));
    const config = String(files.get(manifest.Config));
    const present = new Map([...this.images.values()].flatMap(({ layers }) => layers.map((one) => [sha256(one), one])));
    const layers = JSON.parse(config).rootfs.diff_ids.map((digest: string, at: number) => {
      const layer = files.get(manifest.Layers[at]) ?? present.get(digest);
      if (layer === undefined || sha256(layer) !== digest) throw new ShoalError('internal', `no layer ${digest}`);
      return layer;
    });
    for (const name of manifest.RepoTags) this.images.set(name, { config, layers });
  }

  async isComplete(): Promise<boolean> {
    return true;
  }

  async listLayers(): Promise<string[][]> {
    return [...this.images.values()].map(({ layers }) => layers.map(sha256));
  }

  async list(): Promise<ListedImage[]> {
    return Array.from(
      Map.groupBy(this.images, ([, { config }]) => sha256(config)),
      ([id, entries]) => ({
        id,
        names: entries.flatMap(([name]) => (name.includes('@') ? [] : name)),
        digests: entries.flatMap(([name]) => (name.includes('@') ? name : [])),
        size_bytes: entries[0]![1].layers.reduce((sum, { length }) => sum + length, 0),
      }),
    );
  }

  async flush(): Promise<void> {}

  async findDamage(id: string): Promise<string | undefined> {
    this.verifications += 1;
    return this.damagedLayers.some((layer) => hasLayer(this.get(id)!, layer)) ? 'a file is empty' : undefined;
  }

  async discard(id: string): Promise<void> {
    for (const [name, { config }] of this.images) if (sha256(config) === id) this.images.delete(name);
    const left = [...this.images.values()];
    this.damagedLayers = this.damagedLayers.filter((layer) => left.some((image) => hasLayer(image, layer)));
  }

  async listBuilt(): Promise<string[]> {
    return [];
  }

  async remove(name: string): Promise<boolean> {
    return this.images.delete(name);
  }

  private get(reference: string): MemoryImage | undefined {
    return this.images.get(reference) ?? [...this.images.values()].find(({ config }) => sha256(config) === reference);
  }
}

/** A node that sends and receives images, with its cluster port on loopback. */
export class ImageNode {
  readonly id: string;
  readonly store = new MemoryImageStore();
  readonly images: NodeImages;
  readonly diskReserve = { ...defaultDiskReserve };
  /** What the managers answer to it. */
  find: () => Promise<FindImageResponse> = async () => ({ ImageID: '', IsLocal: false, Locations: [] });
  /** Names that the managers call unused. */
  unused: string[] = [];
  address = '';

  private constructor(
    number: number,
    readonly credentials: Credentials,
    private readonly listener: ClusterListener,
    readonly directory: string,
  ) {
    this.id = nodeID(number);
    this.images = new NodeImages({
      store: this.store,
      diskReserve: this.diskReserve,
      directory,
      dialer: credentials,
      identityOf: listener.identityOf,
      find: () => this.find(),
      retention_ms: 3_600_000,
      findUnused: async (names) => ({ Names: names.filter((name) => this.unused.includes(name)), Expiry: 'all' }),
      clock: systemClock,
      random: systemRandom,
      log: winston.createLogger({ silent: true }),
    });
    listener.addService(serviceDefinition('ImageSource'), this.images.handlers());
  }

  static async start(authority: Authority, number: number): Promise<ImageNode> {
    const credentials = new Credentials(await issueKeyPair(authority, nodeID(number), 'manager'));
    const log = winston.createLogger({ silent: true });
    const listener = new ClusterListener({ credentials, clock: systemClock, log });
    const node = new ImageNode(number, credentials, listener, mkdtempSync(join(tmpdir(), 'shoal-images-')));
    node.address = `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
    return node;
  }

  get location() {
    return { NodeID: this.id, Hostname: `host-${this.id.slice(-1)}`, Addr: this.address };
  }

  /** Lets another node read an image from this one, as managers do. */
  async allow(reader: ImageNode, ImageID: string): Promise<void> {
    const credentials = reader.credentials.credentials({ nodeID: this.id });
    const request = { Image: 'app', ImageID, NodeID: reader.id };
    await callOnce('ImageSource', 'Offer', this.address, request, { credentials, timeout_ms: 5_000 });
  }

  /** Ends all its connections. */
  async stop(): Promise<void> {
    await this.listener.close();
    await this.images.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
