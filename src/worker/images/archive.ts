import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { readTar } from '../../model/encoding/read-tar.js';
import { tarSize } from '../../model/encoding/tar-size.js';
import { writeTar } from '../../model/encoding/write-tar.js';
import { ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import type { ImageDescription, ImageFile } from '../../model/types.js';
import { GrowingFile } from './growing-file.js';

/** Files up to this size travel with the description: all but layers, and small layers. */
const inline_bytes_max = 64 * 1024;

/**
 * The archive of an image, as engines export and load it, with its large files on disk. On a node that receives an image, it lacks the layers that the
 * node has already.
 */
export class ImageArchive {
  private constructor(
    readonly description: ImageDescription,
    private readonly directory: string,
    private readonly files: ReadonlyMap<string, GrowingFile>,
  ) {}

  /** Splits what an engine exports. `directory` must exist, and belongs to the archive. */
  static async split(exported: Readable, directory: string, reserve: DiskReserve): Promise<ImageArchive> {
    const described: ImageFile[] = [];
    const files = new Map<string, GrowingFile>();
    const reading = readTar(exported, async ({ name: Name, size = 0, type, linkname }, content) => {
      if (type === 'file' && size > inline_bytes_max) {
        const growing = new GrowingFile(join(directory, String(files.size)), size, reserve);
        files.set(Name, growing);
        await pipeline(content, appendTo(growing));
        described.push({ Name, Size: size, LinkTarget: '', Data: Buffer.alloc(0) });
      } else {
        const Data = await buffer(content);
        const LinkTarget = type === 'symlink' ? (linkname ?? '') : '';
        if (type === 'file' || type === 'symlink') described.push({ Name, Size: size, LinkTarget, Data });
      }
    });
    try {
      await reading;
    } catch (error) {
      await Promise.all([...files.values()].map((file) => file.fail(error)));
      throw error;
    }
    return new ImageArchive({ Files: described }, directory, files);
  }

  /** One whose large files are to be appended, without those in `leftOut`. `directory` must exist, and belongs to the archive. */
  static toReceive(
    description: ImageDescription,
    directory: string,
    reserve: DiskReserve,
    leftOut: ReadonlySet<string>,
  ): ImageArchive {
    const large = description.Files.filter((file) => isLarge(file) && !leftOut.has(file.Name));
    const files = large.map(({ Name, Size }, at): [string, GrowingFile] => [
      Name,
      new GrowingFile(join(directory, String(at)), Size, reserve),
    ]);
    return new ImageArchive(description, directory, new Map(files));
  }

  /** Whether no layer is left out. */
  get isComplete(): boolean {
    return this.description.Files.filter(isLarge).every(({ Name }) => this.files.has(Name));
  }

  /** The large files that it has, or is to have. */
  get largeFiles(): ReadonlyMap<string, GrowingFile> {
    return this.files;
  }

  /** What it takes on disk once it is complete. */
  get size_bytes(): number {
    return [...this.files.values()].reduce((sum, file) => sum + file.size_bytes, 0);
  }

  /** In the format that engines load, as the image `name`. Ends with an error when a file cannot be completed. Destroy it if it is not read to its end. */
  pack(name: string): Readable {
    return writeTar(async (add) => {
      for (const file of this.description.Files) {
        const large = this.files.get(file.Name);
        if (large === undefined && isLarge(file)) continue; // the engine has this layer
        const header = { name: file.Name, mode: 0o644 };
        if (file.LinkTarget !== '') await add({ ...header, type: 'symlink', linkname: file.LinkTarget });
        else if (large === undefined) await add(header, Buffer.from(renamed(file, name)));
        else await add({ ...header, ...tarSize(file.Size) }, Readable.from(large.read()));
      }
    });
  }

  /** Ends all readers, and deletes the files. */
  async delete(reason: unknown = new ShoalError('unavailable', 'the image is no longer offered')): Promise<void> {
    await Promise.all([...this.files.values()].map((file) => file.fail(reason)));
    await rm(this.directory, { recursive: true, force: true });
  }
}

function appendTo(file: GrowingFile): Writable {
  return new Writable({
    write: (data: Buffer, _encoding, done) => {
      file.append(data).then(() => done(), done);
    },
  });
}

function isLarge({ Size, Data, LinkTarget }: ImageFile): boolean {
  return Size > 0 && Data.length === 0 && LinkTarget === '';
}

/** The two files that hold the image's name, one for each kind of image store, with another one. Others stay as they are. */
export function renamed({ Name, Data }: ImageFile, image: string): Uint8Array | string {
  if (Name === 'manifest.json') {
    const manifests = parseArchiveFile<{ RepoTags?: string[] | null }[]>(Name, Data);
    return JSON.stringify(manifests.map((manifest) => ({ ...manifest, RepoTags: [image] })));
  }
  if (Name !== 'index.json') return Data;
  const index = parseArchiveFile<{ manifests?: { annotations?: Record<string, string> }[] }>(Name, Data);
  const manifests = (index.manifests ?? []).map((manifest) => ({
    ...manifest,
    annotations: { ...manifest.annotations, 'io.containerd.image.name': qualifiedName(image) },
  }));
  return JSON.stringify({ ...index, manifests });
}

/** With the registry, which engines leave out of names. */
function qualifiedName(image: string): string {
  const [first = '', ...rest] = image.split('/');
  if (rest.length > 0 && /[.:]|^localhost$/.test(first)) return image;
  return `docker.io/${rest.length === 0 ? 'library/' : ''}${image}`;
}

/** Throws `internal` for an archive that no engine would make. */
export function parseArchiveFile<T>(name: string, data: Uint8Array): T {
  try {
    return JSON.parse(Buffer.from(data).toString('utf8')) as T;
  } catch (error) {
    throw new ShoalError('internal', `the archive of an image is damaged: ${name}`, { cause: error });
  }
}
