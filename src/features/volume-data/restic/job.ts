// What the daemon and the program in restic's container say to each other. The program's standard input has frames (log-frames.ts), and its
// output a JobReport in each line. Secrets take this way alone: the engine stores neither stream.

import type { ErrorCode } from '../../../model/errors.js';
import type { BackupSnapshot } from '../../../model/types.js';
import type {
  BackupFinding,
  FileListing,
  InPlaceRequest,
  KeyChange,
  SaveRequest,
  SnapshotRestore,
} from '../machine/backup-machine.js';
import type { PathSelection } from '../machine/volume-paths.js';

export const jobFrames = {
  /** The first: a Job as JSON. */
  job: 0,
  /** A part of a dump. */
  data: 1,
  /** The dump's command has succeeded, and all of its output was sent. It has the error messages that the command printed. */
  whole: 2,
} as const;

export interface Job {
  repository: RepositoryAccess;
  task: JobTask;
}

export interface RepositoryAccess extends RepositoryCredentials {
  /** As its owner knows it. */
  name: string;
  /** As restic finds it in the container. */
  location: string;
  /** In base64. */
  password: string;
  /** Bytes a second; 0: no limit. */
  rate: number;
  isWorkerKey?: boolean | undefined;
  isReadOnly?: boolean;
  isDamaged?: boolean;
  /** `secrets`: the forms of its credentials, which a proxy's error page may repeat. */
  proxy?: { variables: Record<string, string>; secrets: string[] } | undefined;
}

export interface RepositoryCredentials {
  environment?: Record<string, string>;
  /** Of private authorities, as PEM. */
  certificates?: string;
  ssh?: { key: string; knownHosts: string };
}

export type JobTask =
  /** `passwords`: in base64. They are added to the repository, or removed from it. */
  | { is: 'prepare'; mayCreate: boolean; passwords: string[] }
  | { is: 'keys'; mayCreate: boolean; passwords: string[]; change: KeyChange['change'] }
  /** `origins`: paths on the disks of the data, which the repository must not share. */
  | ({ is: 'save'; isDump: boolean; live: LiveVolumes; origins?: string[] } & Omit<SaveRequest, 'source'>)
  | { is: 'forget'; snapshotIDs: readonly string[] }
  | { is: 'list' }
  | { is: 'read'; snapshotID: string; name: string }
  | { is: 'check'; Subset: string; Repair: string }
  | ({ is: 'files' } & FileListing)
  | ({ is: 'restore-in-place'; live: LiveVolumes } & Omit<InPlaceRequest, 'volumes'>)
  | ({ is: 'restore'; sources: readonly string[] } & Omit<SnapshotRestore, 'copyID' | 'volumes'>);

/** By name: the volumes that are mounted themselves, and not as a copy. */
export type LiveVolumes = Readonly<Record<string, PathSelection>>;

/** Jobs that read snapshots use none: a cache would hide damage to the repository. */
export const usesPersistentCache = ({ is }: JobTask): boolean => ['prepare', 'save', 'forget'].includes(is);

export type TaskOf<Kind> = Extract<JobTask, { is: Kind }>;

export type JobReport =
  | { is: 'progress'; done_bytes: number; total_bytes: number }
  | { is: 'lock'; isLockedOut: boolean }
  | { is: 'finding'; finding: BackupFinding }
  | { is: 'snapshot'; snapshot: BackupSnapshot }
  /** It takes a dump from now on. */
  | { is: 'ready' }
  /** A part of a dump that is read. */
  | { is: 'data'; base64: string }
  | { is: 'done' }
  | { is: 'failed'; code: ErrorCode; message: string };

export const workerKeyAdvice =
  'a worker opens it with a key that a manager adds, so a manager must have access to the same repository: share it with one, or promote this node';

/** Folders in the container. */
export const places = {
  /** In memory. */
  secrets: '/shoal-secrets',
  /** For restic's cache and temporary files, which are encrypted. */
  scratch: '/shoal-scratch',
  /** The caches that outlast a job. */
  caches: '/shoal-caches',
  repository: '/shoal-repository',
  /** Of the copy that is read or filled. */
  state: '/shoal-state',
  /** Has a folder for each volume, as a snapshot does. */
  volumes: '/volumes',
  /** The root of a snapshot that is restored. */
  restored: '/shoal-restored',
} as const;

export const folderInSnapshot = (volume: string) => `${places.volumes}/${volume}`;
