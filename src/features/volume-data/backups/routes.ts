import { withPathsInErrors } from '../api/path-errors.js';
import { backUpAll, cancelBackup, inspectBackup, listBackups, startBackup } from './api/backups.js';
import { startRestore } from './api/restore.js';
import { listFilesOfSnapshot } from './api/snapshot-files.js';
import { listSnapshots } from './api/snapshots.js';
import { inspectRotation, rotatePassword } from './passwords/requests.js';

export const volumeBackupRoutes = withPathsInErrors([
  { method: 'POST', pattern: '/shoal/volumes/{id}/backup', access: 'operators', handle: startBackup },
  { method: 'POST', pattern: '/shoal/volume-backups', access: 'admins', handle: backUpAll },
  { method: 'GET', pattern: '/shoal/volume-backups', access: 'viewers', handle: listBackups },
  { method: 'GET', pattern: '/shoal/volume-backups/{id}', access: 'viewers', handle: inspectBackup },
  { method: 'POST', pattern: '/shoal/volume-backups/{id}/cancel', access: 'operators', handle: cancelBackup },
  { method: 'POST', pattern: '/shoal/volume-snapshots', access: 'operators', handle: listSnapshots },
  {
    method: 'POST',
    pattern: '/shoal/volumes/{id}/restore',
    access: 'operators',
    handle: startRestore,
    supportsDryRun: true,
  },
  {
    method: 'POST',
    pattern: '/shoal/volumes/{id}/restore-in-place',
    access: 'operators',
    handle: (api, context) => startRestore(api, context, true),
    supportsDryRun: true,
  },
  { method: 'POST', pattern: '/shoal/volumes/{id}/snapshot-files', access: 'operators', handle: listFilesOfSnapshot },
  { method: 'POST', pattern: '/shoal/backup-password-rotation', access: 'admins', handle: rotatePassword },
  { method: 'GET', pattern: '/shoal/backup-password-rotation', access: 'admins', handle: inspectRotation },
]);
