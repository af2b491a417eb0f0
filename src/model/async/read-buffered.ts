import type { Readable } from 'node:stream';

/** All bytes that a paused stream holds. From Node.js 26 on, `read()` without a size returns only the first chunk. */
export const readBuffered = (stream: Readable): Buffer => stream.read(stream.readableLength) ?? Buffer.alloc(0);
