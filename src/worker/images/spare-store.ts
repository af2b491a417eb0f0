import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readdir, rename, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { constants, createZstdCompress, createZstdDecompress } from 'node:zlib';
import type { Logger } from 'winston';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { tarSize } from '../../model/encoding/tar-size.js';
import { writeTar } from '../../model/encoding/write-tar.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { copyName, normaliseImageName } from '../../model/service/image-name.js';
import type { ImageDescription } from '../../model/types.js';
import { syncDirectory } from '../../security/storage/atomic-file.js';
import { type ImageArchive, renamed } from './archive.js';
import { requireSpace, StorageError } from './free-space.js';
import type { OfferedArchive } from './image-archives.js';
import { digestsOfFiles } from './present-layers.js';
import { RecordFile } from './record-file.js';

/** An image as a node stores it outside its engine. */
export interface Spare {
  /** The familiar name, with the ID of the build or the key of the pin. */
  reference: string;
  /** See ImageCopy. */
  originID: string;
  /** See StoredImage. */
  builtFor: string;
  files: SpareFile[];
}

/** A file of the image's archive. */
interface SpareFile {
  name: string;
  size_bytes: number;
  linkTarget: string;
  /** The SHA-256 of its content, which names its blob. */
  digest: string;
}

/** Gets the image's archive, which may lack the files that `stored` names. */
export type ObtainArchive = (stored: (description: ImageDescription) => Set<string>) => Promise<OfferedArchive>;

export interface SpareStoreOptions {
  diskReserve: DiskReserve;
  /** Aborted when the node stops. */
  closed?: AbortSignal;
  log: Logger;
}

/** Free space varies by less than this without anybody freeing any. */
const freed_bytes_min = 32 * 1024 ** 2;
/** The fastest level saves nearly as much as the default, and services run beside it. */
const compression = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** The spare copies of this node (docs/decisions/0116-spare-images.md). Each file is a compressed blob, which all images with that layer share. */
export class SpareStore {
  readonly #blobs: string;
  readonly #options: SpareStoreOptions;
  readonly #records: RecordFile<Spare>;
  /** A blob belongs to no record while its spare is being saved, so nothing is removed meanwhile. */
  readonly #queue = new SerialQueue();
  /** By reference: an image that did not fit is not exported or downloaded again until more space is free. */
  readonly #shortages = new Map<string, { error: StorageError; free_bytes: number }>();

  constructor(directory: string, options: SpareStoreOptions) {
    this.#blobs = join(directory, 'blobs');
    this.#options = options;
    this.#records = new RecordFile(join(directory, 'index.json'), options.log, ({ reference }) => reference);
  }

  all(): Promise<Spare[]> {
    return this.#records.all();
  }

  async find(image: string): Promise<Spare | undefined> {
    return (await this.all()).find(({ reference }) => reference === normaliseImageName(image));
  }

