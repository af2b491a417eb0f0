/** A new buffer for each read of a large answer costs more, in page faults and collections, than encrypting it. So blocks are used again. */
const block_bytes = 256 * 1024;
const spare_max = 32;
const spare: Buffer[] = [];

/** A copy of `chunk`, at the start of a buffer that may be longer. */
export function holdChunk(chunk: Buffer): Buffer {
  if (chunk.length < block_bytes / 8 || chunk.length > block_bytes) return Buffer.from(chunk);
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(block_bytes);
  chunk.copy(block);
  return block;
}

/** Only once nothing reads it any more. */
export function releaseChunk(block: Buffer): void {
  if (block.length === block_bytes && spare.length < spare_max) spare.push(block);
}
