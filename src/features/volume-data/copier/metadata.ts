// Owners, modes, times and extended attributes: how they are read, sent and set.
import { chmodSync, constants, fchmodSync } from 'node:fs';
import { constants as system } from 'node:os';
import { messageOf } from '../../../model/errors.js';
import { checkedCall } from '../../../model/libc.js';
import { markPrefix } from '../../../model/volume/upload-format.js';
import type { RecordFields, RecordWriter } from './records.js';
import {
  cString,
  errnoCodeOf,
  type FileStatus,
  lastErrno,
  libcFunction,
  pathOfPinned,
  setOwnerOfOpen,
  setTimesOfOpen,
} from './system-calls.js';

const callsWith = (prefix: string, file: string) => ({
  list: libcFunction(`long ${prefix}listxattr(${file}, void *, size_t)`),
  get: libcFunction(`long ${prefix}getxattr(${file}, void *, void *, size_t)`),
  set: libcFunction(`int ${prefix}setxattr(${file}, void *, void *, size_t, int)`),
  remove: libcFunction(`int ${prefix}removexattr(${file}, void *)`),
});
const [ofOpen, ofPinned] = [callsWith('f', 'int'), callsWith('', 'const char *')];
/** The kernel's limit for a value, and for the list of names. */
const answer = Buffer.alloc(64 * 1024);

/** Files and folders are open; all else is only pinned. */
const isPinned = (type: number) => type !== constants.S_IFREG && type !== constants.S_IFDIR;
const accessTo = (fd: number, type: number) =>
  isPinned(type) ? { calls: ofPinned, file: pathOfPinned(fd) } : { calls: ofOpen, file: fd };

/** Each machine gives its own. */
const isLocal = (attribute: string) => attribute === 'security.selinux';

function attributeNames({ calls, file }: ReturnType<typeof accessTo>): string[] {
  // With a buffer, the kernel allocates as much, and most files have no attributes.
  const needed = calls.list(file, null, 0);
  if (needed === 0 || (needed < 0 && lastErrno() === system.errno.EOPNOTSUPP)) return [];
  const length = checkedCall('listxattr', calls.list(file, answer, answer.length));
  const names = answer.toString('latin1', 0, length).split('\0');
  return names.filter((name) => name !== '' && !isLocal(name));
}

/** Adds them to the record that is being written. */
export function writeMetadata(out: RecordWriter, fd: number, status: FileStatus): void {
  const { uid, gid, mode, accessed, modified } = status;
  out.number(uid).number(gid).number(mode);
  out.number(accessed.seconds).number(accessed.nanoseconds).number(modified.seconds).number(modified.nanoseconds);
  const access = accessTo(fd, status.type);
  for (const name of attributeNames(access)) {
    const length = access.calls.get(access.file, cString(name), answer, answer.length);
    if (length < 0 && lastErrno() === system.errno.ENODATA) continue; // removed just now
    out.text(name).text(answer.toString('latin1', 0, checkedCall('getxattr', length)));
  }
}

/** Sets what the rest of the record says. The order matters: a new owner takes away capabilities and setuid, and an ACL changes the mode. */
export function applyMetadata(fields: RecordFields, fd: number, type: number): void {
  const [uid, gid, mode] = [fields.count(), fields.count(), fields.count()];
  const accessed = { seconds: fields.number(), nanoseconds: fields.count() };
  const modified = { seconds: fields.number(), nanoseconds: fields.count() };
  setOwnerOfOpen(fd, uid, gid);

  const access = accessTo(fd, type);
  const { calls, file } = access;
  // Also the ACLs that a new file has inherited.
  for (const name of attributeNames(access)) checkedCall('removexattr', calls.remove(file, cString(name)));
  while (fields.hasMore()) {
    const [name, value] = [fields.text(), Buffer.from(fields.text(), 'latin1')];
    try {
      if (!isLocal(name)) checkedCall('setxattr', calls.set(file, cString(name), value, value.length, 0));
    } catch (error) {
      // The data matters more than the record of which files were uploaded.
      if (name.startsWith(markPrefix) && /^E(OP)?NOTSUPP?$/.test(errnoCodeOf(error) ?? '')) continue;
      // Without the code: ENOSPC here may mean that this file system has smaller attributes.
      const hint = errnoCodeOf(error) === 'ENOSPC' ? '; the disk is full, or allows no attribute of that size' : '';
      throw new Error(`cannot set the extended attribute ${JSON.stringify(name)}: ${messageOf(error)}${hint}`);
    }
  }

  if (!isPinned(type)) fchmodSync(fd, mode);
  else if (type !== constants.S_IFLNK) chmodSync(pathOfPinned(fd), mode);
  setTimesOfOpen(fd, isPinned(type), accessed, modified);
}
