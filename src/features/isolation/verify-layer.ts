import { createHash, type Hash } from 'node:crypto';
import { PassThrough, type Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import zlib from 'node:zlib';

export interface Layer {
  /** Of the blob, as `size` is. */
  digest: string;
  size: number;
  /** The digest of the uncompressed content. */
  diffID: string;
}

/** Ends a decompression bomb. */
const uncompressed_bytes_max = 2 ** 37;
const magic_bytes = 4;

/** Throws unless `blob` is the layer. Keeps none of it. */
export async function verifyLayer({ digest, size, diffID }: Layer, blob: AsyncIterable<Buffer>): Promise<void> {
  const [compressed, uncompressed] = [createHash('sha256'), createHash('sha256')];
  const chunks = hashing(blob, compressed, size);
  let start = Buffer.alloc(0);
  while (start.length < magic_bytes) {
    const { done, value } = await chunks.next();
    if (done) break;
    start = Buffer.concat([start, value]);
  }
  async function* whole() {
    yield start;
    yield* chunks;
  }
  await pipeline(whole, decompressorFor(start), async (content) => {
    for await (const _ of hashing(content, uncompressed, uncompressed_bytes_max));
  });
  if (`sha256:${compressed.digest('hex')}` !== digest) throw new Error('the registry returned other content');
  if (`sha256:${uncompressed.digest('hex')}` !== diffID)
    throw new Error('it does not match its diff ID in the image configuration');
}

async function* hashing(chunks: AsyncIterable<Buffer>, hash: Hash, bytes_max: number): AsyncGenerator<Buffer, void> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > bytes_max) throw new Error(`it is larger than ${bytes_max} bytes`);
    hash.update(chunk);
    yield chunk;
  }
}

/** By content, as engines choose it: media types are often wrong. */
function decompressorFor(start: Buffer): Transform {
  const [magic, options] = [start.toString('hex', 0, magic_bytes), { chunkSize: 2 ** 18 }];
  if (magic.startsWith('1f8b08')) return zlib.createGunzip(options);
  return magic === '28b52ffd' ? zlib.createZstdDecompress(options) : new PassThrough();
}
