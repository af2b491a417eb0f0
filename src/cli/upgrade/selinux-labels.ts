import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../lab/run.js';
import { messageOf } from '../../model/errors.js';
import { packageRoot } from '../../model/package-root.js';

const units = ['shoal.service', 'shoal.socket', 'docker.service.d'].map((name) => `lib/systemd/system/${name}`);

/**
 * Gives a package's files the labels of the machine's SELinux policy, and returns the problem if that fails. tar sets none, and `shoal upgrade --all`
 * links files into place from below lib/, whose label they keep.
 */
export async function restoreSELinuxLabels(
  root = packageRoot(),
  selinuxfs = '/sys/fs/selinux',
): Promise<string | undefined> {
  if (!existsSync(join(selinuxfs, 'enforce')) || !root.endsWith('/lib/shoal')) return undefined;
  const paths = ['bin/shoal', 'lib/shoal', ...units].map((path) => join(root, '../..', path)).filter(existsSync);
  try {
    await run('restorecon', ['-R', ...paths], { env: { PATH: `${process.env.PATH}:/usr/sbin:/sbin` } });
    return undefined;
  } catch (error) {
    return `the SELinux labels could not be set, so systemd may be unable to start the daemon: ${messageOf(error)}`;
  }
}
