import { mkdir, readdir, readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { type DiskReserve, defaultDiskReserve, spaceShortage } from '../../model/node/disks.js';
import type { BlobBatch, MissingBlobs } from '../../model/types.js';
import { hasOwnPlace } from '../../model/volume/project-mounts.js';
import { decodeUpload, uploadLimits } from '../../model/volume/upload-format.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';
import { KeyRing, newDataKey } from '../../security/storage/key-ring.js';
import { BlobPacks, noNames, tolerateAbsent } from './blob-packs.js';

/** Room for a history in which every deployment is new and at the limit. */
const stack_bytes_max = 16 * uploadLimits.bytes;
/** No stack has this name. */
const keyFile = '.key';

/** The uploads on this manager's disk, by stack. Their key is encrypted like the Raft log, so autolock covers them. */
export class UploadStore {
  readonly #stacks = new Map<string, Promise<BlobPacks>>();
  readonly #writes = new SerialQueue();
  #key = newDataKey([]);
  #isKeySaved = false;
  #isClosed = false;

  private constructor(
    readonly directory: string,
    private readonly sealer: KeyRing,
    readonly reserve: DiskReserve,
  ) {}

  /** Call it before the sealer drops its unused keys. With a damaged key the store starts empty, and fills from other managers. */
  static async open(directory: string, sealer: KeyRing, reserve = defaultDiskReserve): Promise<UploadStore> {
    const store = new UploadStore(directory, sealer, reserve);
    const sealed = await readFile(join(directory, keyFile)).catch(tolerateAbsent);
    try {
      if (sealed === undefined) return store;
      store.#key = { ...store.#key, key: sealer.open(sealed, keyFile) };
      await store.#saveKey(); // with the sealer's newest key
    } catch {
      // The next write saves the key, or fails with the cause.
    }
    return store;
  }

  async stacks(): Promise<string[]> {
    return (await readdir(this.directory).catch(noNames)).filter(hasOwnPlace);
  }

  /** Resolves once the blobs are on disk. */
  add({ Stack, Blobs }: BlobBatch): Promise<void> {
    return this.#writes.run(async () => {
      if (this.#isClosed) throw new ShoalError('unavailable', 'the manager is stopping');
      const packs = await this.#packsOf(Stack);
      const added = await packs.selectNew(Blobs);
      if (added.length === 0) return;
      await mkdir(join(this.directory, Stack), { recursive: true, mode: 0o700 });
      const size = added.reduce((sum, [, { length }]) => sum + length, 0);
      const shortage =
        packs.sizeOf() + size > stack_bytes_max
          ? `stack ${Stack} already has ${stack_bytes_max / 1024 ** 3} GiB; unused uploads expire within three hours`
          : spaceShortage(await statfs(this.directory), this.reserve, size);
      if (shortage)
        throw new ShoalError('failed-precondition', `the manager cannot store the uploaded files: ${shortage}`);
      if (!this.#isKeySaved || packs.sizeOf() === 0) await this.#saveKey(); // which also syncs the stack's new directory
      await packs.write(added);
    });
  }

  async decode(stack: string, digest: string) {
    return decodeUpload(digest, (await this.#packsOf(stack)).read);
  }

  async findMissing(stack: string, uploads: Iterable<string>): Promise<MissingBlobs> {
    await this.#writes.whenIdle(); // a removal may be under way
    const packs = await this.#packsOf(stack);
    const [lists, chunks] = [new Set<string>(), new Set<string>()];
    for (const digest of uploads) {
      const { entries, missing } = await this.decode(stack, digest);
      for (const list of missing) lists.add(list);
      for (const chunk of entries.flatMap((entry) => entry.chunks ?? [])) if (!packs.has(chunk)) chunks.add(chunk);
    }
    return { Lists: [...lists], Chunks: [...chunks] };
  }

  /** The digests of all known blobs of the uploads. A malformed upload has none. */
  async blobsOf(stack: string, uploads: Iterable<string>): Promise<Set<string>> {
    const blobs = new Set<string>();
    for (const digest of uploads) {
      try {
        const { entries, lists } = await this.decode(stack, digest);
        for (const blob of [...lists, ...entries.flatMap(({ chunks = [] }) => chunks)]) blobs.add(blob);
      } catch (error) {
        if (codeOf(error) !== 'invalid-argument') throw error;
      }
    }
    return blobs;
  }

  async *batches(Stack: string, digests: Iterable<string>): AsyncGenerator<BlobBatch, undefined> {
    for await (const Blobs of (await this.#packsOf(Stack)).batches(digests)) yield { Stack, Blobs };
  }

  keepOnly(stack: string, uploads: Iterable<string>): Promise<void> {
    return this.#writes.run(async () => {
      if (!this.#isClosed) await (await this.#packsOf(stack)).keepOnly(await this.blobsOf(stack, uploads));
    });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#writes.whenIdle();
  }

  async #saveKey(): Promise<void> {
    await writeFileAtomically(join(this.directory, keyFile), this.sealer.seal(this.#key.key, keyFile), 0o600);
    this.#isKeySaved = true;
  }

  #packsOf(stack: string): Promise<BlobPacks> {
    if (!hasOwnPlace(stack)) throw new ShoalError('invalid-argument', `invalid stack name: ${JSON.stringify(stack)}`);
    return this.#stacks.getOrInsertComputed(stack, () =>
      BlobPacks.open(join(this.directory, stack), new KeyRing([this.#key])).catch((error) => {
        this.#stacks.delete(stack);
        throw error;
      }),
    );
  }
}
