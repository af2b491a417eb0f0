import { type CommandEntry, entry } from './base/command-line/command.js';
import { requireLinux } from './base/require-linux.js';

// The groups of commands that work on this machine itself, listed as in commands.ts.

/** Help and completion still work on other systems. */
function onlyOnLinux(group: string, commands: readonly CommandEntry[]): readonly CommandEntry[] {
  if (process.platform === 'linux') return commands;
  return commands.map((command) => ({
    ...command,
    load: async () => ({ ...(await command.load()), run: async () => requireLinux(`${group} ${command.name}`) }),
  }));
}

const hosts = () => import('./lab/hosts.js');
const socket = () => import('./socket/socket.js');

export const labCommands = onlyOnLinux('lab', [
  entry('clock', 'Set the clock offset of one or more hosts (e.g. +400d)', () => hosts().then((m) => m.labClock)),
  entry('crash', 'Crash one or more hosts, as in a power failure', () => hosts().then((m) => m.labCrash)),
  entry('delay', 'Add network latency to one or more hosts (e.g. 80ms; 0 removes it)', () =>
    hosts().then((m) => m.labDelay),
  ),
  entry('down', 'Stop and remove a test cluster, including its disks', () => hosts().then((m) => m.labDown)),
  entry('engine', 'Replace the Docker Engine of one or more hosts, keeping containers, images and volumes', () =>
    hosts().then((m) => m.labEngine),
  ),
  entry('exec', 'Execute a command on a host or on the external client', () => hosts().then((m) => m.labExec)),
  entry('get', 'Request a URL from outside the cluster', () => hosts().then((m) => m.labGet)),
  entry('heal', 'Reconnect partitioned hosts to the network', () => hosts().then((m) => m.labHeal)),
  entry('install', 'Install another Shoal build on one or more hosts, like a package upgrade', () =>
    hosts().then((m) => m.labInstall),
  ),
  entry('partition', 'Partition one or more hosts from the network', () => hosts().then((m) => m.labPartition)),
  entry('start', 'Restart crashed hosts, keeping their disks', () => hosts().then((m) => m.labStart)),
  entry('status', 'Display the status of the hosts', () => hosts().then((m) => m.labStatus)),
  entry('up', 'Create and start a test cluster (3 hosts by default)', () => import('./lab/up.js').then((m) => m.labUp)),
]);

const socketEntries = [
  entry('keep', 'Keep the API socket open across daemon restarts, on machines without systemd', () =>
    socket().then((m) => m.socketKeep),
  ),
  entry('release', 'Point /var/run/docker.sock back to Docker Engine', () => socket().then((m) => m.socketRelease)),
  entry('remount', 'Replace a stale API socket in running containers', () => socket().then((m) => m.socketRemount)),
  entry('take', 'Point /var/run/docker.sock to Shoal, so that Docker clients reach the cluster', () =>
    socket().then((m) => m.socketTake),
  ),
];
export const socketCommands = onlyOnLinux('socket', socketEntries).map((one) => ({ ...one, isLocal: true }));

export const raftCommands: readonly CommandEntry[] = [
  entry('dump', "Display the records of a stopped manager's Raft log", () =>
    import('./raft/dump.js').then((m) => m.raftDump),
  ),
  entry('verify', "Check the integrity of a manager's Raft log", () =>
    import('./raft/verify.js').then((m) => m.raftVerify),
  ),
];
