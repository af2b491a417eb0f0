import type { VolumeDescription } from '../../../model/types.js';
import type { BackupMachine } from './backup-machine.js';

/**
 * What a node can do with the data of its volumes. A *copy* has the data of one or more volumes, of one moment, under names that no task mounts.
 * All calls throw ShoalError with a message for users, end within a bounded time once their signal is aborted, and may be repeated after a crash
 * at any point.
 */
export interface VolumeMachine {
  readonly backups: BackupMachine;

  /**
   * Says which of these names stand for an anonymous volume or a host directory in later calls. `install` moves the data of the former to a real volume
   * of its name. `setAside` copies a directory, and empties it only if `isInStackDirectory`. `repositories`: host paths that are no part of any project directory.
   */
  setAliases?(volumes: readonly VolumeDescription[], repositories?: readonly string[]): void;

  /** Creates empty volumes with these names, options and labels. Throws if one exists and has data. */
  create(volumes: readonly VolumeDescription[]): Promise<void>;

  /** Those that have no files, before this task starts. */
  findEmpty(volumes: readonly VolumeDescription[], taskID: string): Promise<VolumeDescription[]>;

  /** Replaces the contents of the volume `to`. Both are the engine's names. */
  copyVolume?(from: string, to: string): Promise<void>;

  /** The containers that mount one of the volumes, stopped ones too, but for the machine's own. */
  users(volumes: readonly string[]): Promise<VolumeUser[]>;

  /**
   * Begins to fill a copy, anew: on another node, or on this one, which needs no permit. Throws if a volume does not exist: it must never be created,
   * and sent empty. A copy that was ever committed is never emptied: this call or the first pass throws.
   */
  send(request: TransferRequest, signal: AbortSignal): Promise<Transfer>;

  /**
   * Pauses every running container that mounts one of the volumes. They go on after `limit_ms` at the latest, also if the daemon dies or hangs.
   * Freezes of the same volumes may overlap: the earliest limit ends all of them.
   */
  freeze(volumes: readonly string[], limit_ms: number): Promise<Freeze>;

  /** The transfers that other nodes may make to this one from now on. Others end. */
  accept(permits: readonly TransferPermit[]): void;

  /**
   * Makes the data of a copy that of the volumes, which are created if need be, on disk when it resolves. What they had becomes the copy `formerCopyID`,
   * unless they were empty. Throws, and then has changed nothing, if the copy is missing or incomplete, or a running container mounts a volume.
   * Only `not-found` and `failed-precondition` say so; after another error it may be half done, and is to be repeated. With the same `formerCopyID` it
   * gives the same answer again until the copy is removed; with another it is refused. It ends the transfers to the copy and from the volumes; a commit that was under way
   * takes effect first, or not at all.
   */
  install(copyID: string, volumes: readonly VolumeDescription[], formerCopyID: string): Promise<{ hadData: boolean }>;

  /**
   * Makes the volumes a copy, unless they are empty or absent, and removes their names and the stopped containers of tasks that mount them.
   * A local volume with options counts as empty. Throws while a running container mounts one. It gives the same answer again until the copy is removed.
   */
  setAside(copyID: string, volumes: readonly string[]): Promise<{ hadData: boolean }>;

  /** Succeeds if there is no such copy. `inPlace`: its volumes that have kept their names; one that a container mounts stays. */
  remove(copyID: string, inPlace?: readonly string[]): Promise<void>;

  /** Ends all transfers. */
  close(): Promise<void>;
}

export interface Freeze {
  /** By `clock.monotonic()`, if that was later than the call: a pause waits for a moment between health checks. It may be a little late. */
  pausedAt_ms?: number;
  /**
   * Lets the containers go on. Throws if the volumes may have been written to meanwhile, because the limit has passed, somebody has unpaused a
   * container, or one has started: what was read must not be committed then.
   */
  thaw(): Promise<void>;
}

export interface VolumeUser {
  name: string;
  isTask: boolean;
  isRunning: boolean;
}

export interface TransferRequest {
  workID: string;
  copyID: string;
  volumes: readonly string[];
  peer: { nodeID: string; address: string; name: string };
  /** As in BackupOrder. */
  excluded?: readonly string[];
  /** With positions in `volumes`. */
  onMeasured?(found: { largest: number; withMostFiles: number; length_bytes: number }): void;
  /** Bytes a second; 0: no limit. */
  rate: number;
}

export interface TransferPermit extends Pick<TransferRequest, 'workID' | 'copyID' | 'volumes'> {
  fromNodeID: string;
  /** `install` follows while a service waits, so the node prepares it. */
  isMove?: boolean;
  /** A copy on this node whose matching blocks need not be sent. It is only read, and may be missing. */
  baseCopyID?: string;
}

/** One call at a time. After one has thrown, only `close` may follow. */
export interface Transfer {
  /**
   * Sends what has changed since the pass before. Resolves once the volumes are no longer read. Throws as soon as it
   * is known that the copy has too little room. `isLast`: a service waits for it, so the rate is not limited. `rate`: instead of that of the request.
   */
  pass(options: { isLast: boolean; rate?: number; onProgress?(progress: PassProgress): void }): Promise<PassProgress>;
  /**
   * Makes the state of the last pass that of the copy, on disk. Until the first commit the copy is incomplete; from then on it is always whole:
   * later passes take effect at their commit, all or not at all, whichever side dies when.
   */
  commit(): Promise<void>;
  /** Never rejects. It does not wait for what is left to be cleaned up. */
  close(): Promise<void>;
}

export interface PassProgress {
  /** Of `total_bytes`: found unchanged, or sent. */
  done_bytes: number;
  /** The size of the volumes, without holes. */
  total_bytes: number;
  /** In this pass. */
  sent_bytes: number;
}
