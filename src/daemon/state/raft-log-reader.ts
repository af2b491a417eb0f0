import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Operation } from '../../model/types.js';
import type { Entry, Membership } from '../../raft/core/types.js';
import type { Disk } from '../../raft/log/disk.js';
import { type Inspection, inspectLiveLog, inspectLog, isLogEncrypted } from '../../raft/log/inspect-log.js';
import { readOnlyDisk } from '../../raft/log/node-disk.js';
import { recordTypes } from '../../raft/log/record.js';
import type { RecordCipher } from '../../raft/log/record-cipher.js';
import type { LogRecord } from '../../raft/log/recovery.js';
import { decodeHead, decodePosition, segmentNumber } from '../../raft/log/segment.js';
import { parseSnapshotName } from '../../raft/log/snapshot-file.js';
import { decodeEntry } from '../../raft/wire/entry.js';
import { decodeHardState, decodeMembership } from '../../raft/wire/membership.js';
import { KeyRing } from '../../security/storage/key-ring.js';
import { loadNodeKeyFile } from '../../security/storage/node-key-file.js';
import { carriedObject } from '../../store/transaction.js';
import { decodeTransaction } from '../../store/transaction-codec.js';
import { StateDirectory } from './state-directory.js';

/** A description of one log record. It names secrets but never contains their content. */
export interface RecordSummary {
  file: string;
  offset: number;
  bytes: number;
  type: string;
  /** 0 for records that are not entries. */
  index: number;
  term: number;
  content: string;
}

/**
 * What a manager keeps of the Raft log below a state directory, or in a copy of its `raft` directory with the `certificates` directory, which
 * has the keys, beside it. Nothing is changed.
 */
export class RaftLogReader {
  private constructor(
    private readonly disk: Disk,
    private readonly sealer: RecordCipher | undefined,
  ) {}

  /**
   * Throws ShoalError `not-found` when there is no such directory, or no log in it, or no key to it; `locked` when its keys are locked
   * and `unlockKey` does not open them.
   */
  static async at(directory: string, unlockKey = ''): Promise<RaftLogReader> {
    const raft = await raftDirectory(directory);
    const disk = readOnlyDisk(raft);
    const keys = new StateDirectory(dirname(resolve(raft))).certificates;
    const { dataKeys } = existsSync(keys) ? await loadNodeKeyFile(keys, unlockKey) : { dataKeys: [] };
    if (dataKeys.length > 0) return new RaftLogReader(disk, new KeyRing(dataKeys));
    if (!(await isLogEncrypted(disk))) return new RaftLogReader(disk, undefined);
    throw new ShoalError('not-found', `${raft}: the log is encrypted, and its keys are not in ${keys}`);
  }

  inspect(): Promise<Inspection> {
    return inspectLiveLog(this.disk, this.sealer);
  }

  /** Calls `line` for each record of the log in the order they were written, as far as they can be read. */
  dump(line: (line: RecordSummary) => void): Promise<Inspection> {
    return inspectLog(this.disk, { sealer: this.sealer, seen: (record) => line(summarizeRecord(record)) });
  }
}

async function raftDirectory(directory: string): Promise<string> {
  const names = await namesIn(directory);
  const hasLog = names.some((name) => segmentNumber(name) !== undefined || parseSnapshotName(name) !== undefined);
  if (hasLog) return directory;
  if (names.includes('raft')) return new StateDirectory(directory).raft;
  throw new ShoalError(
    'not-found',
    `${directory}: no raft log: expected a manager's state directory (which contains "raft"), or a copy of its "raft" directory`,
  );
}

async function namesIn(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    throw new ShoalError('not-found', `${directory}: cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

function summarizeRecord(record: LogRecord): RecordSummary {
  const { file, offset, bytes, payload } = record;
  const place = { file, offset, bytes, index: 0, term: 0 };
  switch (record.type) {
    case recordTypes.entry: {
      const entry = decodeEntry(payload);
      const { index, term, type } = entry;
      return { ...place, type, index, term, content: describeEntry(entry) };
    }
    case recordTypes.hardState: {
      const { term, vote, commit } = decodeHardState(payload);
      return { ...place, type: 'state', term, content: `vote ${vote}, committed ${commit}` };
    }
    case recordTypes.reset: {
      const { index, term } = decodePosition(payload);
      return { ...place, type: 'reset', index, term, content: 'the log starts over from a snapshot' };
    }
    default: {
      const { previous, hardState } = decodeHead(payload);
      const content = `after entry ${previous.index}; vote ${hardState.vote}, committed ${hardState.commit}`;
      return { ...place, type: 'head', term: hardState.term, content };
    }
  }
}

function describeEntry(entry: Entry): string {
  if (entry.type === 'noop') return 'no-op of a new leader';
  try {
    if (entry.type === 'membership') return formatMembers(decodeMembership(entry.data));
    const { Operations, Origin } = decodeTransaction(entry.data);
    return `${Origin}: ${Operations.map(describeOperation).join(', ')}`;
  } catch (error) {
    return `${entry.data.length} bytes that cannot be read: ${messageOf(error)}`;
  }
}

/** Members by id and address; learners in brackets. */
export function formatMembers({ voters, learners }: Membership): string {
  const voting = voters.map(({ id, address }) => `${id} ${address}`);
  return [...voting, ...learners.map(({ id, address }) => `(${id} ${address})`)].join(', ');
}

function describeOperation(operation: Operation): string {
  const { kind, id } = carriedObject(operation) ?? { kind: operation.Kind, id: operation.ID };
  return `${operation.Action} ${kind.toLowerCase()} ${id}`;
}
