import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { quoteShellCommand, quoteShellWord } from '../../model/shell-words.js';
import { engineFolder } from '../engines/install.js';
import { engineRelease } from '../engines/releases.js';
import type { HostLayout } from '../layout.js';
import type { HostOptions } from './host.js';
import { privateDirectoriesScript } from './private-directories.js';

/** The command line of a host's engine: a version or folder, or the machine's own. */
export function engineCommand(host: HostLayout, options: HostOptions, engine: string | undefined): string[] {
  const { environment = {} } = engineRelease(engine);
  const folders = [options.legacyFirewall === true ? legacyTools(host) : undefined, engineFolder(engine)];
  const path = [...folders.filter((folder) => folder !== undefined), process.env.PATH, '/usr/sbin', '/sbin'].join(':');
  return [
    'env',
    `PATH=${path}`,
    ...Object.entries(environment).map(([name, value]) => `${name}=${value}`),
    'dockerd',
    '--data-root',
    host.dataDirectory,
    '--exec-root',
    '/run/docker',
    '--pidfile',
    '/run/docker.pid',
    '-H',
    `unix://${host.engineSocket}`,
    '--cgroup-parent',
    `/${host.cgroupParent}`,
    ...storageFlags(host, options, engine),
    '--log-level',
    'warn',
    ...(options.userNamespaces === true ? ['--userns-remap', remappedUser] : []),
    ...options.engineFlags,
  ];
}

/** An engine from a directory keeps its own default. */
function storageFlags(host: HostLayout, options: HostOptions, engine: string | undefined): string[] {
  const { folder, usesContainerdStore } = engineRelease(engine);
  if (folder !== undefined) return [];
  const hasContainerdStore = usesContainerdStore && !hasOverlay2Images(host, options);
  return hasContainerdStore ? ['--feature', 'containerd-snapshotter=true'] : ['--storage-driver', 'overlay2'];
}

/** With user namespace remapping the engine's data is in a folder of its own. A host's own disk cannot be seen from here, so its first engine tells. */
const hasOverlay2Images = ({ dataDirectory }: HostLayout, { disks, engine }: HostOptions) =>
  (disks && !engineRelease(engine).usesContainerdStore) ||
  ['', `${remappedID}.${remappedID}`].some((folder) => existsSync(join(dataDirectory, folder, 'image', 'overlay2')));

/** The user for user namespace remapping; dockerd requires subordinate IDs in /etc/subuid. */
const remappedUser = 'dockremap';
const remappedID = 500_000;
const firewallTools = [
  'iptables',
  'iptables-save',
  'iptables-restore',
  'ip6tables',
  'ip6tables-save',
  'ip6tables-restore',
];

/** A directory with the legacy tools under the names that the engine calls. */
const legacyTools = (host: HostLayout) => `${host.directory}/legacy-tools`;

function legacyToolsScript(host: HostLayout): string {
  const folder = quoteShellWord(legacyTools(host));
  const links = firewallTools.map((name) => {
    const legacy = name.replace('tables', 'tables-legacy');
    return `ln -sf "$(command -v ${legacy})" ${folder}/${name}`;
  });
  return [`mkdir -p ${folder}`, ...links].join('\n');
}

/** Adds the user in copies of the machine's files, which are only visible on this host. */
function remappedUserScript(host: HostLayout): string {
  const folder = quoteShellWord(`${host.directory}/users`);
  const lines = {
    passwd: `${remappedUser}:x:990:990::/:/bin/false`,
    group: `${remappedUser}:x:990:`,
    subuid: '',
    subgid: '',
  };
  return [
    `mkdir -p ${folder}`,
    ...Object.entries(lines).map(
      ([name, line]) =>
        `touch /etc/${name}; { grep -v '^${remappedUser}:' /etc/${name} || :; echo '${line || `${remappedUser}:${remappedID}:65536`}'; } >${folder}/${name}; mount --bind ${folder}/${name} /etc/${name}`,
    ),
  ].join('\n');
}

/** The start of a script that runs in its own mount namespace. */
const mountCgroups = `mount --make-rprivate /
if ! mountpoint -q /sys/fs/cgroup; then
  mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
  for c in $(awk '!/^#/ && $4 == 1 { print $1 }' /proc/cgroups); do
    mkdir -p "/sys/fs/cgroup/$c"
    mount -t cgroup -o "$c" cgroup "/sys/fs/cgroup/$c" 2>/dev/null || rmdir "/sys/fs/cgroup/$c"
  done
fi`;

/**
 * The shell script of a host's init process: sets up /sys, /proc, /run, /etc/docker and cgroups, then starts the engine.
 * The order matters: cgroups must be bound before /sys is replaced and before / is made shared; an engine id is made from
 * /etc/docker/key.json, so hosts must not share that folder; FORWARD is DROP as on a real host, which dockerd leaves alone when
 * forwarding is already on.
 */
export function initScript(
  host: HostLayout,
  options: HostOptions,
  engine: string | undefined,
  beforeEngine = '',
): string {
  const d = quoteShellWord(host.directory);
  return `set -e
export PATH="$PATH:/usr/sbin:/sbin"
${mountCgroups}
mkdir -p ${d}/cgroup ${d}/etc-docker /etc/docker
mount --rbind /sys/fs/cgroup ${d}/cgroup
umount -l /sys
mount -t sysfs sysfs /sys
mount --rbind ${d}/cgroup /sys/fs/cgroup
umount -l ${d}/cgroup
mount --bind ${d}/etc-docker /etc/docker
printf 'nameserver ${host.lab.gatewayAddress}\\n' > ${d}/resolv.conf
mount --bind ${d}/resolv.conf /etc/resolv.conf
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/netns /run/lock
${privateDirectoriesScript(host, [engineFolder(engine), options.installation])}
mount --make-rshared /
hostname ${host.name}
${options.legacyFirewall === true ? `${legacyToolsScript(host)}\niptables-legacy -P FORWARD DROP` : 'iptables -P FORWARD DROP'}
${options.userNamespaces === true ? remappedUserScript(host) : ''}
${beforeEngine}
exec tini -s -- sh -c ${quoteShellWord(`${quoteShellCommand(engineCommand(host, options, engine))} >>${quoteShellWord(host.engineLog)} 2>&1 & while :; do wait; sleep 3600 & wait; done`)}
`;
}

/** Lets the paused containers of a killed host die: with cgroup v1, a frozen process does not. Runs in its own mount namespace. */
export function thawScript(host: HostLayout): string {
  return `${mountCgroups}
for state in /sys/fs/cgroup/freezer/${host.cgroupParent}/*/freezer.state; do [ ! -e "$state" ] || echo THAWED >"$state"; done
`;
}

/** Removes the control groups of a crashed host's engine. Runs in its own mount namespace. */
export function cgroupCleanScript(host: HostLayout): string {
  return `${mountCgroups}
for round in 1 2 3 4 5 6 7 8 9 10; do
  left=$(find /sys/fs/cgroup -depth -type d \\( -path '*/${host.cgroupParent}/*' -o -name '${host.cgroupParent}' \\) 2>/dev/null)
  [ -n "$left" ] || exit 0
  echo "$left" | xargs -r rmdir 2>/dev/null || sleep 0.1
done
`;
}