  /** Resolves once the spare is on disk, and at once if it is already. Throws StorageError, and what `obtain` throws. */
  save(image: string, builtFor: string, obtain: ObtainArchive): Promise<void> {
    const reference = normaliseImageName(image);
    return this.#queue.run(async () => {
      this.#options.closed?.throwIfAborted();
      await mkdir(this.#blobs, { recursive: true, mode: 0o700 });
      const present = new Set(await readdir(this.#blobs));
      await this.#forget(({ files }) => files.some(({ digest }) => !present.has(digest)));
      if (await this.find(reference)) return;
      const { bavail, bsize } = await statfs(this.#blobs);
      const [free_bytes, shortage] = [bavail * bsize, this.#shortages.get(reference)];
      if (shortage && free_bytes < shortage.free_bytes + freed_bytes_min) throw shortage.error;
      this.#shortages.delete(reference);
      try {
        await this.#add({ reference, builtFor }, obtain, present);
      } catch (error) {
        if (error instanceof StorageError) this.#shortages.set(reference, { error, free_bytes });
        await this.#forget((spare) => spare.reference === reference); // a record stays in memory if its write fails
        await this.#removeUnusedBlobs();
        throw error;
      }
    });
  }

  /** In the format that engines load, under the spare's `copyName`. Destroy it if it is not read to its end. */
  read({ files }: Spare): Readable {
    return writeTar(async (add) => {
      for (const { name, size_bytes, linkTarget, digest } of files) {
        const header = { name, mode: 0o644 };
        if (linkTarget !== '') await add({ ...header, type: 'symlink', linkname: linkTarget });
        else await add({ ...header, ...tarSize(size_bytes) }, Readable.from(this.#readBlob(digest)));
      }
    });
  }

  /** What the spares take on disk, without those whose references are in `except`. */
  async size_bytes(except: ReadonlySet<string> = new Set()): Promise<number> {
    const digests = digestsOf((await this.all()).filter(({ reference }) => !except.has(reference)));
    const blobs = await Promise.all(Array.from(digests, (digest) => stat(join(this.#blobs, digest)).catch(() => {})));
    return blobs.reduce((sum, blob) => sum + (blob?.size ?? 0), 0);
  }

  async remove(references: ReadonlySet<string>): Promise<void> {
    const isRemoved = ({ reference }: Spare) => references.has(reference);
    if (!(await this.all()).some(isRemoved)) return;
    await this.#queue.run(async () => {
      await this.#forget(isRemoved);
      await this.#removeUnusedBlobs();
    });
  }

  whenIdle(): Promise<void> {
    return this.#queue.whenIdle();
  }

  /** `present`: the digests of the blobs. */
  async #add(spare: Pick<Spare, 'reference' | 'builtFor'>, obtain: ObtainArchive, present: Set<string>): Promise<void> {
    const stored = (description: ImageDescription) =>
      new Set([...digestsOfFiles(description)].flatMap(([name, digest]) => (present.has(digest) ? name : [])));
    const { originID, archive, release } = await obtain(stored);
    try {
      const files = await this.#writeFiles(spare.reference, archive, stored(archive.description));
      await this.#records.add({ ...spare, originID, files });
    } finally {
      release({ isLastUse: !archive.isComplete }); // the other node reads a whole one next
    }
  }

  async #writeFiles(reference: string, archive: ImageArchive, stored: ReadonlySet<string>): Promise<SpareFile[]> {
    const { description, largeFiles } = archive;
    const new_bytes = description.Files.reduce((sum, { Name, Size }) => sum + (stored.has(Name) ? 0 : Size), 0);
    // Spares leave at least as much free as they take: builds and transfers need room more urgently.
    await requireSpace(this.#blobs, this.#options.diskReserve, 2 * new_bytes + (await this.size_bytes()));
    const expected = digestsOfFiles(description);
    const files: SpareFile[] = [];
    for (const file of description.Files) {
      const { Name: name, LinkTarget: linkTarget } = file;
      const content = () =>
        largeFiles.get(name)?.read(0, this.#options.closed) ?? [Buffer.from(renamed(file, copyName(reference)))];
      const blob = stored.has(name)
        ? { digest: expected.get(name)!, size_bytes: file.Size }
        : await this.#writeBlob(content());
      if (blob.digest !== (expected.get(name) ?? blob.digest))
        throw new ShoalError('failed-precondition', `the file ${name} of the image is damaged`);
      files.push({ name, linkTarget, ...blob });
    }
    await syncDirectory(this.#blobs);
    return files;
  }

  async #writeBlob(
    content: AsyncIterable<Buffer> | Iterable<Buffer>,
  ): Promise<Pick<SpareFile, 'digest' | 'size_bytes'>> {
    const [hash, draft] = [createHash('sha256'), join(this.#blobs, 'draft')];
    let size_bytes = 0;
    async function* measured() {
      for await (const data of content) {
        hash.update(data);
        size_bytes += data.length;
        yield data;
      }
    }
    await pipeline(measured(), createZstdCompress(compression), createWriteStream(draft, { mode: 0o600, flush: true }));
    const digest = hash.digest('hex');
    await rename(draft, join(this.#blobs, digest));
    return { digest, size_bytes };
  }

  /** A damaged blob is removed, so that its spares are made again. */
  async *#readBlob(digest: string): AsyncGenerator<Buffer> {
    const [hash, path] = [createHash('sha256'), join(this.#blobs, digest)];
    const content = createReadStream(path).compose(createZstdDecompress());
    let damage = 'its checksum differs';
    try {
      for await (const data of content) {
        hash.update(data);
        yield data;
      }
      if (hash.digest('hex') === digest) return;
    } catch (error) {
      if (!/^(?:ENOENT$|Z_|ZSTD_)/.test((error as NodeJS.ErrnoException).code ?? '')) throw error;
      damage = messageOf(error);
    }
    await rm(path, { force: true });
    await this.#forget(({ files }) => files.some((file) => file.digest === digest));
    throw new ShoalError('internal', `${path} is damaged: ${damage}`);
  }

  async #forget(isMeant: (spare: Spare) => boolean): Promise<void> {
    await this.#records.forget((await this.all()).filter(isMeant));
  }

  async #removeUnusedBlobs(): Promise<void> {
    const used = digestsOf(await this.all());
    for (const name of await readdir(this.#blobs))
      if (!used.has(name)) await rm(join(this.#blobs, name), { force: true });
  }
}

const digestsOf = (spares: readonly Spare[]): Set<string> =>
  new Set(spares.flatMap(({ files }) => files.map(({ digest }) => digest)));
