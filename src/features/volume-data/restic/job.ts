// What the daemon and the program in restic's container say to each other. The program's standard input has frames (log-frames.ts), and its
// output a JobReport in each line. Secrets take this way alone: the engine stores neither stream.
import type { ErrorCode } from '../../../model/errors.js';
import type { BackupSnapshot } from '../../../model/types.js';

export const jobFrames = {
  /** The first: a Job as JSON. */
  job: 0,
  /** A part of a dump. */
  data: 1,
  /** The dump's command has succeeded, and all of its output was sent. */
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
}

export interface RepositoryCredentials {
  environment?: Record<string, string>;
  /** Of private authorities, as PEM. */
  certificates?: string;
  ssh?: { key: string; knownHosts: string };
}

export type JobTask =
  | { is: 'prepare'; mayCreate: boolean }
  | { is: 'save'; series: string; stack: string; time_ms: number; volumes: readonly string[]; isDump: boolean }
  | { is: 'forget'; series: string; keep: Readonly<Record<string, number>> }
  | { is: 'list' }
  | { is: 'restore'; snapshotID: string; sources: readonly string[] };

export type TaskOf<Kind> = Extract<JobTask, { is: Kind }>;

export type JobReport =
  | { is: 'progress'; done_bytes: number; total_bytes: number }
  | { is: 'lock'; isLockedOut: boolean }
  | { is: 'snapshot'; snapshot: BackupSnapshot }
  /** It takes a dump from now on. */
  | { is: 'ready' }
  | { is: 'done' }
  | { is: 'failed'; code: ErrorCode; message: string };

/** Folders in the container. */
export const places = {
  /** In memory. */
  secrets: '/shoal-secrets',
  /** For restic's cache and temporary files, which are encrypted. */
  scratch: '/shoal-scratch',
  repository: '/shoal-repository',
  /** Of the copy that is read or filled. */
  state: '/shoal-state',
  /** Has a folder for each volume, as a snapshot does. */
  volumes: '/volumes',
  /** The root of a snapshot that is restored. */
  restored: '/shoal-restored',
} as const;

export const folderInSnapshot = (volume: string) => `${places.volumes}/${volume}`;
