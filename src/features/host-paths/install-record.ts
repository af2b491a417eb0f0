import { tryParseJSON } from '../../model/text.js';
import { isUploadEntry, type UploadEntry } from '../../model/volume/upload-format.js';
import { statsAt, withFile } from './file-contents.js';
import { readSealed } from './sealed-file.js';

/** What a node has installed at the source of a mount. A writable directory contains its record, so that moves and restores take it along. */
export interface InstallRecord {
  digest: string;
  entries: UploadEntry[];
  /** The paths that have the application's version instead. */
  conflicts: string[];
  /** What was last installed at those paths. */
  bases: UploadEntry[];
  /** Whose files they are: `default` until a task that is not root uses them; absent before any task has started. */
  owner?: 'default' | 'task' | undefined;
}

const record_bytes_max = 64 * 1024 ** 2;

/** Undefined if it is missing or malformed. An application can write it, so it is checked like an upload. */
export function readInstallRecord(path: string): InstallRecord | undefined {
  const stats = statsAt(path);
  if (!stats?.isFile() || stats.size > record_bytes_max) return undefined;
  const record = tryParseJSON(withFile(path, readSealed)) as InstallRecord | undefined;
  const areEntries = (list: unknown) => Array.isArray(list) && list.every(isUploadEntry);
  return record && areEntries(record.entries) && areEntries(record.bases) && Array.isArray(record.conflicts)
    ? record
    : undefined;
}
