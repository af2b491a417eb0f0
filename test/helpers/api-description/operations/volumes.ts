import { json, nameOrID, type OperationGroups, ok, response, volumeNode } from '../operation.js';
import { base64, flag, integer, list, object, output, text, typed } from '../schema.js';

const volume = 'Name of the volume';
const move = 'ID of the move, promotion or restore';
const backup = 'ID from the list of volume backups';
const removalWait = 'It waits up to 25 seconds for the nodes that are up.';
const query = { node: volumeNode };
const usage = flag("Query the nodes' engines for `Size` (otherwise -1) and `Containers`");
const Rate = integer("Bytes per second. 0: the cluster's setting; -1: no limit");
const Snapshot = text('ID of the snapshot (default: the newest good snapshot)');
const Replace = flag('Allow existing data to be replaced');
const restoreResponses = {
  responses: { ...ok(output('VolumeRestore'), 'Dry run'), 201: response('Started', json(output('VolumeRestore'))) },
  errors: { 409: 'The restore would replace data, and `Replace` is not set' },
};
const Cancel = flag('Cancel the run that is in progress');
const repository = {
  Repository: text("restic repository to use instead of the service's or cluster's. Requires `PasswordSecret`"),
  PasswordSecret: text('Secret with the repository password'),
  CredentialsSecret: text('Secret with the S3 or SFTP credentials'),
};
const startedMove = {
  ...ok(output('VolumeMove'), 'Dry run, or the same operation is already in progress'),
  201: response('Started', json(output('VolumeMove'))),
};
const checkRuns = {
  responses: ok(object({ Runs: list(typed('BackupCheckInfo')) })),
  errors: { 409: 'A check with other settings is in progress' },
};

