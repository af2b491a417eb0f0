import { withMessageFlag } from './base/change-message.js';
import { dockerConfigFolder } from './base/client/docker-config.js';
import { shoalContextName } from './base/client/docker-contexts.js';
import { type CommandEntry, entry, shoalEntry } from './base/command-line/command.js';
import { withDataGuard } from './base/data-loss.js';

// The commands that use the API, by group, as listed in help. The module of a command is loaded when it runs and exports a `CommandSpec`: its flags, operands and action.

const secrets = () => import('./secrets-and-configs/secret.js');
const configs = () => import('./secrets-and-configs/config.js');
const tokens = () => import('./token/tokens.js');
const contexts = () => import('./context/contexts.js');

export const topCommands: readonly CommandEntry[] = [
  shoalEntry('daemon', 'Run the Shoal daemon', () => import('./daemon.js').then((m) => m.daemon)),
  shoalEntry('dashboard', 'Open the web dashboard in a browser', () =>
    import('./dashboard/dashboard.js').then((m) => m.dashboard),
  ),
  entry('info', 'Display system-wide information', () => import('./system/info.js').then((m) => m.info)),
  shoalEntry('status', 'Show cluster health; exit with 1 if there are problems', () =>
    import('./system/status.js').then((m) => m.status),
  ),
  entry('version', 'Show the Shoal version information', () => import('./system/version.js').then((m) => m.version)),
];

export const nodeCommands: readonly CommandEntry[] = [
  entry('demote', 'Demote one or more nodes from manager in the swarm', () =>
    import('./node/role.js').then((m) => m.nodeDemote),
  ),
  entry('inspect', 'Display detailed information on one or more nodes', () =>
    import('./node/inspect.js').then((m) => m.nodeInspect),
  ),
  entry(['ls', 'list'], 'List nodes in the swarm', () => import('./node/ls.js').then((m) => m.nodeLs)),
  entry('promote', 'Promote one or more nodes to manager in the swarm', () =>
    import('./node/role.js').then((m) => m.nodePromote),
  ),
  entry('ps', 'List tasks running on one or more nodes, defaults to current node', () =>
    import('./node/ps.js').then((m) => m.nodePs),
  ),
  entry(['rm', 'remove'], 'Remove one or more nodes from the swarm', () =>
    import('./node/rm.js').then((m) => withDataGuard(m.nodeRm)),
  ),
  entry('update', 'Update a node', () =>
    import('./node/update.js').then((m) => withMessageFlag(withDataGuard(m.nodeUpdate))),
  ),
];

export const swarmCommands: readonly CommandEntry[] = [
  entry('ca', 'Display and rotate the root CA', () => import('./swarm/ca.js').then((m) => m.swarmCa)),
  entry('join', 'Join a swarm as a node and/or manager', () => import('./swarm/join.js').then((m) => m.swarmJoin)),
  entry('join-token', 'Manage join tokens', () => import('./swarm/join-token.js').then((m) => m.swarmJoinToken)),
  entry('leave', 'Leave the swarm', () => import('./swarm/leave.js').then((m) => m.swarmLeave)),
  entry('unlock', 'Unlock swarm', () => import('./swarm/unlock.js').then((m) => m.swarmUnlock)),
  entry('unlock-key', 'Manage the unlock key', () => import('./swarm/unlock.js').then((m) => m.swarmUnlockKey)),
  entry('update', 'Update the swarm', () => import('./swarm/update.js').then((m) => withDataGuard(m.swarmUpdate))),
];

export const networkCommands: readonly CommandEntry[] = [
  entry('create', 'Create a network', () => import('./network/create.js').then((m) => m.networkCreate)),
  entry('inspect', 'Display detailed information on one or more networks', () =>
    import('./network/inspect.js').then((m) => m.networkInspect),
  ),
  entry(['ls', 'list'], 'List networks', () => import('./network/ls.js').then((m) => m.networkLs)),
  entry('prune', 'Remove all unused networks', () => import('./network/prune.js').then((m) => m.networkPrune)),
  entry(['rm', 'remove'], 'Remove one or more networks', () => import('./network/rm.js').then((m) => m.networkRm)),
  shoalEntry('verify', "Check that this node's kernel networking matches the cluster state", () =>
    import('./network/verify.js').then((m) => m.networkVerify),
  ),
];

