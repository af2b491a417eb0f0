import { constants, ftruncateSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOfMatches, digestOfBlock } from './block-offers.js';
import { chunk_blocks } from './block-sender.js';
import type { DaemonLink } from './daemon-link.js';
import { writeFully } from './disk-table.js';
import { badStream, type RecordFields } from './records.js';
import { block_bytes, blocksIn } from './sent-hashes.js';
import { closing, openFolderAt, openPinned, openRootFolder, pinAt, statusOfOpen } from './system-calls.js';

/** Well below the longest report. */
const matchesPerReport = 8192;

/**
 * The receiver's side of block-offers.ts. It assumes nothing about the base, which may be damaged, and be updated, promoted or removed
 * meanwhile: the bytes that it hashes are the bytes that go into the new copy.
 */
export class BaseReader {
  private readonly chunk = Buffer.allocUnsafeSlow(chunk_blocks * block_bytes);
  /** The sender reads no input during a pass, so the matches wait in this file. */
  private readonly spool: number;
  private spooled = 0;

  /** `directory` has each volume of the base under its position. */
  constructor(
    private readonly directory: string,
    scratchFile: string,
  ) {
    this.spool = openSync(scratchFile, 'w+', 0o600);
    rmSync(scratchFile);
  }

  /** What the base has for an offer, valid until the next call. It includes blocks that differ: holes in their place would fragment the file. */
  take(root: number, path: readonly string[], offset: number, offer: RecordFields): Buffer {
    const length = offer.count();
    if (length > this.chunk.length) throw badStream('too many blocks are offered at once');
    const bytes = this.chunk.subarray(0, this.read(root, path, offset, length));
    let matches = '';
    for (let block = 0; block < blocksIn(length); block++)
      matches += offer.text() === digestOfBlock(bytes, block) ? '1' : '0';
    writeFully(this.spool, Buffer.from(matches), this.spooled);
    this.spooled += matches.length;
    return bytes;
  }

  /** At the end of a pass. */
  reportMatches(link: DaemonLink): void {
    for (let at = 0, checksum = ''; at < this.spooled; at += matchesPerReport) {
      const matches = this.chunk.toString('latin1', 0, readSync(this.spool, this.chunk, 0, matchesPerReport, at));
      checksum = checksumOfMatches(checksum, matches);
      link.report({ is: 'matched', matches, checksum });
    }
    ftruncateSync(this.spool);
    this.spooled = 0;
  }

  /** Returns the number of bytes read. It follows no symbolic link, and opens only regular files. */
  private read(root: number, path: readonly string[], offset: number, length: number): number {
    const readFile = (pinned: number) =>
      statusOfOpen(pinned).type === constants.S_IFREG
        ? closing(openPinned(pinned), (fd) => readSync(fd, this.chunk, 0, length, offset))
        : 0;
    try {
      let parent = openRootFolder(join(this.directory, String(root)));
      for (const name of path.slice(0, -1)) parent = closing(parent, (fd) => openFolderAt(fd, name));
      const pinned = closing(parent, (fd) => pinAt(fd, path.at(-1)!));
      return pinned === undefined ? 0 : closing(pinned, readFile);
    } catch {
      return 0; // what cannot be read is sent
    }
  }
}