export const volumeOperations: OperationGroups = {
  Volumes: {
    'GET /shoal/volumes': {
      id: 'listVolumes',
      summary: 'List the volumes of all nodes',
      details:
        "The filter `names` matches whole names. `Warnings` says what is unknown. Docker's `/volumes` lists only the local engine's volumes.",
      filters: ['driver', 'id', 'label', 'name', 'names', 'node', 'service', 'stack', 'state'],
      query: { usage },
      responses: ok(output('VolumeList')),
    },
    'GET /shoal/volumes/{id}': {
      id: 'getVolume',
      summary: 'Inspect a volume',
      path: nameOrID('volume'),
      query: { ...query, usage },
      responses: ok(output('VolumeDetails')),
      errors: { 400: 'Several nodes have a volume of that name, and `node` is not set' },
    },
    'DELETE /shoal/volumes/{id}': {
      id: 'removeVolume',
      summary: 'Move a volume to the trash, on all nodes that have one of that name',
      details: `${removalWait} Docker's \`DELETE /volumes/{name}\` does the same, but only on the local node if that has the volume.`,
      path: nameOrID('volume'),
      query: { node: text('Remove only the volume on this node') },
      responses: ok(output('TrashResult')),
      errors: { 409: 'The volume is in use, or the trash cannot keep it' },
    },
    'DELETE /shoal/stacks/{name}/volumes': {
      id: 'removeStackVolumes',
      summary: "Move a stack's volumes and project directories to the trash",
      details: `${removalWait} \`Warnings\` names those that stay, such as volumes in use.`,
      path: 'Name of the stack',
      responses: ok(output('TrashResult')),
    },
    'POST /shoal/volumes/{id}/move': {
      id: 'moveVolume',
      summary: 'Start moving a volume to another node',
      details: 'A dry run reports the size.',
      path: nameOrID('volume'),
      query,
      body: json(object({}, { Node: text('Target node (default: any)'), Rate })),
      responses: startedMove,
      errors: { 409: 'A different move, a promotion or a restore is in progress' },
    },
    'POST /shoal/volumes/{id}/promote': {
      id: 'promoteCopy',
      summary: 'Replace a volume with one of its copies',
      path: volume,
      query: { node: text('Node that had the volume') },
      body: json(object({}, { Copy: text('ID of the copy (default: the newest standby copy of a lost volume)') })),
      responses: startedMove,
    },
    'GET /shoal/volume-moves': {
      id: 'listMoves',
      summary: 'List moves, promotions and restores',
      details: 'Entries are kept for a day after they finish.',
      responses: ok(output('VolumeMoveList')),
    },
    'GET /shoal/volume-moves/{id}': {
      id: 'getMove',
      summary: 'Get the progress of a move, promotion or restore',
      path: move,
      responses: ok(output('VolumeMove')),
    },
    'POST /shoal/volume-moves/{id}/cancel': {
      id: 'cancelMove',
      summary: 'Cancel a move, promotion or restore',
      details: 'The operation finishes as `failed`, unless it reaches `done` first.',
      path: move,
      responses: ok(output('VolumeMove')),
      errors: { 400: 'The data is already being installed: see `IsCancellable`' },
    },
    'GET /shoal/volume-copies': {
      id: 'listCopies',
      summary: 'List volume copies and their purposes',
      responses: ok(output('VolumeCopyList')),
    },
    'DELETE /shoal/volume-copies/{id}': {
      id: 'discardCopy',
      summary: 'Remove a copy that is not in use',
      details: 'A copy of a lost volume requires `force`.',
      path: 'ID of the copy',
      query: { force: flag('Remove the copy even if it may be the only data left') },
      responses: ok(object({ Warnings: list(text()) }), 'Success. There is no body without warnings'),
    },
    'POST /shoal/nodes/{id}/drain': {
      id: 'drainNode',
      summary: 'Drain a node and start moving its volumes, in one transaction',
      details: '`Kept` lists the volumes that cannot be moved.',
      path: nameOrID('node'),
      body: json(
        object(
          {},
          { Rate, Avoid: list(text(), 'Nodes that must not receive volumes'), KeepData: flag('Move no volumes') },
        ),
      ),
      responses: ok(output('NodeDrain')),
    },
  },
  'Volume backups': {
    'POST /shoal/volumes/{id}/backup': {
      id: 'backUpVolume',
      summary: 'Start a backup of a volume',
      path: nameOrID('volume'),
      query,
      body: json(
        object(
          {},
          {
            ...repository,
            Keep: text('Retention policy to apply afterwards, such as `daily=7,weekly=4`'),
            Command: text('Back up the output of this command instead of the files'),
            Files: flag('Back up the files, even if the labels specify a command'),
            Accept: flag('Count the backup as good even if it looks wrong'),
          },
        ),
      ),
      responses: {
        ...ok(output('VolumeBackupInfo'), 'The same backup is already in progress'),
        201: response('Started', json(output('VolumeBackupInfo'))),
      },
    },
    'POST /shoal/volume-backups': {
      id: 'backUpAll',
      summary: 'Start a backup of the cluster state and of all services that have backups',
      responses: ok(output('VolumeBackupList')),
      errors: { 400: 'The cluster has no backup repository, or is a rehearsal' },
    },
    'GET /shoal/volume-backups': {
      id: 'listVolumeBackups',
      summary: 'List volume backups and their state',
      responses: ok(output('VolumeBackupList')),
    },
    'GET /shoal/volume-backups/{id}': {
      id: 'getVolumeBackup',
      summary: 'Get the state of a volume backup',
      path: backup,
      responses: ok(output('VolumeBackupInfo')),
    },
    'POST /shoal/volume-backups/{id}/cancel': {
      id: 'cancelVolumeBackup',
      summary: 'Cancel a running backup',
      path: backup,
      responses: ok(output('VolumeBackupInfo')),
    },
    'POST /shoal/volume-snapshots': {
      id: 'listSnapshots',
      summary: 'List the snapshots in a repository, oldest first',
      body: json(
        object(
          {},
          {
            ...repository,
            Volume: text('List only snapshots of this volume'),
            Node: text('Node that reads the repository'),
          },
        ),
      ),
      responses: ok(output('BackupSnapshotList')),
      errors: { 429: 'The node is busy with other listings' },
    },
    'POST /shoal/volumes/{id}/restore': {
      id: 'restoreVolume',
      summary: 'Start restoring a volume from a snapshot',
      path: volume,
      query,
      body: json(
        object(
          {},
          {
            ...repository,
            Snapshot,
            As: text('Restore only this volume, under this name'),
            Node: text('Target node'),
            Replace,
          },
        ),
      ),
      ...restoreResponses,
    },
    'POST /shoal/volumes/{id}/restore-in-place': {
      id: 'restoreVolumeInPlace',
      summary: 'Start overwriting volumes, or one path in a volume, from a snapshot',
      path: volume,
      query,
      body: json(
        object(
          {},
          {
            ...repository,
            Snapshot,
            As: text('Must be empty'),
            Path: text('File or directory in the volume (default: all volumes of the snapshot)'),
            Node: text('Target node'),
            Replace,
          },
        ),
      ),
      ...restoreResponses,
    },
    'POST /shoal/volumes/{id}/snapshot-files': {
      id: 'listSnapshotFiles',
      summary: 'List a directory of a snapshot',
      path: volume,
      query,
      body: json(
        object(
          {},
          {
            ...repository,
            Snapshot,
            Path: text('Directory or file in the volume (default: `/`)'),
            Node: text('Node that reads the repository'),
            Offset: integer('`NextOffset` of the previous response'),
          },
        ),
      ),
      responses: ok(output('SnapshotFileList')),
    },
    'POST /shoal/backup-password-rotation': {
      id: 'rotateBackupPassword',
      summary: 'Start or continue changing the password of backup repositories',
      body: json(
        object(
          {},
          {
            Secret: text('Secret with the current password (default: continue the last rotation)'),
            Password: base64('The new password'),
          },
        ),
      ),
      responses: ok(typed('PasswordRotationInfo')),
      errors: { 409: 'Another rotation is not finished' },
    },
    'GET /shoal/backup-password-rotation': {
      id: 'getBackupPasswordRotation',
      summary: 'Get the state of the last password rotation',
      responses: ok(typed('PasswordRotationInfo')),
    },
    'POST /shoal/backup-checks': {
      id: 'checkRepositories',
      summary: 'Check or repair backup repositories',
      details:
        'Not available to tokens that are limited to stacks. `Repair`, `Salvage` and `Cancel` require the role `admin`.',
      body: json(
        object(
          {},
          {
            Repository: text('Repository to check (default: all)'),
            ReadAll: flag('Read all data instead of a sample'),
            Repair: flag('Drop unreadable data, and back up the volumes again'),
            Salvage: flag('Remove snapshots that could not be repaired, and keep their readable files'),
            Cancel,
          },
        ),
      ),
      ...checkRuns,
    },
    'POST /shoal/volumes/{id}/verify': {
      id: 'testRestore',
      summary: 'Start a test restore',
      path: 'Name of a volume or service, or ID of a volume backup',
      body: json(
        object(
          {},
          {
            Snapshot: text('ID of the snapshot (default: the last good backup)'),
            Command: text('Command to run on the restored data'),
            Cancel,
          },
        ),
      ),
      ...checkRuns,
    },
    'GET /shoal/backup-checks/{id}': {
      id: 'getBackupCheck',
      summary: 'Get the state and output of a check or test restore',
      details: 'A run is kept until the next run has finished.',
      path: 'ID of the run',
      responses: ok(typed('BackupCheckInfo')),
    },
  },
};
