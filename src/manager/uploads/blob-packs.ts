import { randomUUID } from 'node:crypto';
import { open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { framed } from '../../model/async/stream-reader.js';
import { blobDigest } from '../../model/volume/upload-format.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';
import type { KeyRing } from '../../security/storage/key-ring.js';

/** Where the encrypted blob is. */
interface BlobPlace {
  pack: string;
  offset: number;
  length: number;
}

export const blobBatch_bytes = 2 * 1024 ** 2;
export const blobBatch_count = 2_000;

/** The blobs of one stack on a manager's disk. Each batch is one file, an index and then the blobs: an fsync for each blob would hold up the Raft log. */
export class BlobPacks {
  readonly #places = new Map<string, BlobPlace>();
  /** How many blobs each pack was written with. */
  readonly #counts = new Map<string, number>();
  #isDamaged = false;

  private constructor(
    private readonly directory: string,
    private readonly keys: KeyRing,
  ) {}

  static async open(directory: string, keys: KeyRing): Promise<BlobPacks> {
    const packs = new BlobPacks(directory, keys);
    for (const name of await readdir(directory).catch(noNames)) await packs.#load(join(directory, name));
    return packs;
  }

  has(digest: string): boolean {
    return this.#places.has(digest);
  }

  sizeOf(digests: Iterable<string> = this.#places.keys()): number {
    return [...digests].reduce((sum, digest) => sum + (this.#places.get(digest)?.length ?? 0), 0);
  }

  /** Those of the blobs that it lacks. */
  async selectNew(blobs: readonly Buffer[]): Promise<[digest: string, blob: Buffer][]> {
    const byDigest = new Map(blobs.map((blob) => [blobDigest(blob), blob]));
    await this.read([...byDigest.keys()]);
    // Damage seldom ends with one blob, and whoever sends these may have the others too.
    if (this.#isDamaged) for await (const _ of this.batches(this.#places.keys()));
    this.#isDamaged = false;
    return [...byDigest].filter(([digest]) => !this.has(digest));
  }

  /** A damaged blob counts as missing from then on, so that it is fetched or uploaded again. */
  readonly read = async (digests: readonly string[]): Promise<Map<string, Buffer>> => {
    const found = new Map<string, Buffer>();
    const wanted = digests.flatMap((digest) => (this.has(digest) ? { digest, ...this.#places.get(digest)! } : []));
    for (const [pack, places] of Map.groupBy(wanted, (one) => one.pack)) {
      const start = Math.min(...places.map(({ offset }) => offset));
      const bytes = await readRange(pack, start, Math.max(...places.map(({ offset, length }) => offset + length)));
      for (const { digest, offset, length } of places) {
        const blob = this.#decrypt(bytes.subarray(offset - start, offset - start + length), digest);
        if (blob) found.set(digest, blob);
        else if (this.#places.get(digest)?.pack === pack) this.#isDamaged = this.#places.delete(digest);
      }
    }
    return found;
  };

  /** Those of the blobs that it has. */
  async *batches(digests: Iterable<string>): AsyncGenerator<Buffer[], undefined> {
    const rest = [...digests].filter((digest) => this.has(digest)).reverse();
    while (rest.length > 0) {
      const batch: string[] = [];
      for (let size = 0; rest.length > 0 && size < blobBatch_bytes && batch.length < blobBatch_count;) {
        batch.push(rest.pop()!);
        size += this.sizeOf(batch.slice(-1));
      }
      yield [...(await this.read(batch)).values()];
    }
  }

  async keepOnly(digests: ReadonlySet<string>): Promise<void> {
    for (const digest of this.#places.keys()) if (!digests.has(digest)) this.#places.delete(digest);
    const byPack = Map.groupBy(this.#places.keys(), (digest) => this.#places.get(digest)!.pack);
    const keptIn = (pack: string) => byPack.get(pack) ?? [];
    // Unused packs first: on a full disk, they make room for rewriting the others.
    for (const [pack, count] of [...this.#counts].sort(([a], [b]) => keptIn(a).length - keptIn(b).length)) {
      if (keptIn(pack).length === count) continue;
      await this.write([...(await this.read(keptIn(pack)))]);
      await rm(pack, { force: true });
      this.#counts.delete(pack);
    }
    if (this.#counts.size === 0) await rm(this.directory, { recursive: true, force: true });
  }

  /** Resolves once they are on disk. */
  async write(blobs: readonly [digest: string, blob: Buffer][]): Promise<void> {
    if (blobs.length === 0) return;
    const sealed = blobs.map(([digest, blob]) => this.keys.seal(blob, digest));
    const index = JSON.stringify(blobs.map(([digest], at) => [digest, sealed[at]!.length]));
    const pack = join(this.directory, `${randomUUID()}.pack`);
    await writeFileAtomically(
      pack,
      Buffer.concat([framed(this.keys.seal(Buffer.from(index), 'index')), ...sealed]),
      0o600,
    );
    await this.#load(pack);
  }

  async #load(pack: string): Promise<void> {
    let offset = 4 + Math.min((await readRange(pack, 0, 4)).readUInt32BE(), blobBatch_bytes);
    const index = pack.endsWith('.pack') && this.#decrypt(await readRange(pack, 4, offset), 'index');
    if (!index) return rm(pack, { force: true });
    const blobs: [string, number][] = JSON.parse(index.toString());
    this.#counts.set(pack, blobs.length);
    for (const [digest, length] of blobs) {
      this.#places.set(digest, { pack, offset, length });
      offset += length;
    }
  }

  #decrypt(sealed: Buffer, place: string): Buffer | undefined {
    try {
      return this.keys.open(sealed, place);
    } catch {
      return undefined;
    }
  }
}

export function tolerateAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

export const noNames = (error: NodeJS.ErrnoException): string[] => tolerateAbsent(error) ?? [];

/** Zeros stand for what the file lacks. */
async function readRange(path: string, start: number, end: number): Promise<Buffer> {
  const bytes = Buffer.alloc(end - start);
  const file = await open(path).catch(tolerateAbsent);
  await file?.read(bytes, 0, bytes.length, start).finally(() => file.close());
  return bytes;
}
