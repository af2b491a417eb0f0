import { Readable } from 'node:stream';
import tar, { type Header } from 'tar-stream';

/**
 * Calls `read` for each file of an archive, one after the other. It must read the content to its end, or throw. Throws the first error of either, and destroys
 * the archive then.
 */
export async function readTar(
  archive: Readable,
  read: (header: Header, content: Readable) => Promise<void>,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const extract = tar.extract();
  const fail = (error: Error) => {
    reject(error);
    extract.destroy(error);
    archive.destroy();
  };
  let reading = Promise.resolve();
  extract.on('entry', (header, source, next) => {
    // The library's streams are not those of Node.js. That of a directory never ends if its header has a size.
    const content = Readable.from(header.type === 'directory' ? [] : source, { objectMode: false });
    content.on('error', () => {}); // also the archive's
    reading = read(header, content).then(() => next(), fail);
  });
  // An archive without an end marker finishes while its last file is still being read.
  extract.on('error', fail).on('finish', () => void reading.then(resolve));
  archive.on('error', fail);
  archive.on('close', () => {
    if (!archive.readableEnded) fail(new Error('the archive is truncated'));
  });
  archive.pipe(extract);
  await promise;
}
