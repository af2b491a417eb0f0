// remount-socket SOCKET PID TARGET ro|rw: mounts a socket of this machine in a running container, in place of the socket that is mounted there.
// mount(8) cannot take its source from another mount namespace. This is a separate process because it never leaves the container's namespace.
import { openSync, statSync, writeSync } from 'node:fs';
import { messageOf } from '../../model/errors.js';
import { checkedCall, libc } from '../../model/libc.js';

const unshare = libc.func('int unshare(int)');
const setns = libc.func('int setns(int, int)');
const umount = libc.func('int umount2(str, int)');
const mount = libc.func('int mount(str, str, str, unsigned long, void *)');
const syscall = libc.func('long syscall(long, long, str, long, str, long)');
/** glibc has functions for these only from 2.36 on. The numbers are the same on x64 and arm64. */
const [SYS_open_tree, SYS_move_mount] = [428, 429];
const [AT_FDCWD, OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH, CLONE_FS, CLONE_NEWNS] = [-100, 1, 4, 0x200, 0x20000];
const [MNT_DETACH, UMOUNT_NOFOLLOW, MS_RDONLY, MS_REMOUNT, MS_BIND] = [2, 8, 1, 0x20, 0x1000];

const [socket, pid, target = '', mode] = process.argv.slice(2);
try {
  const namespace = openSync(`/proc/${pid}/ns/mnt`, 'r');
  const tree = checkedCall('open_tree', syscall(SYS_open_tree, AT_FDCWD, socket, OPEN_TREE_CLONE, null, 0));
  // setns refuses a thread that shares its root directory with other threads.
  checkedCall('unshare', unshare(CLONE_FS));
  checkedCall('setns', setns(namespace, CLONE_NEWNS));
  // Only this thread has moved, and its paths are now the container's: every call must be synchronous, and no module may be loaded.
  if (!statSync(target).isSocket()) throw new Error(`${target} is not a socket`);
  // The kernel mounts nothing on top of a deleted file.
  checkedCall('umount', umount(target, MNT_DETACH | UMOUNT_NOFOLLOW));
  checkedCall('move_mount', syscall(SYS_move_mount, tree, '', AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH));
  if (mode !== 'rw') checkedCall('mount', mount(null, target, null, MS_REMOUNT | MS_BIND | MS_RDONLY, null));
} catch (error) {
  writeSync(2, messageOf(error));
  process.exitCode = 1;
}
