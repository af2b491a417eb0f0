import { messageOf } from '../../model/errors.js';
import type { LogPosition } from '../core/log.js';
import type { HardState, Membership, SnapshotMeta } from '../core/types.js';
import { WireError } from '../wire/bytes.js';
import { decodeEntry } from '../wire/entry.js';
import { decodeMembership } from '../wire/membership.js';
import { CorruptionError, missingLog } from './corruption.js';
import type { Disk } from './disk.js';
import { readRecord, recordTypes } from './record.js';
import type { RecordCipher } from './record-cipher.js';
import { type LogRecord, LogReplay } from './recovery.js';
import { decodeHead, segmentName, segmentNumber } from './segment.js';
import { readSegments } from './segment-reader.js';
import { checkSnapshot, parseSnapshotName, snapshotName } from './snapshot-file.js';
import { openSnapshotFile } from './storage.js';

/** The result for one file. */
export interface FileFinding {
  name: string;
  bytes: number;
  /** Number of readable records. */
  records: number;
  /** Index of its first entry; 0 if it has none. */
  firstIndex: number;
  lastIndex: number;
  /** `ok`, or a short description of the problem. */
  state: string;
}

/** What the member would find at its start, and whether it could start from it. */
export interface Inspection {
  files: FileFinding[];
  hardState: HardState;
  /** The entry before the first one that the log has. */
  base: LogPosition;
  last: LogPosition;
  membership: Membership;
  snapshot: SnapshotMeta | undefined;
  /** Why a member could not start from it; undefined if it could. */
  damage: string | undefined;
}

/** Reads all files of a member as its start would, without changing anything. `seen` is called for every readable record of the log. */
export async function inspectLog(
  disk: Disk,
  options: { sealer?: RecordCipher | undefined; seen?: (record: LogRecord) => void } = {},
): Promise<Inspection> {
  const findings = new LogInspector(disk, options.sealer);
  await findings.inspectSnapshots();
  const replay = new LogReplay(options.sealer, (record) => {
    findings.count(record);
    options.seen?.(record);
  });
  await findings.inspectSegments(replay);
  const snapshot = findings.newest;
  const lastMembership = replay.entries.findLast(({ type }) => type === 'membership');
  return {
    files: findings.inOrder,
    hardState: replay.hardState,
    base: replay.base,
    last: { index: replay.lastIndex, term: replay.entries.at(-1)?.term ?? replay.base.term },
    membership:
      lastMembership === undefined
        ? (snapshot?.membership ?? { voters: [], learners: [] })
        : decodeMembership(lastMembership.data),
    snapshot,
    damage: findings.damage,
  };
}

const readings_max = 5;

/** The same for a member that may be running. One that takes a snapshot removes files under the reader: what seems wrong then is read again. */
export async function inspectLiveLog(disk: Disk, sealer: RecordCipher | undefined): Promise<Inspection> {
  const names = async () => (await disk.list()).sort().join('/');
  for (let reading = 1; ; reading++) {
    const before = await names();
    const holds = async () => reading === readings_max || (await names()) === before;
    try {
      const inspection = await inspectLog(disk, { sealer });
      if (inspection.damage === undefined || (await holds())) return inspection;
    } catch (error) {
      if (await holds()) throw error;
    }
  }
}

/** Whether the log is encrypted: its first readable record is not the head of an unencrypted segment. */
export async function isLogEncrypted(disk: Disk): Promise<boolean> {
  const name = (await disk.list()).filter((each) => segmentNumber(each) !== undefined).sort()[0];
  if (name === undefined) return false;
  const number = segmentNumber(name) as number;
  const file = await disk.open(name);
  try {
    const first = readRecord(await file.read(0, 1024), 0, number);
    return first !== undefined && decodeHead(first.payload).number !== number;
  } catch (error) {
    if (error instanceof WireError) return true;
    throw error;
  } finally {
    await file.close();
  }
}

class LogInspector {
  private readonly files = new Map<string, FileFinding>();
  /** The snapshot that the member would start from, if it can be read. */
  newest: SnapshotMeta | undefined;
  damage: string | undefined;

  constructor(
    private readonly disk: Disk,
    private readonly sealer: RecordCipher | undefined,
  ) {}

  get inOrder(): FileFinding[] {
    return [...this.files.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  private async addFile(name: string, state: string): Promise<FileFinding> {
    const file = await this.disk.open(name);
    try {
      const bytes = await file.size();
      const finding = { name, bytes, records: 0, firstIndex: 0, lastIndex: 0, state };
      this.files.set(name, finding);
      return finding;
    } finally {
      await file.close();
    }
  }

  /** Records an error from reading `name`; the first one would prevent the member from starting. */
  private recordDamage(error: unknown, name: string): void {
    const damage = error instanceof CorruptionError ? error : undefined;
    const finding = this.files.get(damage?.file ?? name);
    if (finding !== undefined) {
      finding.state = damage === undefined ? messageOf(error) : `damaged at offset ${damage.offset}`;
    }
    this.damage ??= messageOf(error);
  }

  async inspectSnapshots(): Promise<void> {
    const names = (await this.disk.list()).filter((name) => parseSnapshotName(name) !== undefined).sort();
    for (const name of names) {
      const { index, term } = parseSnapshotName(name) as { index: number; term: number };
      const isNewest = name === names.at(-1);
      const finding = await this.addFile(name, isNewest ? 'ok' : 'obsolete: there is a newer one');
      finding.lastIndex = index;
      if (!isNewest) continue;
      try {
        const file = openSnapshotFile(await this.disk.open(name), this.sealer);
        try {
          this.newest = await checkSnapshot(file, snapshotName(index, term), index, () => finding.records++);
        } finally {
          await file.close();
        }
      } catch (error) {
        this.recordDamage(error, name);
      }
    }
  }

  count({ file, type, payload }: LogRecord): void {
    const finding = this.files.get(file);
    if (finding === undefined) return;
    finding.records++;
    finding.state = 'ok';
    if (type !== recordTypes.entry) return;
    const { index } = decodeEntry(payload);
    finding.firstIndex ||= index;
    finding.lastIndex = Math.max(finding.lastIndex, index);
  }

  async inspectSegments(replay: LogReplay): Promise<void> {
    const names = (await this.disk.list()).filter((name) => segmentNumber(name) !== undefined).sort();
    for (const name of names) await this.addFile(name, 'not read');
    try {
      const { unfinished } = await readSegments(this.disk, replay, this.sealer);
      const last = replay.segments.at(-1);
      if (last === undefined) throw missingLog();
      const finding = this.files.get(segmentName(last.number)) as FileFinding;
      if (last.bytes < finding.bytes) {
        finding.state = `torn at offset ${last.bytes}: incomplete last write, harmless`;
      }
      if (unfinished !== undefined) (this.files.get(unfinished) as FileFinding).state = 'incomplete segment, harmless';
      // Whether log and snapshot fit together can only be checked with both.
      if (this.damage === undefined) replay.alignWithSnapshot(this.newest);
    } catch (error) {
      this.recordDamage(error, '');
    }
  }
}
