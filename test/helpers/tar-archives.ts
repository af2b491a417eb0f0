import { buffer } from 'node:stream/consumers';
import { type TarHeader, writeTar } from '../../src/model/encoding/write-tar.js';

export type ArchiveEntry = TarHeader & { content?: string | Buffer };

export function archiveOf(...entries: ArchiveEntry[]): Promise<Buffer> {
  return buffer(
    writeTar(async (add) => {
      for (const { content, ...header } of entries) await add(header, content);
    }),
  );
}
