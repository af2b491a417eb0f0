import fs from 'node:fs';
import { posix } from 'node:path';
import { blobDigest, recordBeside } from '../../../model/volume/upload-format.js';
import { readChunk, statsAt } from '../../host-paths/file-contents.js';
import { readInstallRecord } from '../../host-paths/install-record.js';

/** Yields the blobs from a manager, in any order. */
export type FetchBlobs = (digests: readonly string[]) => AsyncIterable<Buffer>;

export const namesAt = (directory: string): string[] => (statsAt(directory) ? fs.readdirSync(directory) : []);

/** The blobs that a node has for a stack: those that it has fetched, and the chunks of its read-only uploads. Each is verified when it is read. */
export class IncomingBlobs {
  readonly #installed = new Map<string, [file: string, index: number]>();

  constructor(
    private readonly root: string,
    private readonly fetch: FetchBlobs,
  ) {}

  async provide(digests: readonly string[]): Promise<void> {
    const lacking = [...new Set(digests)].filter((digest) => !this.#find(digest));
    if (lacking.length > 0 && this.#installed.size === 0) this.#indexReleases();
    const needed = lacking.filter((digest) => !this.#installed.has(digest) || !this.#find(digest));
    if (needed.length === 0) return;
    fs.mkdirSync(`${this.root}/incoming`, { recursive: true, mode: 0o700 });
    for await (const blob of this.fetch(needed)) fs.writeFileSync(`${this.root}/incoming/${blobDigest(blob)}`, blob);
  }

  readonly readAll = async (digests: readonly string[]): Promise<Map<string, Buffer>> => {
    await this.provide(digests);
    return new Map(digests.map((digest) => [digest, Buffer.from(this.read(digest))]));
  };

  /** The result is valid until the next call. */
  read(digest: string): Buffer {
    const blob = this.#find(digest);
    if (blob === undefined) throw new Error(`the blob ${digest} is missing`);
    return blob;
  }

  #find(digest: string): Buffer | undefined {
    const fetched: [string, number] = [`${this.root}/incoming/${digest}`, 0];
    for (const place of [this.#installed.get(digest), fetched]) {
      const blob = place && fs.existsSync(place[0]) ? readChunk(...place) : undefined;
      if (blob && blobDigest(blob) === digest) return blob;
    }
    return undefined;
  }

  #indexReleases(): void {
    for (const name of namesAt(`${this.root}/releases`)) {
      const release = `${this.root}/releases/${name}`;
      for (const { path, chunks = [] } of readInstallRecord(recordBeside(release))?.entries ?? [])
        for (const [index, digest] of chunks.entries()) this.#installed.set(digest, [posix.join(release, path), index]);
    }
  }
}
