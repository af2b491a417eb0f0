import { AccessLog } from './access-log.js';
import { LogArchive, type LogArchiveOptions } from './log-archive.js';

/** What the HTTP proxy and the logs feature share on a node. The feature closes them. */
export interface StoredLogs {
  archive: LogArchive;
  access: AccessLog;
}

export function openStoredLogs(options: LogArchiveOptions): StoredLogs {
  const archive = new LogArchive(options);
  return { archive, access: new AccessLog(archive, options.clock) };
}
