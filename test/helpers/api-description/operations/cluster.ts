import { binary, json, nameOrID, noContent, type OperationGroups, ok, response } from '../operation.js';
import { base64, choice, flag, input, integer, list, object, output, text, typed } from '../schema.js';

const backupUpload = {
  headers: { 'X-Shoal-Passphrase': base64('Passphrase of the backup, as base64 of its UTF-8') },
  body: binary,
  required: ['X-Shoal-Passphrase', 'body'],
};
const ListenAddr = text('Address on which this node listens for other nodes');
const AdvertiseAddr = text('Address at which other nodes reach this node');
const DataPathAddr = text('Address for overlay network traffic');
const installation = {
  path: 'Full ID of the node',
  responses: ok(typed('NodeInstallation')),
  errors: {
    400: 'The node refuses the request',
    409: 'The node is installing a package',
    503: 'The node is unreachable',
  },
};
const run = 'ID of the upgrade run, chosen by the client';

export const clusterOperations: OperationGroups = {
  Settings: {
    'GET /shoal/settings': {
      id: 'listSettings',
      summary: 'List the cluster settings, with their values and defaults',
      responses: ok(typed('ClusterSettings')),
    },
  },
  'Access tokens and sessions': {
    'POST /shoal/tokens/create': {
      id: 'createToken',
      summary: 'Create an access token',
      details: 'Only this response contains the token itself.',
      body: json(input('AccessTokenSpec')),
      required: ['body'],
      responses: { 201: response('Created', json(object({ ID: text(), Token: text() }, { Warnings: list(text()) }))) },
      errors: { 409: 'The name is taken' },
    },
    'GET /shoal/tokens': {
      id: 'listTokens',
      summary: 'List access tokens',
      responses: ok(list(output('AccessToken'))),
    },
    'GET /shoal/tokens/{id}': {
      id: 'getToken',
      summary: 'Inspect an access token',
      path: nameOrID('token'),
      responses: ok(output('AccessToken')),
    },
    'DELETE /shoal/tokens/{id}': {
      id: 'removeToken',
      summary: 'Revoke an access token',
      path: nameOrID('token'),
      responses: noContent,
    },
    'GET /shoal/session': {
      id: 'getSession',
      summary: 'Get your own identity and role',
      responses: ok(typed('Session')),
      errors: { 401: 'You are not logged in' },
    },
    'POST /shoal/session': {
      id: 'logIn',
      summary: 'Log in to the dashboard',
      details: "Sets a session cookie that is valid only for the dashboard's own page.",
      body: json(object({ token: text('An access token') })),
      required: ['body'],
      responses: ok(typed('Session')),
      errors: { 400: 'This address requires no login', 401: 'The token is unknown or expired' },
    },
    'DELETE /shoal/session': { id: 'logOut', summary: 'Log out of the dashboard', responses: noContent },
  },
  'Cluster backup and restore': {
    'POST /shoal/backup': {
      id: 'backUpCluster',
      summary: 'Download an encrypted backup of the cluster state',
      body: json(object({ Passphrase: text('Encrypts the backup') })),
      required: ['body'],
      responses: { 200: response('The backup file', binary) },
    },
    'POST /shoal/backup/check': {
      id: 'checkClusterBackup',
      summary: 'Read a whole backup file and count its objects',
      ...backupUpload,
      responses: ok(
        object(
          {
            Version: text('Version of Shoal that created the backup'),
            ClusterID: text(),
            CreatedAt: text(),
            Services: integer(),
            Networks: integer(),
            Secrets: integer(),
            Configs: integer(),
            Nodes: integer(),
          },
          { Warnings: list(text('What a restore changes, if an earlier release made the backup')) },
        ),
      ),
    },
    'POST /shoal/restore': {
      id: 'restoreCluster',
      summary: 'Restore the cluster state from a file, with this node as the only manager',
      query: { listenAddr: ListenAddr, advertiseAddr: AdvertiseAddr, dataPathAddr: DataPathAddr },
      ...backupUpload,
      responses: ok(text(), 'ID of this node'),
      errors: { 503: 'This node is already in a cluster' },
    },
    'POST /shoal/recovery': {
      id: 'recoverCluster',
      summary: 'Restore the cluster state and volumes from a repository',
      details: 'Without `Repository`, resumes the restore in progress.',
      body: json(
        object(
          {},
          {
            Repository: text('restic repository'),
            Password: base64('Repository password'),
            Credentials: base64('S3 or SFTP credentials'),
            Passphrase: base64('Passphrase of the cluster state'),
            Snapshot: text('Snapshot of the cluster state (default: the newest)'),
            Nodes: list(text(), 'Replacements for lost nodes, as `OLD=NEW` hostnames'),
            Rehearse: flag('Restore as a rehearsal'),
            StateOnly: flag('Restore no volumes, and reconnect the nodes that are still running'),
            Image: text('Image that contains restic'),
            Network: text('Network of the restic container: `bridge` or `host`'),
            ListenAddr,
            AdvertiseAddr,
            DataPathAddr,
          },
        ),
      ),
      responses: ok(output('RecoveryInfo')),
      errors: { 404: 'There is no restore to resume' },
    },
    'GET /shoal/recovery': {
      id: 'getRecovery',
      summary: 'Get the progress of a restore from a repository',
      responses: ok(output('RecoveryInfo')),
      errors: { 404: 'The cluster was not restored from a repository' },
    },
  },
  'Migration from Docker Swarm': {
    'POST /shoal/import': {
      id: 'importSwarm',
      summary: 'Import the objects of another swarm, in one transaction',
      details:
        'Objects refer to each other by name. The body may be up to 32 MiB. With `Passphrase`, the cluster is not changed, and you get a backup file of the result.',
      body: json(input('ImportRequest')),
      required: ['body'],
      responses: {
        200: response('The result for each object, or a backup file', { ...json(output('ImportResult')), ...binary }),
      },
      errors: {
        409: 'Some objects exist with different content, and nothing was changed. Set `Existing` to `skip` or `overwrite`',
      },
    },
    'GET /shoal/import/survey': {
      id: 'surveyTakeover',
      summary:
        'List the standalone containers and anonymous volumes that a takeover from Docker Swarm would leave behind',
      responses: ok(output('TakeoverSurvey')),
    },
    'GET /shoal/stacks/{name}/takeover': {
      id: 'getComposeTakeover',
      summary: "Show a stack's latest takeover of a Compose project",
      details: 'A deployment with `Takeover` begins it. The response is empty if the stack has had none.',
      path: 'Name of the stack',
      responses: ok(output('ComposeTakeover')),
    },
    'POST /shoal/stacks/{name}/takeover/mounts': {
      id: 'listTakeoverMounts',
      summary: 'List the bind mounts of the Compose project that a deployment would take over',
      details: 'Only `Takeover` and `Services` are read. The response is the `RunningMounts` of a project request.',
      path: 'Name of the stack',
      body: json(input('DeployRequest')),
      responses: ok(list(output('ProjectMount'))),
    },
    'DELETE /shoal/stacks/{name}/takeover': {
      id: 'cancelComposeTakeover',
      summary: 'Undo the takeover of a Compose project, if it is still in progress',
      path: 'Name of the stack',
      responses: noContent,
    },
    'POST /shoal/tasks/{id}/stop': {
      id: 'stopReplacedTask',
      summary: 'Drain and stop a running task without waiting for its replacement to start',
      details: 'A task without a replacement keeps running.',
      path: 'ID of the task',
      responses: ok(object({ Stopped: flag() })),
    },
  },
  Upgrades: {
    'GET /shoal/upgrade': {
      id: 'getUpgrade',
      summary: 'List the roles and versions of nodes, and what blocks an upgrade run',
      query: { run: text(run) },
      responses: ok(typed('UpgradeOverview')),
    },
    'POST /shoal/upgrade/runs/{id}': {
      id: 'recordUpgradeRun',
      summary: 'Start or renew a run of `shoal upgrade --all`, or record why it stopped',
      path: run,
      body: json(typed('UpgradeRun')),
      required: ['body'],
      responses: noContent,
      errors: { 409: 'Another run is in progress' },
    },
    'DELETE /shoal/upgrade/runs/{id}': {
      id: 'finishUpgradeRun',
      summary: 'Finish an upgrade run',
      path: run,
      responses: noContent,
    },
    'GET /shoal/upgrade/nodes/{id}': {
      id: 'getInstallation',
      summary: "Get a node's running and installed versions, whether it accepts packages, and its last installation",
      ...installation,
    },
    'POST /shoal/upgrade/nodes/{id}/package': {
      id: 'sendPackage',
      summary: 'Send a package of up to 1 GiB to a node, replacing the previous package',
      details:
        'The node must keep its `--min-free-disk` free. It verifies the size and SHA-256, and trusts the other parameters.',
      query: {
        kind: choice(['deb', 'tar']),
        architecture: text('Debian architecture, such as `amd64`'),
        version: text(),
        build: text(),
        sha256: text('Hexadecimal checksum'),
        size: integer('Size in bytes'),
      },
      body: binary,
      required: ['kind', 'architecture', 'version', 'build', 'sha256', 'size', 'body'],
      ...installation,
    },
    'POST /shoal/upgrade/nodes/{id}/install': {
      id: 'installPackage',
      summary: 'Start installing the package that a node has received',
      body: json(input('InstallPackageRequest')),
      required: ['body'],
      ...installation,
    },
  },
};
