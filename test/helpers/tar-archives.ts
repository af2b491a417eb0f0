import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import tar, { type Headers } from 'tar-stream';

export type ArchiveEntry = Headers & { content?: string };

export function archiveOf(...entries: ArchiveEntry[]): Promise<Buffer> {
  const archive = tar.pack();
  for (const { content = '', ...header } of entries) archive.entry(header, content);
  archive.finalize();
  return buffer(archive.pipe(new PassThrough()));
}
