import type { CommandEntry } from './base/command-line/command.js';

// The groups of commands that work on this machine itself, listed as in commands.ts.

export const labCommands: readonly CommandEntry[] = [
  {
    name: 'clock',
    summary: 'Set the clock offset of one or more hosts (e.g. +400d)',
    load: () => import('./lab/hosts.js').then((m) => m.labClock),
  },
  {
    name: 'crash',
    summary: 'Crash one or more hosts, as in a power failure',
    load: () => import('./lab/hosts.js').then((m) => m.labCrash),
  },
  {
    name: 'down',
    summary: 'Stop and remove a test cluster, including its disks',
    load: () => import('./lab/hosts.js').then((m) => m.labDown),
  },
  {
    name: 'engine',
    summary: 'Replace the Docker Engine of one or more hosts, keeping containers, images and volumes',
    load: () => import('./lab/hosts.js').then((m) => m.labEngine),
  },
  {
    name: 'exec',
    summary: 'Execute a command on a host or on the external client',
    load: () => import('./lab/hosts.js').then((m) => m.labExec),
  },
  {
    name: 'get',
    summary: 'Request a URL from outside the cluster',
    load: () => import('./lab/hosts.js').then((m) => m.labGet),
  },
  {
    name: 'heal',
    summary: 'Reconnect partitioned hosts to the network',
    load: () => import('./lab/hosts.js').then((m) => m.labHeal),
  },
  {
    name: 'install',
    summary: 'Replace the installed Shoal of one or more hosts, as an upgrade of its package does',
    load: () => import('./lab/hosts.js').then((m) => m.labInstall),
  },
  {
    name: 'partition',
    summary: 'Partition one or more hosts from the network',
    load: () => import('./lab/hosts.js').then((m) => m.labPartition),
  },
  {
    name: 'start',
    summary: 'Restart crashed hosts, keeping their disks',
    load: () => import('./lab/hosts.js').then((m) => m.labStart),
  },
  {
    name: 'status',
    summary: 'Display the status of the hosts',
    load: () => import('./lab/hosts.js').then((m) => m.labStatus),
  },
  {
    name: 'up',
    summary: 'Create and start a test cluster (3 hosts by default)',
    load: () => import('./lab/up.js').then((m) => m.labUp),
  },
];

export const socketCommands: readonly CommandEntry[] = [
  {
    name: 'keep',
    summary: 'Keep the API socket open while daemons come and go, where systemd does not',
    isLocal: true,
    load: () => import('./socket/socket.js').then((m) => m.socketKeep),
  },
  {
    name: 'release',
    summary: 'Give /var/run/docker.sock back to the engine',
    isLocal: true,
    load: () => import('./socket/socket.js').then((m) => m.socketRelease),
  },
  {
    name: 'remount',
    summary: 'Mount the API socket in running containers that have an earlier one',
    isLocal: true,
    load: () => import('./socket/socket.js').then((m) => m.socketRemount),
  },
  {
    name: 'take',
    summary: "Lead /var/run/docker.sock to Shoal, so that Docker's clients reach the cluster",
    isLocal: true,
    load: () => import('./socket/socket.js').then((m) => m.socketTake),
  },
];

export const raftCommands: readonly CommandEntry[] = [
  {
    name: 'dump',
    summary: "Display the records of a stopped manager's Raft log",
    load: () => import('./raft/dump.js').then((m) => m.raftDump),
  },
  {
    name: 'verify',
    summary: "Check the integrity of a manager's Raft log",
    load: () => import('./raft/verify.js').then((m) => m.raftVerify),
  },
];
