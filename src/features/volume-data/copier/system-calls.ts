// The system calls that Node.js lacks. All take a descriptor and at most one name, so no path is resolved that a container could bend.
// Names, link targets and attributes are strings with one character for each byte (latin1): they need not be UTF-8.
import { closeSync, constants, openSync } from 'node:fs';
import { constants as system } from 'node:os';
import { checkedCall, fcntl, koffi, libc } from '../../../model/libc.js';
import { exclusionAt } from './excluded-paths.js';

const c = {
  openat: libc.func('int openat(int, void *, int, int)'),
  statx: libc.func('int statx(int, void *, int, unsigned int, void *)'),
  mkdirat: libc.func('int mkdirat(int, void *, int)'),
  unlinkat: libc.func('int unlinkat(int, void *, int)'),
  linkat: libc.func('int linkat(int, void *, int, void *, int)'),
  symlinkat: libc.func('int symlinkat(void *, int, void *)'),
  readlinkat: libc.func('long readlinkat(int, void *, void *, size_t)'),
  fchownat: libc.func('int fchownat(int, void *, unsigned int, unsigned int, int)'),
  futimens: libc.func('int futimens(int, void *)'),
  utimensat: libc.func('int utimensat(int, void *, void *, int)'),
  lseek: libc.func('int64_t lseek(int, int64_t, int)'),
  fallocate: libc.func('int fallocate(int, int, int64_t, int64_t)'),
  syncRange: libc.func('int sync_file_range(int, int64_t, int64_t, unsigned int)'),
  syncfs: libc.func('int syncfs(int)'),
  flock: libc.func('int flock(int, int)'),
  poll: libc.func('int poll(void *, unsigned long, int)'),
  setsockopt: libc.func('int setsockopt(int, int, int, void *, unsigned int)'),
  syscall: libc.func('long syscall(long, long, void *, long, long)'),
};
/** Older C libraries have no functions for these. */
const numbers = process.arch === 'x64' ? { getdents: 217, mknodat: 259 } : { getdents: 61, mknodat: 33 };

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_NOATIME, S_IFMT } = constants;
const O_PATH = 0o10000000;
const AT_SYMLINK_NOFOLLOW = 0x100;
const AT_REMOVEDIR = 0x200;
const AT_EMPTY_PATH = 0x1000;
const { EAGAIN, EEXIST, EINTR, ENOENT, ENXIO, EOPNOTSUPP, EPERM } = system.errno;

export const libcFunction = (declaration: string) => libc.func(declaration);
/** Of a library that is part of Node.js. */
export const nodeFunction = (declaration: string) => koffi.load(null).func(declaration);
export const lastErrno = () => koffi.errno();
export const errnoCodeOf = (error: unknown) => (error as NodeJS.ErrnoException | undefined)?.code;

const succeeds = (call: string, result: number, unless: number) =>
  result >= 0 || (koffi.errno() !== unless && checkedCall(call, result) >= 0);

const [firstText, secondText] = [Buffer.alloc(4097), Buffer.alloc(4097)];
const answer = Buffer.alloc(32 * 1024);

/** Valid until the next call. */
export function cString(text: string, into = firstText): Buffer {
  if (text.length >= into.length) throw new Error('a name is too long');
  into[into.write(text, 'latin1')] = 0;
  return into;
}

export interface FileTime {
  seconds: number;
  nanoseconds: number;
}

export interface FileStatus {
  /** The bits of S_IFMT. */
  type: number;
  mode: number;
  uid: number;
  gid: number;
  links: number;
  size: number;
  allocated: number;
  /** Of the file system. */
  device: number;
  inodeLow: number;
  inodeHigh: number;
  /** What a device file stands for, as mknod takes it. */
  represents: number;
  accessed: FileTime;
  modified: FileTime;
  changed: FileTime;
}

