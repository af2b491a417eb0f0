// What the two copier programs and the sending daemon say to each other.
//
//   daemon → sender     commands, a line of JSON each
//   sender → daemon     frames: reports, and pieces of the stream of records (records.ts)
//   daemon → receiver   that stream, without the frames
//   receiver → daemon   frames: reports

export type CopierCommand =
  { do: 'pass' | 'offer'; isLast: boolean; rate: number } | ({ do: 'confirm' } & BlockMatches) | { do: 'commit' };

/** `matches` has a character for each offered block: 1 if the base had it, otherwise 0 (block-offers.ts). */
export type BlockMatches = { matches: string; checksum: string };

export type CopierReport =
  | { is: 'alive' }
  /** Positions in the list of volumes. */
  | { is: 'measured'; largest: number; withMostFiles: number; length_bytes: number }
  | { is: 'progress' | 'passed'; done_bytes: number; total_bytes: number; sent_bytes: number }
  | { is: 'applied' | 'committed' | 'finished' }
  | ({ is: 'matched' } & BlockMatches)
  | CopierTrouble;

/** `root` is a position in the list of volumes, and `path` is below it. */
export type CopierTrouble =
  | { is: 'failed'; text: string; root?: number; path?: string }
  | { is: 'full' }
  | { is: 'committed-before' }
  | { is: 'no-inodes'; needed: number; free: number }
  | { is: 'no-room'; needed_bytes: number; free_bytes: number; reserve_bytes: number };

/** A program gives a sign of life every second, also while it has nothing to do. */
export const longestSilence_ms = 20_000;

/** A frame begins with the length of its content (32 bits, little-endian) and its kind (8 bits). So does a record. */
export const frameHeader_bytes = 5;
export const frameKinds = { stream: 1, report: 2 } as const;
const longestReport_bytes = 16 * 1024;

export function reportFrame(report: CopierReport): Buffer {
  const content = Buffer.from(JSON.stringify(report));
  const header = Buffer.of(0, 0, 0, 0, frameKinds.report);
  header.writeUInt32LE(content.length);
  return Buffer.concat([header, content]);
}

/** Divides what a program writes. Pieces of the stream are handed on as they come, without a copy. */
export class CopierFrames {
  private held = Buffer.alloc(0);
  private kind: number | undefined;
  private left: number = frameHeader_bytes;

  constructor(
    private readonly onReport: (report: CopierReport) => void,
    private readonly onStream?: (piece: Buffer) => void,
  ) {}

  /** Throws if these are no frames. */
  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + this.left);
      at += piece.length;
      this.left -= piece.length;
      if (this.kind === frameKinds.stream) this.onStream?.(piece);
      else this.held = Buffer.concat([this.held, piece]);
      if (this.left === 0) this.advance();
    }
  }

  private advance(): void {
    const { held, kind } = this;
    this.held = Buffer.alloc(0);
    if (kind !== undefined) {
      this.kind = undefined;
      this.left = frameHeader_bytes;
      if (kind === frameKinds.report) this.onReport(JSON.parse(held.toString()));
      return;
    }
    this.left = held.readUInt32LE();
    this.kind = held[4];
    const isStream = this.kind === frameKinds.stream && this.onStream !== undefined;
    const isReport = this.kind === frameKinds.report && this.left <= longestReport_bytes;
    if (this.left === 0 || !(isStream || isReport)) throw new Error('no frame');
  }
}
