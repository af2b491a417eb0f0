import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { readTar } from '../../model/encoding/read-tar.js';
import { ShoalError } from '../../model/errors.js';

/** The engine puts its own into each container. */
const engineFiles = new Set(['/.dockerenv', '/dev/console', '/etc/hostname', '/etc/hosts', '/etc/resolv.conf']);
const tarHeader_bytes = 512;

/**
 * The files in an image's layer archives, to compare with what the engine has unpacked. The containerd image store flushes only the archives. A file may
 * have the content of any layer's file, so that neither links nor the order of layers matter.
 */
export class LayerContents {
  private readonly digests = new Set<string>();
  /** By path: whether every layer that has it gives it data. */
  private readonly hasData = new Map<string, boolean>();

  /** `archive`: as `docker save` writes it. Throws `not-supported` for a layer that cannot be read here. */
  addImage(archive: Readable): Promise<void> {
    return readTar(archive, async (_header, content) => {
      const [head, blob] = await peek(content, tarHeader_bytes);
      const magic = head.toString('hex', 0, 4);
      if (magic === '28b52ffd') throw new ShoalError('not-supported', 'its layers are compressed with zstd');
      if (magic.startsWith('1f8b')) await this.addLayer(blob.pipe(createGunzip()));
      else if (head.toString('latin1', 257, 262) === 'ustar') await this.addLayer(blob);
      else await digestOf(blob); // a manifest or a configuration
    });
  }

  /** `archive`: as `docker export` writes it. Resolves with the path of a file that differs from the layers. */
  async findDamagedFile(archive: Readable): Promise<string | undefined> {
    let damaged: string | undefined;
    await readTar(archive, async ({ name, type, size }, content) => {
      const [path, digest] = [posix.join('/', name), await digestOf(content)];
      if (type !== 'file' || engineFiles.has(path) || !this.hasData.has(path)) return;
      if (size ? !this.digests.has(digest) : this.hasData.get(path)) damaged ??= path;
    });
    return damaged;
  }

  private addLayer(layer: Readable): Promise<void> {
    return readTar(layer, async ({ name, size }, content) => {
      const path = posix.join('/', name);
      this.digests.add(await digestOf(content));
      this.hasData.set(path, Boolean(size) && this.hasData.get(path) !== false);
    });
  }
}

async function digestOf(content: NodeJS.ReadableStream): Promise<string> {
  const hash = createHash('sha256');
  for await (const data of content) hash.update(data);
  return hash.digest('base64');
}

/** The first bytes of the content, and all of it. */
async function peek(content: NodeJS.ReadableStream, bytes_min: number): Promise<[Buffer, Readable]> {
  const rest = content.pipe(new PassThrough());
  let head = Buffer.alloc(0);
  for await (const data of rest.iterator({ destroyOnReturn: false })) {
    head = Buffer.concat([head, data]);
    if (head.length >= bytes_min) break;
  }
  async function* whole() {
    yield head;
    yield* rest;
  }
  return [head, Readable.from(whole())];
}
