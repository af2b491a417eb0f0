import { createHash } from 'node:crypto';
import { byEntryPath, type PackageEntry } from './archives.js';
import { installedDebPath, withContentsList } from './contents.js';
import { type PackageSources, readPackageDescription } from './sources.js';
import { gzipReproducibly, type PackageIdentity, packageEntry } from './tree.js';

/** In Debian's order of versions a tilde is before the end: 1.0.0~rc.1 is older than 1.0.0. */
const debianVersion = (version: string) => version.replace('-', '~');

export const debFileName = ({ version, architecture }: PackageIdentity) =>
  `shoal_${debianVersion(version)}_${architecture}.deb`;

/** The files of the Debian package, with its control files in DEBIAN/. `program` is from `programEntries`. */
export function debEntries(
  program: readonly PackageEntry[],
  { deploy }: PackageSources,
  identity: PackageIdentity,
): PackageEntry[] {
  const source = (name: string) => deploy[`package/debian/${name}`]!;
  const check = program.find(({ path }) => path.endsWith('/dist/bundle/preinst.cjs'))!.content.toString();
  const script = (name: string) =>
    source(name)
      .replace('@RUNNING_SOCKET@\n', () => source('running-socket.sh'))
      .replace('@PROGRAM@\n', () => check);
  const changelog = changelogOf(source('changelog'), debianVersion(identity.version), identity.time_s);
  const data = [
    ...program.map(placeInUsr),
    packageEntry('usr/share/doc/shoal/copyright', source('copyright')),
    packageEntry('usr/share/doc/shoal/changelog.gz', gzipReproducibly(changelog)),
    packageEntry('etc/default/shoal', source('shoal.default')),
  ];
  const size_KiB = data.reduce((sum, { content }) => sum + Math.ceil(content.length / 1024), 0);
  const files = [
    ...data,
    packageEntry('DEBIAN/control', controlFile(identity, changelog, size_KiB)),
    packageEntry('DEBIAN/conffiles', '/etc/default/shoal\n'),
    ...['preinst', 'postinst', 'prerm', 'postrm'].map((name) => packageEntry(`DEBIAN/${name}`, script(name), true)),
  ];
  // dpkg keeps the control files in a form of its own, and the settings are the owner's to change.
  const copies = files
    .filter(({ path }) => !path.startsWith('usr/'))
    .map((entry) => ({ ...entry, path: `usr/${installedDebPath(entry.path)}` }));
  const listed = withContentsList([...files, ...copies], 'deb', identity);
  // The checksums cover the list, so they are not in it: dpkg makes them itself for a package that has none.
  const sums = listed
    .filter(({ path }) => path.startsWith('usr/'))
    .sort(byEntryPath)
    .map(({ path, content }) => `${createHash('md5').update(content).digest('hex')}  ${path}\n`);
  return [...listed, packageEntry('DEBIAN/md5sums', sums.join(''))];
}

function placeInUsr(entry: PackageEntry): PackageEntry {
  const path = `usr/${entry.path.replace('zsh/site-functions', 'zsh/vendor-completions')}`;
  if (!path.startsWith('usr/lib/systemd/system/shoal.')) return { ...entry, path };
  // Another `shoal` in /usr/local/bin must not be started instead.
  return packageEntry(path, entry.content.toString().replace(/^(Exec\w+=-?)shoal /gm, '$1/usr/bin/shoal '));
}

/** The changes of all releases; a version that is none yet comes first. */
function changelogOf(text: string, version: string, time_s: number): string {
  if (text.startsWith(`shoal (${version}) `)) return text;
  const date = new Date(time_s * 1000).toUTCString().replace('GMT', '+0000');
  return `shoal (${version}) unstable; urgency=medium\n\n  * Build of a version that is not released.\n\n -- ${maintainerOf(text)}  ${date}\n\n${text}`;
}

const maintainerOf = (changelog: string) => /^ -- (.*>) /m.exec(changelog)![1];

function controlFile({ architecture, version }: PackageIdentity, changelog: string, size_KiB: number): string {
  // docs/reference/networking.md#requirements. The engine is only recommended: it may also come from elsewhere, and be exchanged.
  // So is wireguard-tools: a new dependency would fail upgrades with `dpkg -i`, or without a mirror. It recommends wireguard-modules, for
  // which apt would install a real-time kernel on a machine without one of Debian's kernel metapackages.
  // Node.js does not start without libatomic1, so dpkg must refuse the package before it replaces the files of an earlier release.
  return `Package: shoal
Version: ${debianVersion(version)}
Architecture: ${architecture}
Maintainer: ${maintainerOf(changelog)}
Installed-Size: ${size_KiB}
Pre-Depends: libatomic1
Depends: libc6 (>= 2.28), libgcc-s1 | libgcc1, libstdc++6 (>= 8), init-system-helpers (>= 1.54), iproute2, nftables, iptables, conntrack
Recommends: docker.io (>= 20.10) | docker-ce (>= 5:20.10) | moby-engine, wireguard-tools, git
Suggests: bash-completion, wireguard-go
Provides: wireguard-modules (= 1.0.0)
Section: admin
Priority: optional
Description: ${readPackageDescription().description}
 Shoal runs services on a cluster of machines with Docker Engine: managers
 agree by Raft on what is to run, place the tasks, and replace those that fail.
 It serves the Docker Engine API as Docker's Swarm mode does, so that "docker
 service", compose files and dashboards work unchanged.
 .
 This package contains the Node.js runtime that the program needs.
`;
}
