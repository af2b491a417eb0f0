import * as fs from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { statsAt } from '../../host-paths/file-contents.js';
import { differsFromUpload } from '../../host-paths/inspect-path.js';
import { forgetUpload } from '../../host-paths/install-marks.js';
import { exclusionOf, includedNamesOf } from '../copier/excluded-paths.js';
import { identityOf } from '../copier/mount-identity.js';
import {
  closing,
  errnoCodeOf,
  namesInFolder,
  openFolderAt,
  openRootFolder,
  pathOfPinned,
  pinAt,
  statusAt,
  unlinkAt,
} from '../copier/system-calls.js';
import { measureVolume } from '../copier/volume-size.js';
import { findHostWrites, type HostWrites, isOnLocalDisk, isOpenForWriting } from './host-writers.js';

export interface DirectoryState extends HostWrites {
  isEmpty: boolean;
  /** Why its contents cannot be replaced. */
  obstacle?: string | undefined;
}

export interface PathState {
  nonDirectory: string | null;
  isFile: boolean;
  identity: string | null;
}

/**
 * Follows the host's `path` without following symbolic links. `top`: where its top-level directory is mounted.
 * `nonDirectory`: its first part that exists and is no real directory. `identity`: of the directory at its end.
 */
function walkPath(path: string, top: string): Omit<PathState, 'isFile'> {
  const parts = path.split('/');
  function visit(pinned: number | undefined, end: number): Omit<PathState, 'isFile'> {
    if (pinned === undefined) return { nonDirectory: null, identity: null };
    return closing(pinned, () => {
      if (!fs.fstatSync(pinned).isDirectory()) return { nonDirectory: parts.slice(0, end).join('/'), identity: null };
      if (end >= parts.length) return { nonDirectory: null, identity: identityOf(pathOfPinned(pinned)) };
      return visit(pinAt(pinned, Buffer.from(parts[end]!).toString('latin1')), end + 1);
    });
  }
  return visit(pinAt(-1, top), 2); // an absolute path needs no directory
}

const mountedAt = (path: string, top: string) => [top, ...path.split('/').slice(2)].join('/');

/** Empty directories do not count: the engine creates them for nested mounts, and mkfs creates lost+found. */
const hasFiles = (path: string): boolean =>
  fs.readdirSync(path, { withFileTypes: true }).some((one) => !one.isDirectory() || hasFiles(`${path}/${one.name}`));

/** Takes the arguments of `walkPath`; for a volume, `path` is ''. What lies behind a symbolic link is not known. */
export function lacksFiles(path: string, top: string): boolean {
  const mounted = mountedAt(path, top);
  return walkPath(path, top).nonDirectory === null && !(fs.existsSync(mounted) && hasFiles(mounted));
}

/** `replacement`: the directory that has its next contents. */
export function inspectDirectory(path: string, replacement: string | undefined): DirectoryState {
  const obstacle = obstacleOf(path, replacement);
  const [file] = includedNamesOf(path) ?? [];
  return {
    isEmpty: file === undefined ? isEmpty(path) : isUnwritten(`${path}/${file}`),
    obstacle,
    ...(obstacle === undefined && findHostWrites(path)), // a mount inside it may hang
  };
}

const isUnwritten = (file: string) => !statsAt(file)?.size || differsFromUpload(file) === false;

/** Creates an empty file unless there is one: for a container that mounts a missing path, the engine would create a directory. */
export function provideFile(path: string): null {
  if (!statsAt(path)) fs.writeFileSync(path, '', { flag: 'wx' });
  return null;
}

/** Takes the arguments of `walkPath`. `source`: the directory that helpers mount for `path`. */
export function checkPath(path: string, source: string, top: string): PathState {
  const { nonDirectory } = walkPath(path, top);
  return {
    nonDirectory,
    isFile: nonDirectory === path && fs.lstatSync(mountedAt(path, top)).isFile(),
    identity: walkPath(source, top).identity,
  };
}

function isEmpty(directory: string): boolean {
  return fs.readdirSync(directory, { withFileTypes: true }).every((entry) => {
    const path = `${directory}/${entry.name}`;
    if (exclusionOf(path) === 'excluded') return true;
    return entry.isDirectory() && (entry.name === 'lost+found' || exclusionOf(path) === 'ancestor') && isEmpty(path);
  });
}

/** Leaves a directory as it is if its file system, or one that is mounted inside, may be shared with the data's new node. */
export function clearDirectory(path: string, copy: string): DirectoryState {
  if (isOnLocalDisk(path) && obstacleOf(path, undefined) === undefined) {
    if (includedNamesOf(path) === undefined) forgetUpload(path);
    closing(openRootFolder(path), (root) => closing(openRootFolder(copy), (saved) => removeSaved(root, saved)));
  }
  return inspectDirectory(path, undefined);
}

/** Programs on the host are not stopped for a move. What they have written since the copy was made stays, and so does what they have open. */
function removeSaved(live: number, saved: number): void {
  for (const name of namesInFolder(live)) {
    const [theirs, own] = [statusAt(saved, name), statusAt(live, name)];
    if (!own || !theirs || own.type !== theirs.type) continue;
    if (own.type !== fs.constants.S_IFDIR) {
      const isSaved = own.size === theirs.size && isDeepStrictEqual(own.modified, theirs.modified);
      if (isSaved && !isOpenForWriting(live, name)) unlinkAt(live, name, false);
      continue;
    }
    closing(openFolderAt(live, name), (inner) =>
      closing(openFolderAt(saved, name), (copy) => removeSaved(inner, copy)),
    );
    try {
      unlinkAt(live, name, true);
    } catch (error) {
      if (errnoCodeOf(error) !== 'ENOTEMPTY') throw error;
    }
  }
}

function obstacleOf(path: string, replacement: string | undefined): string | undefined {
  const mountPoints = fs
    .readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4]);
  const inner = mountPoints.find((point) => point?.startsWith(`${path}/`) && exclusionOf(point) !== 'excluded');
  if (inner !== undefined) return `another file system is mounted at ${inner.slice(path.length + 1)} inside it`;
  try {
    // Found out later, as on NFS with root_squash, this would leave the directory emptied.
    const probe = fs.mkdtempSync(`${path}/.shoal-`);
    try {
      const { uid, gid } = fs.statSync(replacement ?? path);
      fs.chownSync(probe, uid, gid);
    } finally {
      fs.rmdirSync(probe);
    }
  } catch {
    return 'root cannot create files in it and set their owners';
  }
  if (replacement === undefined) return undefined;
  // Anybody with the password can write a snapshot, and the neighbours of a single file are not Shoal's to replace.
  const names = includedNamesOf(path);
  const isForeign = (entry: fs.Dirent) => !entry.isFile() || !names?.includes(entry.name);
  if (names && fs.readdirSync(replacement, { withFileTypes: true }).some(isForeign))
    return 'it is a single file, and the copy has other contents';
  const sizeOf = (one: string) => closing(openRootFolder(one), (root) => measureVolume(root, () => {}).room_bytes);
  const { bavail, bsize } = fs.statfsSync(path);
  return sizeOf(replacement) > sizeOf(path) + bavail * bsize ? 'its file system has too little free space' : undefined;
}