export const serviceCommands: readonly CommandEntry[] = [
  entry('create', 'Create a new service', () =>
    import('./service/create.js').then((m) => withMessageFlag(withDataGuard(m.serviceCreate))),
  ),
  shoalEntry('diff', 'Show the changes that an update would make to a service', () =>
    import('./service/diff.js').then((m) => m.serviceDiff),
  ),
  entry('inspect', 'Display detailed information on one or more services', () =>
    import('./service/inspect.js').then((m) => m.serviceInspect),
  ),
  entry('logs', 'Fetch the logs of a service or task', () => import('./service/logs.js').then((m) => m.serviceLogs)),
  entry(['ls', 'list'], 'List services', () => import('./service/ls.js').then((m) => m.serviceLs)),
  entry('ps', 'List the tasks of one or more services', () => import('./service/ps.js').then((m) => m.servicePs)),
  shoalEntry('restart', 'Restart one or more services with a rolling update', () =>
    import('./service/restart.js').then((m) => withMessageFlag(withDataGuard(m.serviceRestart))),
  ),
  entry(['rm', 'remove'], 'Remove one or more services', () =>
    import('./service/rm.js').then((m) => withMessageFlag(withDataGuard(m.serviceRm))),
  ),
  entry('rollback', "Revert changes to a service's configuration", () =>
    import('./service/rollback.js').then((m) => withMessageFlag(withDataGuard(m.serviceRollback))),
  ),
  entry('scale', 'Scale one or multiple replicated services', () =>
    import('./service/scale.js').then((m) => withMessageFlag(m.serviceScale)),
  ),
  entry('update', 'Update a service', () =>
    import('./service/update.js').then((m) => withMessageFlag(withDataGuard(m.serviceUpdate))),
  ),
];

export const secretCommands: readonly CommandEntry[] = [
  entry('create', 'Create a secret from a file or STDIN as content', () => secrets().then((m) => m.secretCreate)),
  entry('inspect', 'Display detailed information on one or more secrets', () => secrets().then((m) => m.secretInspect)),
  entry(['ls', 'list'], 'List secrets', () => secrets().then((m) => m.secretLs)),
  entry(['rm', 'remove'], 'Remove one or more secrets', () => secrets().then((m) => m.secretRm)),
];

export const tokenCommands: readonly CommandEntry[] = [
  entry('create', 'Create an access token for the API and the dashboard', () =>
    import('./token/create.js').then((m) => m.tokenCreate),
  ),
  entry('inspect', 'Display detailed information on one or more access tokens', () =>
    tokens().then((m) => m.tokenInspect),
  ),
  entry(['ls', 'list'], 'List access tokens', () => tokens().then((m) => m.tokenLs)),
  entry(['rm', 'remove', 'revoke'], 'Revoke one or more access tokens', () => tokens().then((m) => m.tokenRm)),
];

export const volumeCommands: readonly CommandEntry[] = [
  entry('inspect', 'Display detailed information on one or more volumes of the cluster', () =>
    import('./volume/volumes.js').then((m) => m.volumeInspect),
  ),
  entry(['ls', 'list'], 'List the volumes of all nodes, their sizes and what uses them', () =>
    import('./volume/volumes.js').then((m) => m.volumeLs),
  ),
];

export const configCommands: readonly CommandEntry[] = [
  entry('create', 'Create a config from a file or STDIN', () => configs().then((m) => m.configCreate)),
  entry('inspect', 'Display detailed information on one or more configs', () => configs().then((m) => m.configInspect)),
  entry(['ls', 'list'], 'List configs', () => configs().then((m) => m.configLs)),
  entry(['rm', 'remove'], 'Remove one or more configs', () => configs().then((m) => m.configRm)),
];

export const systemCommands: readonly CommandEntry[] = [
  {
    ...entry('dial-stdio', 'Connect standard input and output to the daemon, for clients that use ssh://', () =>
      import('./system/dial-stdio.js').then((m) => m.dialStdio),
    ),
    // Setting up another cluster from this server must not redirect its remote clients.
    get isLocal() {
      return !process.env.DOCKER_CONTEXT && Boolean(shoalContextName(dockerConfigFolder(process.env)));
    },
  },
];

export const contextCommands: readonly CommandEntry[] = [
  entry('create', 'Save the address of a cluster as a context', () =>
    import('./context/create.js').then((m) => m.contextCreate),
  ),
  entry(['ls', 'list'], 'List contexts', () => contexts().then((m) => m.contextLs)),
  entry(['rm', 'remove'], 'Remove one or more contexts; their clusters keep running', () =>
    contexts().then((m) => m.contextRm),
  ),
  entry('use', 'Set the current context of shoal, but not of docker', () => contexts().then((m) => m.contextUse)),
];