const u32 = (at: number) => answer.readUInt32LE(at);
const i64 = (at: number) => answer.readInt32LE(at + 4) * 2 ** 32 + u32(at);
const timeAt = (at: number) => ({ seconds: i64(at), nanoseconds: u32(at + 8) });
const deviceAt = (at: number) => (u32(at + 4) & 0xff) + u32(at) * 256 + (u32(at + 4) >>> 8) * 2 ** 20;

/** Of a name in a folder, without following it; undefined if there is none. */
export function statusAt(folder: number, name: string): FileStatus | undefined {
  const result = c.statx(folder, cString(name), AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH, 0x7ff, answer);
  if (!succeeds('statx', result, ENOENT)) return undefined;
  const mode = answer.readUInt16LE(28);
  return {
    type: mode & S_IFMT,
    mode: mode & 0o7777,
    uid: u32(20),
    gid: u32(24),
    links: u32(16),
    size: i64(40),
    allocated: i64(48) * 512,
    device: deviceAt(136),
    inodeLow: u32(32),
    inodeHigh: u32(36),
    represents: deviceAt(128),
    accessed: timeAt(64),
    modified: timeAt(112),
    changed: timeAt(96),
  };
}

export function statusOfOpen(fd: number): FileStatus {
  const status = statusAt(fd, '');
  if (!status) throw new Error('an open file has no status');
  return status;
}

export const openAt = (folder: number, name: string, flags: number) =>
  checkedCall('open', c.openat(folder, cString(name), flags | O_NOFOLLOW, 0o600));
export const openFolderAt = (folder: number, name: string) => openAt(folder, name, O_RDONLY | O_DIRECTORY);
export const openRootFolder = (path: string) => openSync(path, O_RDONLY | O_DIRECTORY);

/** Holds whatever has that name, without opening it: a FIFO does not block, and no driver is called. Undefined if nothing has. */
export function pinAt(folder: number, name: string): number | undefined {
  const fd = c.openat(folder, cString(name), O_PATH | O_NOFOLLOW, 0);
  return succeeds('open', fd, ENOENT) ? fd : undefined;
}

/** Leads to what is pinned, and no further if that is a symbolic link. */
export const pathOfPinned = (pinned: number) => `/proc/self/fd/${pinned}`;
let descriptors: number | undefined;

/** Opens a pinned file or folder for reading. Where it may, it leaves the time of access alone. */
export function openPinned(pinned: number): number {
  descriptors ??= openRootFolder('/proc/self/fd');
  const name = cString(String(pinned));
  const fd = c.openat(descriptors, name, O_RDONLY | O_NONBLOCK | O_NOATIME, 0);
  if (succeeds('open', fd, EPERM)) return fd;
  return checkedCall('open', c.openat(descriptors, name, O_RDONLY | O_NONBLOCK, 0));
}

