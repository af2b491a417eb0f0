import type { BackupSnapshot } from '../../../../src/model/types.js';
import type { Host } from './host.js';
import type { StoredCopy } from './volume-disk.js';

export interface StoredSnapshot {
  description: BackupSnapshot;
  contents: StoredCopy['contents'];
  /** Of a backup of the cluster's state. */
  data?: Uint8Array;
}

/** A repository of backups outside the cluster. */
export class Repository {
  /** The oldest first. */
  snapshots: StoredSnapshot[] = [];
  /** With those that were forgotten. */
  readonly made: StoredSnapshot[] = [];
  /** The passwords that were added. */
  readonly keys = new Set<string>();
  exists = false;
  isReachable = true;
  onSave: (snapshot: StoredSnapshot, host: Host) => void = () => {};

  constructor(
    readonly location: string,
    readonly password: string,
  ) {}
}
