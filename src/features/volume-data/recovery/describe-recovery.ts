import { nodeNameByID } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import type { LostDataInfo, Recovery, RecoveryInfo } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { shortSnapshotID } from '../backups/labels.js';
import { directoryNamed } from '../mounts/aliased-volumes.js';
import { nextStep } from './controller.js';
import { awaitsPathReports, missingMountAdvice } from './missing-mounts.js';
import { restoreProgress } from './progress.js';
import { heldServiceProblems } from './status.js';

export function describeRecovery(view: View, recovery: Recovery, now: number, random: Random): RecoveryInfo {
  const { State, Nodes, Warnings, IsFinished } = recovery;
  const Data: LostDataInfo[] = [];
  for (const data of recovery.Data) {
    const { Name: From, Replacement } = Nodes.find(({ ID }) => ID === data.NodeID)!;
    const change = view.get('VolumeChange', data.ChangeID);
    const Volumes = data.Volumes.map((name) => directoryNamed(view, name) ?? name);
    // Replicas whose volumes have one name cannot share a machine.
    const isTaken = Data.some((one) => one.To === Replacement && one.Volumes.some((name) => Volumes.includes(name)));
    const To = change ? nodeNameByID(view, change.ToNodeID) : isTaken ? 'another machine' : Replacement;
    Data.push({ ...data, ...restoreProgress(view, recovery, data, now, random), Volumes, From, To });
  }
  const isBusy =
    Data.some((one) => one.State === 'waiting' || one.State === 'restoring') || Nodes.some((one) => !one.IsReplaced);
  const hasNewMachines = Nodes.length > 0;
  const IsActive =
    (!IsFinished && (isBusy || nextStep(view, recovery, now, random).length > 0)) ||
    (hasNewMachines && awaitsPathReports(view));
  const held = heldServiceProblems(view).map(
    ({ Message, Details, Remedy, Command }) =>
      `${[Message, Details, Remedy].filter(Boolean).join('. ')}\n    ${Command}`,
  );
  const Remaining = [
    ...Data.flatMap(adviceFor),
    ...held,
    ...(hasNewMachines ? missingMountAdvice(view, recovery) : []),
  ];
  return { State, Nodes, Data, Images: recovery.Images, Warnings, IsStarted: true, IsActive, Remaining };
}

function adviceFor({ State, Message, Services, Volumes, Snapshot }: LostDataInfo): string[] {
  const what = `${Services.join(', ')} waits for ${Volumes.join(', ')}: ${Message}.`;
  const startEmpty = `\n    shoal service update --detach --start-empty ${Services[0]}`;
  if (State === 'failed' || State === 'blocked')
    return [`${what} Fix the cause, or add --node OLD=NEW for another machine:\n    shoal swarm restore --resume`];
  if (State === 'unreadable') return [`${what} Fix the cause; "shoal status" has the command that restores it.`];
  if (State !== 'no-backup') return [];
  if (Snapshot === null)
    return [`${what} See "shoal status" for other ways; as a last resort, start without the data:${startEmpty}`];
  const restore = `shoal volume restore --snapshot ${shortSnapshotID(Snapshot.ID)} --as ${Services[0]}-dump ${Snapshot.Volumes[0]}`;
  return [
    `${what} Restore it as the file "dump" in a new volume, start empty, and load it:\n    ${restore}${startEmpty}`,
  ];
}
