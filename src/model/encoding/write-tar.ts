import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import tar, { type Header } from 'tar-stream'; // not lazily: an upgrade may replace the files of a running daemon
import { waitForDrain } from '../async/wait-for-drain.js';

export type TarHeader = Partial<Header> & Pick<Header, 'name'>;

/** Resolves when the entry is written. A stream needs `size` in the header, and is destroyed if the archive is. */
export type AddTarEntry = (header: TarHeader, content?: string | Buffer | Readable) => Promise<void>;

/** An archive of what `addEntries` adds, one entry after the other. It ends with the error that `addEntries` throws. Destroy it if it is not read to its end. */
export function writeTar(addEntries: (add: AddTarEntry) => Promise<void>): Readable {
  const archive = tar.pack();
  const output = new PassThrough().on('drain', () => archive.resume()).on('close', () => archive.destroy());
  // Not by `pipe`, which would end the output with the library's error before `addEntries` can explain it.
  archive.on('data', (chunk) => output.write(chunk) || archive.pause());
  archive.on('end', () => output.end()).on('error', () => {});
  const add: AddTarEntry = async (header, content = '') => {
    if (archive.destroying) {
      if (content instanceof Readable) content.on('error', () => {}).destroy();
      throw new Error('the archive is closed');
    }
    if (content instanceof Readable) return pipeline(content, archive.entry(header));
    await new Promise<void>((resolve, reject) => {
      archive.entry(header, content, (error) => (error ? reject(error) : resolve())).on('error', reject);
    });
    // The library holds back only entries that have content.
    if (output.writableNeedDrain) await waitForDrain(output);
  };
  addEntries(add).then(
    () => archive.finalize(),
    (error) => output.destroy(error),
  );
  return output;
}
