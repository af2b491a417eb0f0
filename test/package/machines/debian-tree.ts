import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { debianKeyring, findMirror } from '../../../src/lab/engines/install.js';
import { run, tryRun } from '../../../src/lab/run.js';

const suite = process.env.TEST_DEBIAN_SUITE || 'bookworm';
/** Installed: what every Debian server has, without its kernel. */
const included = ['systemd-sysv', 'dbus', 'iproute2', 'procps', 'ca-certificates', 'curl', 'openssl'];
/** Not installed. The tree has the files of their packages, so that apt can install them without a network. */
const downloaded = [
  'docker.io',
  'nftables',
  'iptables',
  'conntrack',
  'libatomic1',
  'libstdc++6',
  ...(suite === 'bookworm' ? [] : ['docker-cli']),
];
/** Downloaded too, but `withEngine` leaves them out: Shoal must install and upgrade without them. */
const optional = ['wireguard-tools', 'wireguard-go'];
/** Downloaded too, for `withSsh`. */
const remoteAccess = ['openssh-server', 'sudo'];
/** Recommended by those packages, but not downloaded. Nothing needs them. */
const unavailable = ['apparmor', 'cgroupfs-mount', 'criu', 'git', 'needrestart', 'xz-utils', 'dns-root-data'];

/** Lets `apt-get install` work without `--no-install-recommends`, as the guides have it. `root` is the machine's root directory. */
export function hideUnavailablePackages(root: string): void {
  const pins = unavailable.map((name) => `Package: ${name}\nPin: release *\nPin-Priority: -1\n`);
  writeFileSync(join(root, 'etc/apt/preferences.d/unavailable'), pins.join('\n'));
}

/** Trees are made once for all tests of the machine. A changed recipe needs another name. */
const tree = `/var/cache/shoal/debian/${suite}-5`;

/** A fresh Debian without Docker Engine and Node.js. Returns its folder, which must stay as it is. Throws with what is missing. */
export async function installDebian(): Promise<string> {
  if (existsSync(tree)) return tree;
  const work = `${tree}.${process.pid}`; // another process may install it, too
  mkdirSync(dirname(tree), { recursive: true });
  try {
    await install(work);
    rmSync(join(work, 'etc/machine-id'), { force: true }); // each machine has its own
    renameSync(work, tree);
  } catch (error) {
    if (!existsSync(tree)) throw error;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return tree;
}

async function install(directory: string): Promise<void> {
  const download = [
    'apt-get',
    'install',
    '-qq',
    '--download-only',
    '--no-install-recommends',
    ...downloaded,
    ...optional,
    ...remoteAccess,
  ];
  const args = [
    '--mode=root',
    '--variant=minbase',
    `--include=${included.join(',')}`,
    '--dpkgopt=force-unsafe-io', // also of the machines: without it, each file is written to the disk before the next
    '--skip=cleanup/apt', // apt needs its lists and files without a network
    `--customize-hook=chroot "$1" ${download.join(' ')}`,
    suite,
    directory,
    `deb [signed-by=${debianKeyring}] ${await findMirror()} ${suite} main`,
  ];
  const { code, stderr } = await tryRun('mmdebstrap', args);
  if (code !== 0)
    throw new Error(`no Debian tree in ${tree}: mmdebstrap: ${stderr.trim().split('\n').slice(-10).join('\n')}`);
}

/**
 * The tree with Docker Engine and the tools installed, which takes each machine longer than all else: as a layer in `folder` above it. Returns what
 * machines take as their tree.
 */
export function withEngine(tree: string, folder: string): Promise<string> {
  return withPackages(tree, folder, downloaded);
}

/**
 * The tree with OpenSSH and sudo installed, and without package lists, as a provider hands a server over. Its mirror is a directory.
 * All of its machines have the same host key.
 */
export function withSsh(tree: string, folder: string): Promise<string> {
  const mirror = `mkdir root/srv/mirror && cd root
for file in var/cache/apt/archives/*.deb; do
  name=$(basename "$file" | tr -d %)
  mv "$file" "srv/mirror/$name" && file=srv/mirror/$name
  dpkg-deb --field "$file"
  printf 'Filename: ./%s\\nSize: %s\\nSHA256: %.64s\\n\\n' "$name" "$(stat -c %s "$file")" "$(sha256sum "$file")"
done >srv/mirror/Packages
echo 'deb [trusted=yes] copy:/srv/mirror ./' >etc/apt/sources.list
rm -f var/lib/apt/lists/*_* var/cache/apt/*.bin`;
  return withPackages(tree, folder, remoteAccess, mirror);
}

async function withPackages(
  tree: string,
  folder: string,
  packages: readonly string[],
  afterwards = '',
): Promise<string> {
  const script = `set -e
mkdir -p "$2" && cd "$2" && mkdir layer work root
mount -t overlay -o "lowerdir=$1,upperdir=layer,workdir=work" overlay root
mount --bind /dev root/dev
mount -t proc proc root/proc
printf '#!/bin/sh\\nexit 101\\n' >root/usr/sbin/policy-rc.d # no service is started here
chmod +x root/usr/sbin/policy-rc.d
chroot root apt-get install -qq --no-download --no-install-recommends ${packages.join(' ')}
rm -f root/usr/sbin/policy-rc.d root/etc/machine-id
${afterwards}`;
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEBIAN_FRONTEND: 'noninteractive', TMPDIR: '/tmp' };
  await run('unshare', ['--mount', '--net', '--pid', '--fork', 'sh', '-c', script, '-', tree, folder], { env });
  return `${join(folder, 'layer')}:${tree}`;
}
