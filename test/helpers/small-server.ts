import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from './eventually.js';
import { shoal } from './lab.js';

export const statusShows = (host: Host, text: RegExp) =>
  eventually(async () => {
    const { stdout, stderr } = await shoal(host, 'status');
    return text.test(stdout) ? undefined : stdout + stderr;
  });

/** Where a host of a lab with `disks` has mounted its own. */
export const diskOf = (host: Host) => join(dirname(host.daemonLog), 'disk');

/** A script that leaves no block free, not even for root. */
export const fillScript = (disk: string) =>
  `sync -f ${disk}; fallocate -l 20G ${disk}/more; for i in 1 2 3; do dd if=/dev/zero of=${disk}/last bs=4k oflag=append conv=fsync,notrunc; sync -f ${disk}; done`;
