import { isDeepStrictEqual } from 'node:util';
import { requireRole } from '../../../../api/access/permissions.js';
import { limitedError } from '../../../../api/access/volume-rules.js';
import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { propose } from '../../../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { withHostPaths } from '../../../../manager/volumes/shown-text.js';
import { timestamp } from '../../../../model/async/clock.js';
import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { BackupCheck, BackupCheckInfo, BackupCheckRun, BackupRunState } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { withPathsInErrors } from '../../api/path-errors.js';
import { volumeNameFor } from '../../mounts/resolve-names.js';
import { percentOf } from '../../move-words.js';
import { fieldLike } from '../api/requests.js';
import { shortSnapshotID } from '../labels.js';
import { stateName } from '../state-snapshots.js';
import { testRestoreID } from './checks.js';
import { verificationLabels } from './labels.js';
import { orderOf } from './orders.js';
import { checkSubjectOf, problemOf } from './status.js';

// Viewers get none: the output of a command shows the data.
export const backupCheckRoutes = withPathsInErrors([
  { method: 'POST', pattern: '/shoal/backup-checks', access: 'operators', handle: requesting(repositoryChecks) },
  { method: 'POST', pattern: '/shoal/volumes/{id}/verify', access: 'operators', handle: requesting(testRestores) },
  { method: 'GET', pattern: '/shoal/backup-checks/{id}', access: 'operators', handle: inspectRun },
]);

type Request = [check: BackupCheck, settings: Partial<BackupCheckRun>];

/** Responds with a run for each request: a new one, or the same one if that is under way. With `Cancel`, with those that it has cancelled. */
function requesting(select: (view: View, context: RequestContext, body: JSONBody) => Request[]) {
  return async (api: Api, context: RequestContext): Promise<void> => {
    const manager = requireManager(api);
    const body = new JSONBody((await readJSON(api, context)) ?? {});
    await retryOnConflict(async () => {
      const view = await manager.read();
      if (isRehearsal(view.cluster())) throw new ShoalError('failed-precondition', 'a rehearsal checks no backups');
      const checks = select(view, context, body).flatMap(([check, settings]) => {
        if (body.boolean('Cancel')) return check.Run ? { ...check, Run: { ...check.Run, IsCancelled: true } } : [];
        const Run =
          check.Run ??
          complete('BackupCheckRun', { ID: newID(api.random), RequestedAt: timestamp(api.clock), ...settings });
        if (!isDeepStrictEqual({ ...Run }, { ...Run, ...settings }))
          throw new ShoalError(
            'conflict',
            `another check of ${checkSubjectOf(view, check)} is in progress: wait for it to finish, or stop it with --cancel`,
          );
        orderOf(view.all ?? view, check, Run); // throws if it cannot run
        return { ...check, Run };
      });
      if (checks.length === 0) throw new ShoalError('not-found', 'no such check is in progress');
      await propose(
        api,
        manager,
        checks.map((check) => updateIfUnchanged('BackupCheck', check)),
      );
      sendJSON(context, 200, { Runs: checks.map((check) => describeRun(view, check, check.Run)) });
    });
  };
}

function repositoryChecks(view: View, { caller }: RequestContext, body: JSONBody): Request[] {
  if (caller.stack !== '') throw limitedError(caller, 'a repository may contain data of other stacks; ask an admin');
  const Repair = body.boolean('Salvage') ? 'salvage' : body.boolean('Repair') ? 'repair' : '';
  if (Repair || body.boolean('Cancel'))
    requireRole(caller, 'admin', 'repairing a repository, or cancelling its check,');
  const [location, ReadsAll] = [body.string('Repository'), body.boolean('ReadAll')];
  const checks = [...view.list('BackupCheck')]
    .filter(({ BackupID, Repository }) => BackupID === '' && ['', Repository?.Location].includes(location))
    .filter(({ Damage, IsRepaired }) => Repair === '' || (Damage !== '' && (Repair === 'repair' || IsRepaired)));
  if (checks.length > 0) return checks.map((check) => [check, { Repair, ReadsAll }]);
  const state = {
    '': 'has backups of this cluster',
    repair: 'is known to be damaged',
    salvage: 'is still damaged after --repair',
  };
  throw new ShoalError('not-found', `no ${location && 'such '}repository ${state[Repair]}`);
}

