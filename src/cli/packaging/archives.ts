import { createWriteStream } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

/** Content that is read while the archive is written. */
export interface StreamedContent {
  length: number;
  chunks: AsyncIterable<Buffer>;
}

/** A file of a package. Nothing in it comes from a file system's modes or times, so every OS makes the same archive. */
export interface PackageEntry<Content = Buffer> {
  /** Relative, with forward slashes. */
  path: string;
  content: Content;
  isExecutable?: boolean;
  /** Makes the entry a symbolic link; its content is empty. */
  target?: string;
}

type Entries = readonly PackageEntry<Buffer | StreamedContent>[];

export interface Compressor {
  /** Of compressed files, with the dot. */
  extension: string;
  compress(input: Readable): AsyncIterable<Buffer>;
}

/** gzip's fastest level leaves a third of the bytes, and every dpkg and tar reads it. The output may depend on the processor. */
export const fastGzip: Compressor = {
  extension: '.gz',
  compress(input) {
    const gzip = createGzip({ level: 1, chunkSize: 1024 * 1024 });
    return input.on('error', (error) => gzip.destroy(error)).pipe(gzip);
  },
};

export const byEntryPath = (a: { path: string }, b: { path: string }) => (a.path < b.path ? -1 : 1);

/** Writes a compressed tar archive in which everything belongs to root and has the time `time_s`. */
export async function writeTarball(path: string, entries: Entries, time_s: number, { compress }: Compressor) {
  await pipeline(compress(await tarOf(entries, time_s, '')), createWriteStream(path));
}

/** Writes a Debian package, as deb(5) describes it. Entries in DEBIAN/ are its control files. */
export async function writeDeb(path: string, entries: Entries, time_s: number, { compress, extension }: Compressor) {
  const controlFiles = entries
    .filter((entry) => entry.path.startsWith('DEBIAN/'))
    .map((entry) => ({ ...entry, path: entry.path.slice('DEBIAN/'.length) }));
  const dataFiles = entries.filter((entry) => !entry.path.startsWith('DEBIAN/'));
  const file = await open(path, 'w');
  // The header of an ar member has its size, which is known only after the compression.
  const addMember = async (name: string, content: () => Promise<string | AsyncIterable<Buffer>>) => {
    const start = (await file.stat()).size;
    const { bytesWritten } = await file.write(arHeader(name, time_s, 0));
    await writeFile(file, await content());
    const size = (await file.stat()).size - start - bytesWritten;
    if (size % 2 === 1) await file.write('\n');
    await file.write(arHeader(name, time_s, size), start);
  };
  try {
    await file.write('!<arch>\n');
    await addMember('debian-binary', async () => '2.0\n');
    await addMember(`control.tar${extension}`, async () => compress(await tarOf(controlFiles, time_s, './')));
    await addMember(`data.tar${extension}`, async () => compress(await tarOf(dataFiles, time_s, './')));
  } finally {
    await file.close();
  }
}

function arHeader(name: string, time_s: number, size: number): string {
  return `${name.padEnd(16)}${String(time_s).padEnd(12)}0     0     100644  ${String(size).padEnd(10)}\`\n`;
}

async function tarOf(entries: Entries, time_s: number, prefix: string): Promise<Readable> {
  const { writeTar } = await import('../../model/encoding/write-tar.js');
  const common = { mtime: new Date(time_s * 1000), uname: 'root', gname: 'root' };
  const directories = new Set<string>();
  return writeTar(async (add) => {
    for (const { path, content, isExecutable, target } of entries.toSorted(byEntryPath)) {
      const name = prefix + path;
      for (const { index } of name.matchAll(/\//g)) {
        const directory = name.slice(0, index + 1);
        if (!directories.has(directory)) await add({ ...common, name: directory, type: 'directory', mode: 0o755 });
        directories.add(directory);
      }
      const header = { ...common, name, mode: isExecutable ? 0o755 : 0o644, size: content.length };
      if (target !== undefined) await add({ ...header, type: 'symlink', linkname: target, mode: 0o777 });
      else await add(header, Buffer.isBuffer(content) ? content : Readable.from(content.chunks));
    }
  });
}
