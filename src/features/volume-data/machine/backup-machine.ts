import type {
  BackupAccess,
  BackupSnapshot,
  RepositoryCheckOrder,
  SnapshotFile,
  VerifyCommand,
  VolumeDescription,
  VolumeWorkStatus,
} from '../../../model/types.js';
import type { Baseline } from '../backups/suspect-snapshots.js';

/** The end of a command's output is stored in the cluster's state. */
export const output_max = 8_000;

/** A list is one entry in Raft's log. */
export const listedFiles_max = 2_000;

/** Without the findings, which may name the files of any stack. */
export const damagedRepositoryText = 'the repository is damaged: repair it with "shoal volume check --repair"';

/**
 * What a node can do with repositories of backups. All calls throw ShoalError with a message for users that has neither password nor credentials,
 * end within a bounded time once their signal is aborted, and may be repeated after a crash at any point.
 */
export interface BackupMachine {
  /** Throws unless backups can be saved in it. `mayCreate`: one that does not exist is created; two nodes must not do that at once. It gets the `WorkerKey`. Resolves as `list` does; damage is a finding. */
  prepare(use: RepositoryUse, options: { series: string; mayCreate: boolean }): Promise<BackupSnapshot[]>;

  /** Makes one snapshot. If it throws, there is none, or one that has all the data. */
  save(use: RepositoryUse, request: SaveRequest): Promise<BackupSnapshot>;

  /** Removes these snapshots and their data, and throws if one is left. It locks the repository exclusively. */
  forget(use: RepositoryUse, series: string, snapshotIDs: readonly string[]): Promise<void>;

  /** All snapshots that Shoal has made, the oldest first. */
  list(use: RepositoryUse): Promise<BackupSnapshot[]>;

  /** The content of a dump that fits into memory. `name`: of its volume in the snapshot. */
  readDump(use: RepositoryUse, snapshotID: string, name: string): Promise<Buffer>;

  /** Fills a copy on this node, anew. It is complete, and on disk, if this resolves, and never without all the data. */
  restore(use: RepositoryUse, request: SnapshotRestore): Promise<void>;

  /**
   * Makes a path of the volumes equal to the snapshot, but for what that excludes. First it saves what is there, and reports that snapshot and `IsUndecided`
   * as findings. Volumes that are missing are created.
   */
  restoreInPlace(use: RepositoryUse, request: InPlaceRequest): Promise<void>;
  /** The entries of a directory, `listedFiles_max` at most, or a single file. */
  listFiles(use: RepositoryUse, request: FileListing): Promise<SnapshotFile[]>;
  /** Afterwards `OtherPassword` and `WorkerKey` open the repository, or do not. The `Password` always does. */
  changeKeys(use: RepositoryUse, request: KeyChange): Promise<void>;
  /** Checks or repairs the repository, without a cache. Damage is a finding: it throws only if there is no result. */
  check(use: RepositoryUse, order: RepositoryCheckOrder): Promise<void>;

  /** Runs the command of a test restore with only these mounts, and no network. Its output is a finding. Throws unless it succeeds. */
  runIsolated(use: RepositoryUse, command: VerifyCommand, mounts: readonly object[]): Promise<void>;
}

export type BackupFinding = Partial<
  Pick<VolumeWorkStatus, 'Damage' | 'Output' | 'Warning' | 'Files' | 'Snapshots' | 'IsUndecided' | 'IsOnOwnDisk'>
>;

/** One work's use of a repository. */
export interface RepositoryUse {
  workID: string;
  location: string;
  access: BackupAccess;
  /** Bytes a second; 0: no limit. */
  rate: number;
  /** No cache is used then, and `save` reads its snapshot back. */
  isDamaged?: boolean;
  signal: AbortSignal;
  /** Of `save` and `restore`. `total_bytes` is 0 while it is not known. */
  onProgress(progress: { done_bytes: number; total_bytes: number }): void;
  /** Whether it waits for a lock that another has on the repository. */
  onLockedOut(isLockedOut: boolean): void;
  /** The next part waits for its result. */
  onData?(part: Buffer): unknown;
  onFinding?(finding: BackupFinding): void;
}

export interface SaveRequest {
  series: string;
  stack: string;
  /** That of the snapshot: the data has every write before it. */
  time_ms: number;
  volumes: readonly string[];
  /** As in BackupOrder. */
  histories?: Readonly<Record<string, string>>;
  isByStackToken?: boolean;
  direct?: readonly string[];
  excluded?: readonly string[];
  /** As in BackupSnapshot. */
  images?: readonly string[];
  /** Without one, the snapshot is good. */
  baseline?: Baseline | undefined;
  /** A complete copy of the `stagedVolumes` on this node, or the standard output of a command that succeeds in a running task, and prints something. */
  source:
    | { copyID: string }
    | { taskID: string; command: readonly string[]; stopsOnAbort?: boolean; secrets: readonly string[] }
    | { data: Buffer }
    | { stream: AsyncIterable<Buffer> };
}

export interface SnapshotRestore {
  snapshotID: string;
  copyID: string;
  /** The volumes of the copy, each with its name in the snapshot. */
  volumes: readonly { name: string; source: string }[];
  /** If there is too little room, volumes that were saved directly are only read, and stay empty. A `Warning` says so. */
  isTest?: boolean;
  /** As in RestoreOrder. */
  shortageAdvice?: string | undefined;
}

export interface InPlaceRequest {
  /** The same in all attempts. */
  restoreID: string;
  snapshotID: string;
  stack: string;
  volumes: readonly VolumeDescription[];
  path: string;
  /** As in InPlaceRestore. */
  excluded: readonly string[];
  /** `check` changes no file, and throws if the restore would be refused. `resume` saves nothing: the files are half replaced. */
  step: 'check' | 'begin' | 'resume';
  /** By `swarm restore`, before the data's tasks have run on this node. It also works on a kernel without `nosymfollow`. */
  isRecovery?: boolean | undefined;
}

export interface FileListing {
  snapshotID: string;
  volume: string;
  path: string;
  offset: number;
}

export interface KeyChange {
  change: 'add' | 'remove';
  /** What happens if there is no repository. */
  ifMissing: 'fail' | 'skip' | 'create';
}
