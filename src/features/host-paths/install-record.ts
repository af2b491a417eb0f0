import { createDecipheriv } from 'node:crypto';
import fs from 'node:fs';
import { tryParseJSON } from '../../model/text.js';
import { isUploadEntry, type UploadEntry } from '../../model/volume/upload-format.js';
import { statsAt, withFile } from './file-contents.js';
import { readMark } from './install-marks.js';

/** What a node has installed at the source of a mount. */
export interface InstallRecord {
  digest: string;
  entries: UploadEntry[];
  /** The paths that have the application's version instead. */
  conflicts: string[];
  /** What was last installed at those paths. */
  bases: UploadEntry[];
  /** `task`: a task that is not root has been given the files. That happens once, so that later changes of owners last. */
  owner?: 'task' | undefined;
}

const record_bytes_max = 64 * 1024 ** 2;

/** Undefined if it is missing or malformed. An application can write it, so it is checked like an upload. */
export function readInstallRecord(path: string): InstallRecord | undefined {
  const stats = statsAt(path);
  if (!stats?.isFile() || stats.size > record_bytes_max) return undefined;
  const record = tryParseJSON(readText(path)) as InstallRecord | undefined;
  const areEntries = (list: unknown) => Array.isArray(list) && list.every(isUploadEntry);
  return record && areEntries(record.entries) && areEntries(record.bases) && Array.isArray(record.conflicts)
    ? record
    : undefined;
}

/** Directories and backups may contain an encrypted record, whose key is its mark. */
function readText(path: string): string {
  const [key, stored] = [readMark(path, 'key'), withFile(path, (file) => fs.readFileSync(file))];
  if (key?.length !== 32) return stored.toString();
  return createDecipheriv('aes-256-ctr', Buffer.from(key, 'latin1'), Buffer.alloc(16)).update(stored).toString();
}
