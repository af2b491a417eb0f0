import type { CommandEntry } from './base/command-line/command.js';

// The commands that use the API, by group, as listed in help. The module of a command is loaded when it runs and exports a `CommandSpec`: its flags, operands and action.

export const nodeCommands: readonly CommandEntry[] = [
  {
    name: 'demote',
    summary: 'Demote one or more nodes from manager in the swarm',
    load: () => import('./node/role.js').then((m) => m.nodeDemote),
  },
  {
    name: 'drain',
    summary: 'Move all tasks away from one or more nodes, and wait until they have left',
    isShoalOnly: true,
    load: () => import('./node/drain.js').then((m) => m.nodeDrain),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more nodes',
    load: () => import('./node/inspect.js').then((m) => m.nodeInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List nodes in the swarm',
    load: () => import('./node/ls.js').then((m) => m.nodeLs),
  },
  {
    name: 'promote',
    summary: 'Promote one or more nodes to manager in the swarm',
    load: () => import('./node/role.js').then((m) => m.nodePromote),
  },
  {
    name: 'ps',
    summary: 'List tasks running on one or more nodes, defaults to current node',
    load: () => import('./node/ps.js').then((m) => m.nodePs),
  },
  {
    name: 'rm',
    aliases: ['remove'],
    summary: 'Remove one or more nodes from the swarm',
    load: () => import('./node/rm.js').then((m) => m.nodeRm),
  },
  { name: 'update', summary: 'Update a node', load: () => import('./node/update.js').then((m) => m.nodeUpdate) },
];

export const swarmCommands: readonly CommandEntry[] = [
  {
    name: 'backup',
    summary: 'Save the state of the swarm to an encrypted file',
    isShoalOnly: true,
    load: () => import('./swarm/backup.js').then((m) => m.swarmBackup),
  },
  { name: 'ca', summary: 'Display and rotate the root CA', load: () => import('./swarm/ca.js').then((m) => m.swarmCa) },
  { name: 'init', summary: 'Initialize a swarm', load: () => import('./swarm/init.js').then((m) => m.swarmInit) },
  {
    name: 'join',
    summary: 'Join a swarm as a node and/or manager',
    load: () => import('./swarm/join.js').then((m) => m.swarmJoin),
  },
  {
    name: 'join-token',
    summary: 'Manage join tokens',
    load: () => import('./swarm/join-token.js').then((m) => m.swarmJoinToken),
  },
  { name: 'leave', summary: 'Leave the swarm', load: () => import('./swarm/leave.js').then((m) => m.swarmLeave) },
  {
    name: 'restore',
    summary: 'Restore a swarm from a backup, with this node as its manager',
    isShoalOnly: true,
    load: () => import('./swarm/backup.js').then((m) => m.swarmRestore),
  },
  { name: 'unlock', summary: 'Unlock swarm', load: () => import('./swarm/unlock.js').then((m) => m.swarmUnlock) },
  {
    name: 'unlock-key',
    summary: 'Manage the unlock key',
    load: () => import('./swarm/unlock.js').then((m) => m.swarmUnlockKey),
  },
  { name: 'update', summary: 'Update the swarm', load: () => import('./swarm/update.js').then((m) => m.swarmUpdate) },
];

export const networkCommands: readonly CommandEntry[] = [
  {
    name: 'create',
    summary: 'Create a network',
    load: () => import('./network/create.js').then((m) => m.networkCreate),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more networks',
    load: () => import('./network/inspect.js').then((m) => m.networkInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List networks',
    load: () => import('./network/ls.js').then((m) => m.networkLs),
  },
  {
    name: 'prune',
    summary: 'Remove all unused networks',
    load: () => import('./network/prune.js').then((m) => m.networkPrune),
  },
  {
    name: 'rm',
    aliases: ['remove'],
    summary: 'Remove one or more networks',
    load: () => import('./network/rm.js').then((m) => m.networkRm),
  },
  {
    name: 'verify',
    summary: "Check a node's kernel against the cluster state",
    isShoalOnly: true,
    load: () => import('./network/verify.js').then((m) => m.networkVerify),
  },
];

export const serviceCommands: readonly CommandEntry[] = [
  {
    name: 'create',
    summary: 'Create a new service',
    load: () => import('./service/create.js').then((m) => m.serviceCreate),
  },
  {
    name: 'diff',
    summary: 'Show the changes that an update would make to a service',
    isShoalOnly: true,
    load: () => import('./service/diff.js').then((m) => m.serviceDiff),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more services',
    load: () => import('./service/inspect.js').then((m) => m.serviceInspect),
  },
  {
    name: 'logs',
    summary: 'Fetch the logs of a service or task',
    load: () => import('./service/logs.js').then((m) => m.serviceLogs),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List services',
    load: () => import('./service/ls.js').then((m) => m.serviceLs),
  },
  {
    name: 'ps',
    summary: 'List the tasks of one or more services',
    load: () => import('./service/ps.js').then((m) => m.servicePs),
  },
  {
    name: 'restart',
    summary: 'Restart the tasks of one or more services, one after the other',
    isShoalOnly: true,
    load: () => import('./service/restart.js').then((m) => m.serviceRestart),
  },
  {
    name: 'rm',
    aliases: ['remove'],
    summary: 'Remove one or more services',
    load: () => import('./service/rm.js').then((m) => m.serviceRm),
  },
  {
    name: 'rollback',
    summary: "Revert changes to a service's configuration",
    load: () => import('./service/rollback.js').then((m) => m.serviceRollback),
  },
  {
    name: 'scale',
    summary: 'Scale one or multiple replicated services',
    load: () => import('./service/scale.js').then((m) => m.serviceScale),
  },
  {
    name: 'update',
    summary: 'Update a service',
    load: () => import('./service/update.js').then((m) => m.serviceUpdate),
  },
];

export const secretCommands: readonly CommandEntry[] = [
  {
    name: 'create',
    summary: 'Create a secret from a file or STDIN as content',
    load: () => import('./secrets-and-configs/secret.js').then((m) => m.secretCreate),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more secrets',
    load: () => import('./secrets-and-configs/secret.js').then((m) => m.secretInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List secrets',
    load: () => import('./secrets-and-configs/secret.js').then((m) => m.secretLs),
  },
  {
    name: 'rm',
    aliases: ['remove'],
    summary: 'Remove one or more secrets',
    load: () => import('./secrets-and-configs/secret.js').then((m) => m.secretRm),
  },
];

export const tokenCommands: readonly CommandEntry[] = [
  {
    name: 'create',
    summary: 'Create an access token for the API and the dashboard',
    load: () => import('./token/create.js').then((m) => m.tokenCreate),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more access tokens',
    load: () => import('./token/tokens.js').then((m) => m.tokenInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List access tokens',
    load: () => import('./token/tokens.js').then((m) => m.tokenLs),
  },
  {
    name: 'rm',
    aliases: ['remove', 'revoke'],
    summary: 'Revoke one or more access tokens',
    load: () => import('./token/tokens.js').then((m) => m.tokenRm),
  },
];

export const volumeCommands: readonly CommandEntry[] = [
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more volumes of the cluster',
    load: () => import('./volume/volumes.js').then((m) => m.volumeInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List the volumes of all nodes, with their sizes and users',
    load: () => import('./volume/volumes.js').then((m) => m.volumeLs),
  },
];

export const configCommands: readonly CommandEntry[] = [
  {
    name: 'create',
    summary: 'Create a config from a file or STDIN',
    load: () => import('./secrets-and-configs/config.js').then((m) => m.configCreate),
  },
  {
    name: 'inspect',
    summary: 'Display detailed information on one or more configs',
    load: () => import('./secrets-and-configs/config.js').then((m) => m.configInspect),
  },
  {
    name: 'ls',
    aliases: ['list'],
    summary: 'List configs',
    load: () => import('./secrets-and-configs/config.js').then((m) => m.configLs),
  },
  {
    name: 'rm',
    aliases: ['remove'],
    summary: 'Remove one or more configs',
    load: () => import('./secrets-and-configs/config.js').then((m) => m.configRm),
  },
];

export const systemCommands: readonly CommandEntry[] = [
  {
    name: 'dial-stdio',
    summary: 'Connect standard input and output to the daemon, for clients that use ssh://',
    load: () => import('./system/dial-stdio.js').then((m) => m.dialStdio),
  },
];
