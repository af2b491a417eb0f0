import { execFile } from 'node:child_process';
import { readFileSync, realpathSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../../model/errors.js';
import { findMount, type MountEntry, parseMounts } from '../../model/node/mount-table.js';
import { packageRoot } from '../../model/package-root.js';

// When a socket is made anew at its path, containers that mounted it keep the former inode, at which nobody listens. The kernel shows such a mount
// with `//deleted` after its root.

/** Returns a function that finds, in the mountinfo of a process, the mounts of sockets that were at this path before. Throws if there is none now. */
export function staleMountFinder(socket: string): (mountinfo: string) => MountEntry[] {
  const path = realpathSync(socket);
  const own = findMount(parseMounts(readFileSync('/proc/self/mountinfo', 'utf8')), path)!;
  const stale = `${join(own.root, relative(own.target, path))}//deleted`;
  return (mountinfo) => parseMounts(mountinfo).filter(({ device, root }) => device === own.device && root === stale);
}

export interface Remount {
  pid: number;
  target: string;
  /** Why the mount stays as it is; undefined if it was replaced. */
  problem: string | undefined;
}

const mountNamespaceOf = (pid: string) => readlink(`/proc/${pid}/ns/mnt`).catch(() => undefined);

/** Mounts the socket in place of its predecessors, in all running containers that this process may look into. Needs root and Linux 5.2. */
export async function remountSocket(socket: string): Promise<Remount[]> {
  const findStale = staleMountFinder(socket);
  const program = join(packageRoot(), 'dist', 'bundle', 'remount-socket.cjs');
  const namespaces = new Set<string>();
  const remounts: Remount[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const namespace = await mountNamespaceOf(pid);
    if (namespace === undefined || namespaces.has(namespace)) continue;
    const mountinfo = await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(() => '');
    if (mountinfo === '') continue; // it has ended, or sees no mounts from its chroot
    namespaces.add(namespace);
    for (const { target, isReadOnly } of findStale(mountinfo)) {
      const args = ['--', program, socket, pid, target, isReadOnly ? 'ro' : 'rw'];
      const problem = await promisify(execFile)(process.execPath, args, { env: {} }).then(
        () => undefined,
        (error: { stderr?: string }) => error.stderr?.trim() || messageOf(error),
      );
      // The process may have been a health check that has ended. The next one in its namespace then takes its place.
      if (problem !== undefined && (await mountNamespaceOf(pid)) !== namespace) namespaces.delete(namespace);
      else remounts.push({ pid: Number(pid), target, problem });
    }
  }
  return remounts;
}
