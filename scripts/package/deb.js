import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { filesBelow, writeContents } from './contents.js';
import { addFile, compress, normalise } from './tree.js';

export const compressions = ['xz', 'gzip', 'none'];

const source = 'deploy/package/debian';

/** Makes the Debian package of a tree whose `usr` is laid out already. Returns its path. */
export function makeDeb(root, output, { architecture, compression, version, time_s }) {
  // In Debian's order of versions a tilde is before the end: 1.0.0~rc.1 is older than 1.0.0.
  const debianVersion = version.replace('-', '~');
  const documentation = join(root, 'usr/share/doc/shoal');
  const changelog = changelogOf(debianVersion, time_s);
  addFile(join(source, 'copyright'), join(documentation, 'copyright'));
  writeFileSync(join(documentation, 'changelog'), changelog);
  compress(join(documentation, 'changelog'));
  addFile(join(source, 'shoal.default'), join(root, 'etc/default/shoal'));

  // Another `shoal` in /usr/local/bin must not be started instead.
  for (const name of ['shoal.service', 'shoal.socket']) {
    const unit = join(root, 'usr/lib/systemd/system', name);
    writeFileSync(unit, readFileSync(unit, 'utf8').replace(/^(Exec\w+=-?)shoal /gm, '$1/usr/bin/shoal '));
  }
  const completions = join(root, 'usr/share/zsh');
  if (existsSync(completions)) renameSync(join(completions, 'site-functions'), join(completions, 'vendor-completions'));

  const files = filesBelow(root);
  const control = join(root, 'DEBIAN');
  mkdirSync(control);
  const size_KiB = files.reduce((sum, file) => sum + Math.ceil(lstatSync(file).size / 1024), 0);
  writeFileSync(join(control, 'control'), controlFile({ architecture, changelog, debianVersion, size_KiB }));
  writeFileSync(join(control, 'conffiles'), '/etc/default/shoal\n');
  for (const script of ['postinst', 'prerm', 'postrm']) addFile(join(source, script), join(control, script), 0o755);

  // dpkg keeps the control files in a form of its own, and the settings are the owner's to change.
  const prefix = join(root, 'usr');
  const copyOf = (file) => join(prefix, 'lib/shoal/debian', basename(file));
  for (const file of filesBelow(root)) if (!file.startsWith(prefix)) addFile(file, copyOf(file), lstatSync(file).mode);
  writeContents({ top: root, prefix, copyOf }, 'deb', { architecture, version, time_s });
  // Not in that list, which they cover: dpkg makes them itself for a package that has none.
  const sums = filesBelow(prefix)
    .filter((file) => lstatSync(file).isFile())
    .map((file) => `${createHash('md5').update(readFileSync(file)).digest('hex')}  ${relative(root, file)}\n`);
  writeFileSync(join(control, 'md5sums'), sums.join(''));

  normalise(root, time_s);
  const file = join(output, `shoal_${debianVersion}_${architecture.name}.deb`);
  execFileSync(
    'dpkg-deb',
    ['--root-owner-group', `-Z${compression}`, ...(compression === 'xz' ? ['-z3'] : []), '--build', root, file],
    {
      env: { ...process.env, SOURCE_DATE_EPOCH: String(time_s) },
      stdio: ['ignore', 'ignore', 'inherit'],
    },
  );
  return file;
}

/** The changes of all releases; a version that is none yet comes first. */
function changelogOf(version, time_s) {
  const text = readFileSync(join(source, 'changelog'), 'utf8');
  if (text.startsWith(`shoal (${version}) `)) return text;
  const date = new Date(time_s * 1000).toUTCString().replace('GMT', '+0000');
  return `shoal (${version}) unstable; urgency=medium\n\n  * Build of a version that is not released.\n\n -- ${maintainerOf(text)}  ${date}\n\n${text}`;
}

const maintainerOf = (changelog) => /^ -- (.*>) /m.exec(changelog)[1];

function controlFile({ architecture, changelog, debianVersion, size_KiB }) {
  // docs/reference/networking.md#requirements. The engine is only recommended: it may also come from elsewhere, and be exchanged.
  // So is wireguard-tools: a new dependency would fail upgrades with `dpkg -i`, or without a mirror. It recommends wireguard-modules, for
  // which apt would install a real-time kernel on a machine without one of Debian's kernel metapackages.
  return `Package: shoal
Version: ${debianVersion}
Architecture: ${architecture.name}
Maintainer: ${maintainerOf(changelog)}
Installed-Size: ${size_KiB}
Depends: libc6 (>= 2.28), libgcc-s1 | libgcc1, libstdc++6 (>= 8), init-system-helpers (>= 1.54), iproute2, nftables, iptables, conntrack
Recommends: docker.io (>= 20.10) | docker-ce (>= 5:20.10) | moby-engine, wireguard-tools
Suggests: bash-completion, wireguard-go
Provides: wireguard-modules (= 1.0.0)
Section: admin
Priority: optional
Description: ${JSON.parse(readFileSync('package.json', 'utf8')).description}
 Shoal runs services on a cluster of machines with Docker Engine: managers
 agree by Raft on what is to run, place the tasks, and replace those that fail.
 It serves the Docker Engine API as Docker's Swarm mode does, so that "docker
 service", compose files and dashboards work unchanged.
 .
 This package contains the Node.js runtime that the program needs.
`;
}
