// Secrets and configs as files of a container. In: the data that managers assign (assigned-data.ts) and the task. Out: files on a tmpfs and the
// mounts that bring them into the container.

import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../../model/errors.js';
import { isID } from '../../model/ids.js';
import type { Task } from '../../model/types.js';
import type { TemplateNode } from '../../template/index.js';
import type { HostConfig } from '../engine/container.js';
import type { EngineInfo } from '../engine/engine.js';
import { AssignedData, type TaskFile } from './assigned-data.js';

// File system types of tmpfs and ramfs, as statfs returns them (linux/magic.h).
const inMemory = new Set([0x01021994, 0x858458f6]);

/** How an engine's containers may access files of its host. */
export type FileAccess = Pick<EngineInfo, 'containerRoot' | 'labelsFiles'>;
export const defaultFileAccess: FileAccess = { containerRoot: { uid: 0, gid: 0 }, labelsFiles: false };

/** The mounts of a task's files, as fields of HostConfig. */
export type FileMounts = Required<Pick<HostConfig, 'Mounts' | 'Binds'>>;

/**
 * The secrets and configs of the node's tasks as files. Each task gets a directory on a tmpfs, and its files are mounted
 * read-only into its container. Nothing is written to a disk, and a task's files are removed when it ends.
 */
export class TaskFiles {
  readonly assigned = new AssignedData();

  /** `directory`: see AgentOptions.tmpfsDirectory. */
  constructor(
    private readonly directory: string | undefined,
    private readonly log: Logger,
  ) {}

  /**
   * Writes the task's files and returns their mounts. Templates are expanded for `node`. Throws ShoalError, naming the secret or config
   * that the task cannot use. `creatorID`: the task that created the container, whose directory becomes a link to this task's.
   */
  write(task: Task, node: TemplateNode, access: FileAccess = defaultFileAccess, creatorID = task.ID): FileMounts {
    const files = this.assigned.filesOf(task, node);
    const mounts: FileMounts = { Mounts: [], Binds: [] };
    if (files.length === 0) return mounts;
    const folder = this.folderFor(task, access);
    if (creatorID !== task.ID && isID(creatorID)) {
      const mounted = join(dirname(folder), creatorID);
      rmSync(mounted, { recursive: true, force: true });
      symlinkSync(task.ID, mounted);
    }
    for (const [at, file] of files.entries()) {
      const source = join(folder, String(at)); // never a user's name as a path on the host
      rmSync(source, { force: true });
      writeFileSync(source, file.data, { mode: 0o400 });
      changeOwner(file, source, access);
      chmodSync(source, file.mode);
      if (access.labelsFiles) mounts.Binds.push(labelledBind(source, file.path));
      else mounts.Mounts.push({ Type: 'bind', Source: source, Target: file.path, ReadOnly: true });
    }
    return mounts;
  }

  /** Removes the task's files. Never throws: what could not be removed is retried by `keepOnly`. */
  removeFiles(taskID: string): void {
    if (this.directory === undefined || !isID(taskID)) return;
    try {
      const folder = join(this.directory, taskID);
      const isReused = existsSync(folder) && lstatSync(folder).isSymbolicLink();
      if (!isReused) rmSync(folder, { recursive: true, force: true });
    } catch (error) {
      this.log.error('could not remove the secrets and configs of a task', { task: taskID, error });
    }
  }

  /** Removes the files of all other tasks. Never throws. */
  keepOnly(taskIDs: ReadonlySet<string>): void {
    if (this.directory === undefined) return;
    let names: string[] = [];
    try {
      mkdirSync(this.directory, { recursive: true, mode: 0o700 });
      names = readdirSync(this.directory);
    } catch (error) {
      this.log.error('the directory of secrets and configs cannot be used', { directory: this.directory, error });
    }
    for (const name of names) if (!taskIDs.has(name)) this.removeFiles(name);
  }

  /** Removes the directory if it is empty: tasks that keep running need their files. Never throws. */
  close(): void {
    if (this.directory === undefined) return;
    try {
      rmdirSync(this.directory);
      rmdirSync(dirname(this.directory));
    } catch {
      // not empty, or never created
    }
  }

  private folderFor(task: Task, { containerRoot }: FileAccess): string {
    if (this.directory === undefined || !isID(task.ID)) {
      throw new ShoalError('not-supported', 'this node has no tmpfs for secrets and configs');
    }
    const folder = join(this.directory, task.ID);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (containerRoot.uid !== 0) {
      // Some versions of runc create mounts as the container's root, which must be able to reach the files.
      for (const parent of [dirname(this.directory), this.directory]) allowTraversal(parent);
      chownSync(folder, containerRoot.uid, containerRoot.gid);
    }
    if ((task.Spec?.ContainerSpec?.Secrets.length ?? 0) > 0 && !inMemory.has(statfsSync(folder).type)) {
      throw new ShoalError(
        'failed-precondition',
        `secrets must be kept in memory, but ${this.directory} is not a tmpfs`,
      );
    }
    return folder;
  }
}

/** Makes a directory traversable for all users, but not readable. */
function allowTraversal(directory: string): void {
  const mode = statSync(directory).mode & 0o7777;
  if ((mode & 0o011) !== 0o011) chmodSync(directory, mode | 0o011);
}

/** Throws ShoalError, naming the file, if this process may not change its owner. */
function changeOwner({ path, uid, gid }: TaskFile, source: string, { containerRoot: root }: FileAccess): void {
  const owner = { uid: root.uid + uid, gid: root.gid + gid }; // as Docker does (daemon/container_operations_unix.go setupSecretDir)
  const is = statSync(source);
  if (is.uid === owner.uid && is.gid === owner.gid) return;
  try {
    chownSync(source, owner.uid, owner.gid);
  } catch (error) {
    throw new ShoalError(
      'failed-precondition',
      `${path}: cannot change its owner to ${uid}:${gid}; the daemon of this node may not be running as root: ${messageOf(error)}`,
      { cause: error },
    );
  }
}

/** With `Z` the engine relabels the file for the container at its start. Only binds in this form support that. */
function labelledBind(source: string, target: string): string {
  if (target.includes(':')) {
    throw new ShoalError('not-supported', `${target}: a path with a colon is not supported on a node with SELinux`);
  }
  return `${source}:${target}:ro,Z`;
}
