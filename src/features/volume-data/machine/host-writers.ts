import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { constants as system } from 'node:os';
import { fcntl } from '../../../model/libc.js';
import {
  closing,
  lastErrno,
  namesInFolder,
  openFolderAt,
  openPinned,
  openRootFolder,
  pinAt,
  statusAt,
  statusOfOpen,
} from '../copier/system-calls.js';

// Programs on the host are not stopped for a move or a restore, so Shoal looks for them before it deletes files.

export interface HostWrites {
  /** Differs once a file was added, removed or written. */
  version?: string;
  /** A file that a process has open for writing, relative to the directory. */
  openFile?: string | undefined;
}

/** The types of statfs(2) that no other machine mounts. */
const localFileSystems = {
  ext: 0xef53,
  xfs: 0x58465342,
  btrfs: 0x9123683e,
  zfs: 0x2fc12fc1,
  f2fs: 0xf2f52010,
  bcachefs: 0xca451a4e,
  tmpfs: 0x01021994,
  overlay: 0x794c7630,
};

export const isOnLocalDisk = (path: string): boolean =>
  Object.values(localFileSystems).includes(fs.statfsSync(path).type);

const [F_SETSIG, F_SETLEASE, F_RDLCK] = [10, 1024, 0];

/** The kernel refuses a read lease on a file that is open or mapped for writing, in any namespace. Network file systems also refuse it for other reasons. */
export function isOpenForWriting(folder: number, name: string): boolean {
  const refusesLease = (file: number) => {
    fcntl(file, F_SETSIG, system.signals.SIGURG); // if a writer breaks the lease, the default signal would end this program
    return fcntl(file, F_SETLEASE, F_RDLCK) < 0 && lastErrno() === system.errno.EAGAIN;
  };
  const pinned = pinAt(folder, name);
  if (pinned === undefined) return false;
  return closing(
    pinned,
    () => statusOfOpen(pinned).type === fs.constants.S_IFREG && closing(openPinned(pinned), refusesLease),
  );
}

export function findHostWrites(directory: string): HostWrites {
  const [hash, isLocal] = [createHash('sha256'), isOnLocalDisk(directory)];
  let openFile: string | undefined;
  const visit = (folder: number, prefix: string) => {
    for (const name of [...namesInFolder(folder)].sort()) {
      const [path, status] = [prefix + name, statusAt(folder, name)];
      hash.update(JSON.stringify([path, status?.size, status?.modified]));
      if (status?.type === fs.constants.S_IFDIR)
        closing(openFolderAt(folder, name), (inner) => visit(inner, `${path}/`));
      else if (isLocal && !openFile && isOpenForWriting(folder, name))
        openFile = Buffer.from(path, 'latin1').toString();
    }
  };
  closing(openRootFolder(directory), (root) => visit(root, ''));
  return { version: hash.digest('hex'), openFile };
}