function testRestores(view: View, { caller, params }: RequestContext, body: JSONBody): Request[] {
  const [reference, SnapshotID] = [params.id!, body.string('Snapshot')];
  const Command = fieldLike(verificationLabels.command, body, 'Command') ?? [];
  if (!/^[0-9a-f]{0,64}$/.test(SnapshotID))
    throw new ShoalError('invalid-argument', 'Snapshot: expected a hexadecimal ID');
  // Older snapshots may have data that an admin has only lent.
  if (caller.stack !== '' && SnapshotID) throw limitedError(caller, 'it cannot choose the snapshot; ask an admin');
  const all = [...view.list('VolumeBackup')];
  const name = all.some(({ ID, ServiceName }) => [ID, ServiceName].includes(reference))
    ? reference
    : volumeNameFor(view, reference);
  const found = all.filter(({ ID, ServiceName, Volumes }) => [ID, ServiceName, ...Volumes].includes(name));
  const labelled = found.filter(({ Location }) => Location !== '');
  // A backup without labels may be in an admin's repository.
  const records = labelled.length > 0 || caller.role !== 'admin' ? labelled : found;
  if (SnapshotID && records.length > 1)
    throw new ShoalError(
      'invalid-argument',
      `with --snapshot, name one of these replicas: ${records.map(({ ID }) => ID).join(', ')}`,
    );
  const requests = records.flatMap((record): Request[] => {
    const check = view.get('BackupCheck', testRestoreID(record));
    const usual = verificationLabels.command.read(view.byName('Service', record.ServiceName)?.Spec?.Labels) ?? Command;
    const IsTrial =
      !record.LastGood?.SnapshotID.startsWith(SnapshotID) || (Command.length > 0 && !isDeepStrictEqual(Command, usual));
    return check ? [[check, { SnapshotID, Command, IsTrial }]] : [];
  });
  if (reference === stateName)
    throw new ShoalError(
      'invalid-argument',
      'each backup of the cluster state is read back; to test more, rehearse a restore: see --rehearse in "shoal swarm restore --help"',
    );
  if (requests.length === 0) throw new ShoalError('not-found', `no volume or service ${reference} has backups`);
  return requests;
}

async function inspectRun(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  for (const check of view.list('BackupCheck'))
    for (const run of [check.Run, check.Last])
      if (run && run.ID === context.params.id) return sendJSON(context, 200, describeRun(view, check, run));
  throw new ShoalError('not-found', `check ${context.params.id} not found`);
}

function describeRun(view: View, check: BackupCheck, run: BackupCheckRun): BackupCheckInfo {
  const Subject = withHostPaths(view, checkSubjectOf(view, check));
  const info = (State: BackupRunState, Message: string) => ({
    ID: run.ID,
    Subject,
    State,
    Message,
    Output: run.Output,
  });
  if (run.EndedAt === '') {
    if (run.WorkID === '') return info('waiting', run.StartedAt ? 'backing up again' : 'waiting for its turn');
    const { Step, DoneBytes = 0, TotalBytes = 0, IsLockedOut } = view.get('VolumeWork', run.WorkID)?.Status ?? {};
    const step = IsLockedOut ? 'waiting for a lock' : Step || (run.Repair ? 'repairing' : 'reading the repository');
    return info('running', TotalBytes > 0 ? `${step}, ${percentOf(DoneBytes, TotalBytes)}%` : step);
  }
  const damage = check.Damage === run.Error && run.Error ? problemOf(view, check) : undefined;
  if (damage) return info('failed', `${damage.Message}: ${damage.Details}\n${damage.Remedy}\n$ ${damage.Command}`);
  if (run.Error)
    return info('failed', `The ${check.BackupID ? 'test restore' : 'check'} of ${Subject} has failed: ${run.Error}`);
  if (check.BackupID === '')
    return info(
      'done',
      `Checked ${Subject}: no damage found in its structure or in ${run.ReadsAll ? 'its data' : 'a sample of its data'}.`,
    );
  const command = run.Command.length > 0 ? ', and the command succeeded' : '';
  return info('done', `Verified ${Subject}: snapshot ${shortSnapshotID(run.SnapshotID)} was restored${command}.`);
}
