// restic opens files by path. If a task replaced a directory with a symbolic link meanwhile, restic would leave the volume, and reach its own
// credentials or the repository. The mount option `nosymfollow` prevents that, but Docker Engine does not offer it, and the daemon may not mount.
import { readFileSync } from 'node:fs';
import { messageOf, ShoalError } from '../../../../model/errors.js';
import { checkedCall, fcntl, libc } from '../../../../model/libc.js';

const syscall = libc.func('long syscall(long, long, str, long, void *, long)');
const capget = libc.func('int capget(void *, void *)');
const capset = libc.func('int capset(void *, void *)');
const execv = libc.func('int execv(str, str *)');
/** The same on x64 and arm64. Docker's AppArmor profile forbids mount(2). */
const SYS_mount_setattr = 442;
const [AT_FDCWD, AT_RECURSIVE, MOUNT_ATTR_NOSYMFOLLOW] = [-100, 0x8000, 0x200000n];
const [CAPABILITY_VERSION_3, CAP_SYS_ADMIN, F_SETFD] = [0x20080522, 21, 2];

/** Sets `nosymfollow` on the mounts, which are this program's last arguments. Then runs the program again, without them and without CAP_SYS_ADMIN. */
export function guardMounts(mountPoints: readonly string[]): void {
  for (const point of mountPoints) forbidLinks(point);
  dropMountCapability();
  // Only exec ends the other threads, which still have the capability. `no-new-privileges` keeps root from regaining it.
  const command = readFileSync('/proc/self/cmdline', 'utf8')
    .split('\0')
    .slice(0, -1 - mountPoints.length);
  for (const descriptor of [0, 1, 2]) checkedCall('fcntl', fcntl(descriptor, F_SETFD, 0)); // Node.js has set close-on-exec
  checkedCall('execv', execv(command[0], [...command, null]));
}

function forbidLinks(point: string): void {
  const change = BigUint64Array.of(MOUNT_ATTR_NOSYMFOLLOW, 0n, 0n, 0n);
  try {
    checkedCall('mount_setattr', syscall(SYS_mount_setattr, AT_FDCWD, point, AT_RECURSIVE, change, change.byteLength));
  } catch (error) {
    if (process.env.SHOAL_LINK_GUARD === 'optional') return;
    throw new ShoalError(
      'failed-precondition',
      `this node cannot keep restic from following symbolic links out of a volume (${messageOf(error)}). Direct backups and restores in place need Linux 5.14 or newer, and a Docker Engine that allows mount_setattr; other backups and restores do not`,
    );
  }
}

function dropMountCapability(): void {
  const [header, sets] = [Uint32Array.of(CAPABILITY_VERSION_3, 0), new Uint32Array(6)];
  checkedCall('capget', capget(header, sets));
  // The effective, permitted and inheritable sets of the first 32 capabilities.
  for (const at of [0, 1, 2]) sets[at]! &= ~(1 << CAP_SYS_ADMIN);
  checkedCall('capset', capset(header, sets));
}
