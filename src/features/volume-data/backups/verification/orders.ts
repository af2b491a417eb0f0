import { posix } from 'node:path';
import { dataOfService } from '../../../../manager/volumes/service-data.js';
import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { copyName } from '../../../../model/service/image-name.js';
import { digestReference, keyReference } from '../../../../model/service/image-pin.js';
import { stackOf } from '../../../../model/service/stack-label.js';
import type {
  BackupCheck,
  BackupCheckRun,
  Service,
  VerifyCommandInit,
  VolumeBackup,
  VolumeWorkInit,
} from '../../../../model/types.js';
import { directoryVolumeName } from '../../../../model/volume/aliases.js';
import type { View } from '../../../../store/view.js';
import { expandContainer } from '../../../../template/index.js';
import { mountTargetsOf } from '../../mounts/mount-targets.js';
import { isHostPathBackup } from '../host-paths.js';
import { verificationLabels } from './labels.js';

/** So many checks together read all of a repository's data. */
const checkParts = 12;

/** What the node of a run is to do. Throws `failed-precondition` with the reason why it cannot be done. */
export function orderOf(view: View, check: BackupCheck, run: BackupCheckRun): VolumeWorkInit {
  const record = view.get('VolumeBackup', check.BackupID);
  if (record === undefined) {
    // A part of the data could pass although the damage is still there.
    const readsAll = run.ReadsAll || (check.Damage !== '' && !check.IsRepaired);
    const parts = readsAll ? 1 : checkParts;
    return { Action: 'check', Check: { Subset: `${(check.Passes % parts) + 1}/${parts}`, Repair: run.Repair } };
  }
  const SnapshotID = run.SnapshotID || record.LastGood?.SnapshotID;
  if (!SnapshotID)
    throw new ShoalError('failed-precondition', 'there is no good backup yet; name a snapshot with --snapshot');
  const service = view.byName('Service', record.ServiceName);
  // A test without the command that has failed would pass.
  const failed = service && check.Failure ? check.Last?.Command : [];
  // A command expects the service's data, of which a host path beside other mounts is only a part.
  const mounts = service ? dataOfService(view, service.Spec!).filter(({ isWritable }) => isWritable) : [];
  const isPart =
    isHostPathBackup(record) && mounts.map(({ source }) => directoryVolumeName(source)).join() !== record.Volumes[0];
  const words = (isPart ? [] : [run.Command, verificationLabels.command.read(service?.Spec?.Labels), failed]).find(
    (one) => one?.length,
  );
  if (words && (!service || stackOf(service) !== record.Stack))
    throw new ShoalError('failed-precondition', 'no service has these volumes, so there is no image for the command');
  const Command = words ? commandOf(view, service!, record, words) : null;
  return { Action: 'verify', CopyID: run.WorkID, TestRestore: { SnapshotID, Volumes: record.Volumes, Command } };
}

/** It gets the service's environment, user and limits, and none of its privileges, secrets or other mounts. */
function commandOf(view: View, service: Service, record: VolumeBackup, Command: string[]): VerifyCommandInit {
  const { ServiceName, Slot, NodeID, Volumes } = record;
  const { Labels: ServiceLabels, TaskTemplate: spec } = service.Spec!;
  const task = complete('Task', { ServiceID: service.ID, ServiceName, ServiceLabels, Slot, NodeID });
  const container = expandContainer(task, spec!.ContainerSpec!, view.get('Node', NodeID)?.Description ?? undefined);
  const { Image, Env, User, Groups, Dir } = container;
  const fileOptionsOf = (name: string) => {
    const alias = view.volumeOn(NodeID, name)?.Description?.Alias;
    return alias?.IsFile && { VolumeOptions: { Subpath: posix.basename(alias.Directory) } };
  };
  const Mounts = Volumes.flatMap((Source) => [
    ...container.Mounts.filter((mount) => mount.Type === 'volume' && mount.Source === Source),
    ...mountTargetsOf(view, service, Source).map((Target) => ({
      ...container.Mounts.find((one) => one.Target === Target),
      ...fileOptionsOf(Source),
      Source,
      Target,
    })),
  ]);
  const pinned = (spec!.ImagePin?.Images ?? []).map(({ Key }) => copyName(keyReference(Image, Key)));
  const named = digestReference(spec!);
  return {
    ...spec!.Resources?.Limits,
    Images: [...pinned, named, copyName(named)],
    Container: { Command, Env, User, Groups, Dir, Mounts },
    TimeoutMilliseconds: verificationLabels.timeout.read(ServiceLabels),
  };
}
