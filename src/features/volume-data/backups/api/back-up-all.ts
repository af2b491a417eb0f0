import { type Api, type RequestContext, requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { propose } from '../../../../api/objects/propose.js';
import { retryOnConflict } from '../../../../manager/replicated-store/optimistic-updates.js';
import { toJSON } from '../../../../model/encoding/message-json.js';
import { ShoalError } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import { isRehearsal } from '../../../../model/recovery.js';
import { leftOutOfClusterBackups } from '../cluster-coverage.js';
import { wantedRecords, withRun } from '../controller.js';
import { writeRecord } from '../request.js';
import { isClusterState } from '../state-snapshots.js';
import { describeBackup } from './describe-backup.js';

/** Starts a backup of the cluster's state and of all services that have backups. Runs under way are left to end. */
export async function backUpAll(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const [view, now] = [await manager.read(), api.clock.now()];
    if (isRehearsal(view.cluster())) throw new ShoalError('failed-precondition', 'a rehearsal makes no backups');
    const records = wantedRecords(view, now).flatMap(({ record, service }) => {
      if (service === undefined) return [];
      return record.Run ? record : withRun(view, record, service, { ID: newID(api.random) }, now);
    });
    if (!records.some(isClusterState))
      throw new ShoalError(
        'invalid-argument',
        'the cluster has no backup repository: give FILE, or see --backup in "shoal swarm update --help"',
      );
    await propose(api, manager, records.flatMap(writeRecord));
    const Backups = records.map((record) => describeBackup(view, record, now));
    const Warnings = [...new Set([...leftOutOfClusterBackups(view), ...Backups.flatMap((one) => one.Warnings)])];
    sendJSON(context, 200, toJSON('VolumeBackupList', { Backups, Warnings }));
  });
}
