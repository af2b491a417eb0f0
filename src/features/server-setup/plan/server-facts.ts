import type { Info } from '../../../cli/system/info.js';
import { isContainerDevice } from '../../../daemon/addresses/node-addresses.js';
import { tryParseJSON } from '../../../model/text.js';
import { setupLock, uploadedPackage } from '../install/scripts.js';

/** The part of `factsScript` that needs no root. */
export const machineFactsScript = `
fact() { name=$1; shift; printf '%s\\n' "$("$@" 2>/dev/null </dev/null)" | sed -n "s/^./$name &/p"; }
status_of() { dpkg-query --show --showformat='\${db:Status-Status}' "$1"; }
fact hostname uname -n
fact identity cat /etc/machine-id /proc/sys/kernel/random/boot_id
fact system sh -c '. /etc/os-release && echo "$PRETTY_NAME"'
fact system uname -s
fact apt command -v apt-get
fact architecture dpkg --print-architecture
fact libc getconf GNU_LIBC_VERSION
fact systemd ls -d /run/systemd/system
fact disk df -Pk /var/cache /usr
fact address ip -o -4 address show scope global up
fact route ip -4 route get 203.0.113.1
fact package status_of shoal
`;

/** Prints lines of a name and a value, and changes nothing. */
export const factsScript = `
while [ -e ${setupLock} ] && ! flock --wait 1 ${setupLock} true; do echo 'progress: waiting for an earlier installation' >&2; done
${machineFactsScript}
engine() { timeout 20 docker --host unix:///var/run/docker.sock "$@"; }
fact engine command -v dockerd
fact engine ls /var/run/docker.sock
fact engine-package status_of docker.io
fact snap ls -d /snap/docker/current
fact swarm engine info --format '{{.Swarm.LocalNodeState}}'
fact project engine ps --format '{{.Label "com.docker.compose.project"}}'
fact listener ss -Hltnp '( sport = :80 or sport = :443 )'
fact program command -v shoal
fact daemon timeout 30 shoal --host unix:///var/run/shoal.sock info --format json
fact running pgrep -f '/shoal([.]c?js)? daemon'
fact running sh -c 'ss -Hlx | grep -F /shoal.sock'
fact state ls /var/lib/shoal/node.json
fact configured-address grep -Eo '^[^#]*--(advertise|listen)-addr' /etc/default/shoal
fact upload sha256sum ${uploadedPackage}
`;

export type ServerFacts = ReturnType<typeof parseServerFacts>;

export function parseServerFacts(output: string) {
  const lines = output.split('\n');
  const all = (name: string) =>
    lines.flatMap((line) => (line.startsWith(`${name} `) ? line.slice(name.length + 1) : []));
  const first = (name: string) => all(name)[0] ?? '';
  const has = (name: string) => first(name) !== '';
  const column = (line: string, index: number) => line.split(/\s+/)[index] ?? '';
  const isUnfinished = (name: string) => /^(?:half-|unpacked|triggers-)/.test(first(name));
  const info = tryParseJSON(first('daemon')) as Info | undefined;
  return {
    hostname: info?.Name || first('hostname'),
    /** Clones of an image can share the machine ID, and containers the boot ID. */
    identity: [...all('identity'), first('hostname')].join(),
    system: first('system'),
    architecture: first('architecture'),
    hasApt: has('apt'),
    hasSystemd: has('systemd'),
    glibcMinor: Number(/ 2\.(\d+)/.exec(first('libc'))?.[1] ?? 0),
    free_bytes: Math.min(
      ...all('disk')
        .slice(1)
        .map((line) => Number(column(line, 3)) * 1024),
    ),
    addresses: all('address')
      .filter((line) => !isContainerDevice(column(line, 1)))
      .map((line) => column(line, 3).replace(/\/.*/, '')),
    defaultRouteAddress: / src (\S+)/.exec(first('route'))?.[1] ?? '',
    hasConfiguredAddress: has('configured-address'),
    hasEngine: has('engine') && !isUnfinished('engine-package'),
    hasSnapEngine: has('snap'),
    isInDockerSwarm: !['', 'inactive'].includes(first('swarm')),
    composeProjects: [...new Set(all('project'))],
    webListeners: all('listener').map((line) => ({
      port: column(line, 3).replace(/.*:/, ''),
      program: /"(.*?)"/.exec(line)?.[1] ?? 'a program',
    })),
    hasProgram: has('program'),
    hasPackage: first('package') === 'installed',
    /** dpkg was interrupted, or has failed. */
    isInstallUnfinished: isUnfinished('package') || isUnfinished('engine-package'),
    /** Of the Shoal daemon, if it responds. */
    version: info?.ShoalVersion,
    /** Undefined unless the daemon is in a cluster. */
    membership: info?.Swarm?.LocalNodeState === 'inactive' ? undefined : info?.Swarm,
    /** Also in a container, or with another socket. */
    isDaemonRunning: has('running'),
    hasClusterState: has('state'),
    uploadedSHA256: column(first('upload'), 0),
  };
}
