import { requireRole } from '../../../../api/access/permissions.js';
import { authorizeNestedMounts } from '../../../../api/access/project-rules.js';
import { limitedError } from '../../../../api/access/volume-rules.js';
import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { propose } from '../../../../api/objects/propose.js';
import { resolveVolume } from '../../../../api/volumes/volumes.js';
import { retryOnConflict, updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { withHostPaths } from '../../../../manager/volumes/shown-text.js';
import { toJSON } from '../../../../model/encoding/message-json.js';
import { ShoalError } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { Volume, VolumeBackup } from '../../../../model/types.js';
import { copyLabel } from '../../../../model/volume/copies.js';
import { nameOfVolume } from '../../../../model/volume/storage.js';
import { type View, wholeView } from '../../../../store/view.js';
import { resolveTarget } from '../../api/resolve-nodes.js';
import { volumeNameFor } from '../../mounts/resolve-names.js';
import { defectsOf } from '../cluster-coverage.js';
import { clusterBackupSettings } from '../cluster-labels.js';
import { wantedRecords, withRun } from '../controller.js';
import { backupLabels } from '../labels.js';
import { requestBackup, writeRecord } from '../request.js';
import { isClusterState } from '../state-snapshots.js';
import { dumpVolume, Subjects } from '../subjects.js';
import { describeBackup, describeBackups } from './describe-backup.js';
import { currentVolume, fieldLike, givenRepository, requireOwnVolumes } from './requests.js';

/** Answers 201 with a new run, and 200 if the same is under way: so a request whose answer was lost can be sent again. A service's name stands for all its data. */
export async function startBackup(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const { caller } = context;
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const [keep, given] = [fieldLike(backupLabels.keep, body, 'Keep'), fieldLike(backupLabels.command, body, 'Command')];
  if (given && body.boolean('Files')) throw new ShoalError('invalid-argument', 'give --command or --files, not both');
  const command = body.boolean('Files') ? [] : given;
  await retryOnConflict(async () => {
    const view = await manager.read();
    const all = wholeView(view);
    const [reference, node] = [volumeNameFor(view, context.params.id!), resolveTarget(view, context.query.get('node'))];
    const volume =
      currentVolume(view, reference, node, '--node') ??
      dumpVolume(view, reference, node?.ID) ??
      resolveVolume(view, reference, node);
    const repository = givenRepository(caller, view, body)?.repository;
    const request = (volume: Volume) => {
      if (volume.Description?.Labels[copyLabel] !== undefined)
        throw new ShoalError(
          'failed-precondition',
          `${nameOfVolume(volume)} is part of a copy, which is not backed up`,
        );
      if (caller.stack !== '') {
        const subjects = new Subjects(all);
        const { subject } = subjects.ofVolume(volume);
        const { uses } = subjects.groupWith(volume.NodeID, nameOfVolume(volume));
        if (
          [...uses, subject].some(
            ({ ServiceName }) => all.byName('Service', ServiceName) && !view.byName('Service', ServiceName),
          )
        )
          throw limitedError(caller, 'the backup would pause a service outside these stacks; ask an admin');
        if (repository)
          requireOwnVolumes(
            caller,
            subject.Volumes.flatMap((name) => all.volumeOn(volume.NodeID, name) ?? []),
          );
      }
      const requested = requestBackup(
        all,
        { volume, repository, command, keep, isAccepted: body.boolean('Accept'), isByStackToken: caller.stack !== '' },
        api.clock.now(),
        api.random,
      );
      if (
        keep &&
        requested.record.Run?.Repository?.Location === clusterBackupSettings(all.cluster()?.Spec?.Labels).repository
      )
        requireRole(caller, 'admin', "removing snapshots from the cluster's repository");
      return requested;
    };
    const { record, operations } = request(volume);
    const template = all.byName('Service', record.ServiceName)?.Spec?.TaskTemplate ?? null;
    if (given) authorizeNestedMounts(caller, view, template, 'running a backup command with them');
    const info = describeBackup(view, record, api.clock.now());
    const service = given || reference === context.params.id ? undefined : view.byName('Service', context.params.id!);
    for (const {
      NodeID,
      Volumes: [name = ''],
    } of service ? new Subjects(all).ofService(service) : []) {
      const other = all.volumeOn(NodeID, name) ?? dumpVolume(view, name, NodeID);
      if (!other || (node && NodeID !== node.ID) || (NodeID === record.NodeID && record.Volumes.includes(name)))
        continue;
      try {
        const requested = request(other);
        operations.push(...requested.operations);
        info.OtherIDs.push(requested.record.ID);
      } catch (thrown) {
        if (!(thrown instanceof ShoalError)) throw thrown;
        info.Refusals.push(`Incomplete: ${withHostPaths(view, thrown.message)}`);
      }
    }
    if (operations.length > 0) await propose(api, manager, operations);
    sendJSON(context, operations.length > 0 ? 201 : 200, toJSON('VolumeBackupInfo', info));
  });
}

export async function listBackups(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const labelled = [...view.list('VolumeBackup')].filter(({ Location }) => Location);
  const [Backups, Defects] = [
    describeBackups(view, api.clock.now()),
    defectsOf(view, [...view.list('Service')], labelled),
  ];
  sendJSON(context, 200, toJSON('VolumeBackupList', { Warnings: [], Backups, Defects }));
}

export async function inspectBackup(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendBackup(api, context, view, recordByID(view, context.params.id!));
}

/** The run may have ended before, and may still end as `done`. */
export async function cancelBackup(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const view = await manager.read();
    const record = recordByID(view, context.params.id!);
    const cancelled = record.Run && { ...record, Run: { ...record.Run, IsCancelled: true } };
    if (cancelled) await propose(api, manager, [updateIfUnchanged('VolumeBackup', cancelled)]);
    sendBackup(api, context, view, cancelled ?? record);
  });
}

function sendBackup(api: Api, context: RequestContext, view: View, record: VolumeBackup): void {
  sendJSON(context, 200, toJSON('VolumeBackupInfo', describeBackup(view, record, api.clock.now())));
}

function recordByID(view: View, id: string): VolumeBackup {
  const record = view.get('VolumeBackup', id);
  if (record === undefined) throw new ShoalError('not-found', `backup ${id} not found`);
  return record;
}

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
    const Warnings = [...new Set(Backups.flatMap((one) => one.Warnings))];
    sendJSON(context, 200, toJSON('VolumeBackupList', { Backups, Warnings, Defects: [] }));
  });
}