export function closing<T>(fd: number, use: (fd: number) => T): T {
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

/** The names in a folder, a few hundred of which are in memory at a time. */
export function* namesInFolder(folder: number): Generator<string> {
  checkedCall('lseek', c.lseek(folder, 0, 0));
  for (;;) {
    const length = c.syscall(numbers.getdents, folder, answer, answer.length, 0);
    if (!succeeds('getdents', length, ENOENT) || length === 0) return;
    const names: string[] = [];
    for (let at = 0; at < length; at += answer.readUInt16LE(at + 16)) {
      const name = answer.toString('latin1', at + 19, answer.indexOf(0, at + 19));
      if (name !== '.' && name !== '..' && exclusionAt(folder, name) !== 'excluded') names.push(name);
    }
    yield* names;
  }
}

export function targetOfPinned(pinned: number): string {
  return answer.toString('latin1', 0, checkedCall('readlink', c.readlinkat(pinned, cString(''), answer, 4096)));
}

// These four say whether they did it: false if the name is taken.
export const makeFolderAt = (folder: number, name: string) =>
  succeeds('mkdir', c.mkdirat(folder, cString(name), 0o700), EEXIST);
export const makeSymlinkAt = (folder: number, name: string, target: string) =>
  succeeds('symlink', c.symlinkat(cString(target, secondText), folder, cString(name)), EEXIST);
export const makeSpecialAt = (folder: number, name: string, type: number, represents: number) =>
  succeeds('mknod', c.syscall(numbers.mknodat, folder, cString(name), type | 0o600, represents), EEXIST);
export const makeHardLinkAt = (folder: number, name: string, fromFolder: number, fromName: string) =>
  succeeds('link', c.linkat(fromFolder, cString(fromName, secondText), folder, cString(name), 0), EEXIST);

export function unlinkAt(folder: number, name: string, isFolder: boolean): void {
  checkedCall('unlink', c.unlinkat(folder, cString(name), isFolder ? AT_REMOVEDIR : 0));
}

export function setOwnerOfOpen(fd: number, uid: number, gid: number): void {
  checkedCall('chown', c.fchownat(fd, cString(''), uid, gid, AT_EMPTY_PATH));
}

const times = new BigInt64Array(4);

export function setTimesOfOpen(fd: number, isPinned: boolean, accessed: FileTime, modified: FileTime): void {
  times[0] = BigInt(accessed.seconds);
  times[1] = BigInt(accessed.nanoseconds);
  times[2] = BigInt(modified.seconds);
  times[3] = BigInt(modified.nanoseconds);
  checkedCall('utimens', isPinned ? c.utimensat(fd, cString(pathOfPinned(fd)), times, 0) : c.futimens(fd, times));
}

/** The parts between `from` and `to` that are no holes, widened to multiples of `unit`. */
export function* dataRanges(fd: number, from: number, to: number, unit: number): Generator<[number, number]> {
  for (let at = from; at < to;) {
    const data = Number(c.lseek(fd, at, 3));
    if (!succeeds('lseek', data, ENXIO) || data >= to) return;
    const hole = Number(c.lseek(fd, data, 4));
    if (!succeeds('lseek', hole, ENXIO)) return;
    at = Math.min(to, Math.ceil(Math.max(hole, data + 1) / unit) * unit);
    yield [data - (data % unit), at];
  }
}

/** False if the file system cannot. */
export const punchHole = (fd: number, at: number, length: number) =>
  succeeds('fallocate', c.fallocate(fd, 3, at, length), EOPNOTSUPP);

export const startWriteBack = (fd: number) => checkedCall('sync_file_range', c.syncRange(fd, 0, 0, 2));
/** Waits for the file's pages, but neither for the journal nor for the disk's cache. */
export const finishWriteBack = (fd: number) => checkedCall('sync_file_range', c.syncRange(fd, 0, 0, 7));

export async function syncFileSystem(fd: number): Promise<void> {
  await new Promise<number>((resolve, reject) =>
    c.syncfs.async(fd, (error: unknown, result: number) => {
      try {
        if (error) throw error;
        resolve(checkedCall('syncfs', result));
      } catch (failure) {
        reject(failure);
      }
    }),
  );
}

/** False if another program has the lock. It lasts until the descriptor is closed. */
export const tryLock = (fd: number) => succeeds('flock', c.flock(fd, 2 | 4), EAGAIN);

const polled = new Int32Array(2);

/** Whether a call would return at once, be it with an error or the end. */
export function becomesReady(fd: number, to: 'read' | 'write', within_ms: number): boolean {
  polled[0] = fd;
  polled[1] = to === 'read' ? 1 : 4;
  const count = c.poll(polled, 1, Math.ceil(within_ms));
  return succeeds('poll', count, EINTR) && count > 0;
}

/** Fewer switches between processes, where the kernel allows it. It is a pipe in a container, and a socket in a child of Node.js. */
export function widenPipe(fd: number): void {
  const [F_SETPIPE_SZ, SOL_SOCKET, SO_SNDBUF, bytes] = [1031, 1, 7, 1024 ** 2];
  if (fcntl(fd, F_SETPIPE_SZ, bytes) < 0) c.setsockopt(fd, SOL_SOCKET, SO_SNDBUF, Int32Array.of(bytes), 4);
}
