import { isUnderWay } from '../../../manager/volumes/changes.js';
import { shownText, withHostPaths } from '../../../manager/volumes/shown-text.js';
import { powerOffCommand } from '../../../manager/volumes/sole-writer.js';
import { isOneOf } from '../../../model/collections.js';
import { complete } from '../../../model/encoding/codec.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isDesiredUp, isFinal } from '../../../model/task/task-states.js';
import { joinedNames } from '../../../model/text.js';
import type { StartingReplica, Task, VolumeChange, VolumeMove, VolumeUse } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { isFolder } from '../backups/labels.js';
import { formerCopyID, oldCopyID } from '../changes/endings.js';
import { replicaName } from '../changes/group.js';
import { progressOf } from '../changes/progress.js';
import { isSourceGone, unconfirmedWriters } from '../lost/lost-source.js';
import { leftOutWarnings } from '../mounts/left-out.js';
import { projectHostPaths, returningDirectories } from '../mounts/project-directories.js';
import { formatSeconds, isBeyondCancelling, percentOf, wordsOf } from '../move-words.js';

/** A change of any kind as the API shows it. `view`: as the caller sees it, who must see the change. */
export function describeMove(view: View, change: VolumeChange): VolumeMove {
  const { ID, CreatedAt, Kind, FromNodeID, ToNodeID, Phase, IsCancelled, CopyID, StateAt, LossMilliseconds } = change;
  const progress = progressWhileUnderWay(view, change);
  const Starting = isUnderWay(change) ? [] : change.Uses.flatMap((use) => startingReplica(view, change, use) ?? []);
  const replaced = Kind === 'move' ? undefined : view.get('VolumeCopy', formerCopyID(change));
  const left = view.get('VolumeCopy', oldCopyID(change)) ?? replaced;
  const oldCopy = left?.IsDiscarded ? undefined : left;
  const uses = change.Uses.filter(({ ServiceName }) => !view.stackLimit || view.byName('Service', ServiceName));
  return complete('VolumeMove', {
    ID,
    CreatedAt,
    Kind,
    Volumes: volumeNamesOf(change),
    HostPaths: projectHostPaths(view, volumeNamesOf(change)),
    Services: servicesOf(uses),
    FromNodeID,
    FromNode: nodeNameByID(view, FromNodeID),
    IsFromNodeRemoved: FromNodeID !== '' && (view.get('Node', FromNodeID) === undefined || isSourceGone(view, change)),
    ToNodeID,
    ToNode: nodeNameByID(view, ToNodeID),
    Phase,
    Message: withHostPaths(view, messageOfChange(view, change)),
    Error: withHostPaths(view, shownText(view, change.Error, change)),
    IsCancelled,
    IsCancellable: isUnderWay(change) && !IsCancelled && !isBeyondCancelling(change),
    Pass: progress?.Pass ?? 0,
    DoneBytes: progress?.DoneBytes ?? 0,
    TotalBytes: progress?.TotalBytes || (Kind === 'move' ? left : view.get('VolumeCopy', CopyID))?.Size || -1,
    SentBytes: progress?.SentBytes ?? change.SentBytes,
    PassMilliseconds: progress?.PassMilliseconds ?? change.LastPassMilliseconds,
    PauseMilliseconds: Phase === 'done' && Starting.length === 0 ? pauseOf_ms(view, change) : 0,
    Starting,
    OldCopyID: oldCopy?.ID ?? '',
    OldCopyNode: oldCopy ? nodeNameByID(view, oldCopy.NodeID) : '',
    OldCopyExpiresAt: oldCopy?.ExpiresAt ?? '',
    CopyID,
    StateAt,
    LossMilliseconds,
    IsLossOpen: change.IsLossOpen,
    InPlace: change.Restore?.InPlace,
    IsAutomatic: change.MaxLossMilliseconds > 0,
    Warnings:
      Phase === 'failed' || (change.Restore?.InPlace?.Path ?? '/') !== '/'
        ? []
        : [
            ...emptyVolumeWarnings(view, change),
            ...returnWarnings(view, change),
            ...secondTaskWarnings(view, change, uses),
            ...repositoryWarnings(view, change),
            ...leftOutWarnings(view, `the ${Kind}`, uses, volumeNamesOf(change), ToNodeID),
          ],
  });
}

const servicesOf = (uses: readonly VolumeUse[]) => [...new Set(uses.map(({ ServiceName }) => ServiceName))].sort();

const progressWhileUnderWay = (view: View, change: VolumeChange) =>
  isUnderWay(change) ? progressOf(view.all ?? view, change) : undefined;

/** What it does now, for people. */
export function messageOfChange(view: View, change: VolumeChange): string {
  const { Kind, Phase, IsCancelled } = change;
  if (Phase === 'done') return wordsOf(change).done;
  if (Phase === 'failed') return IsCancelled ? 'cancelled' : 'failed';
  if (IsCancelled) return 'cancelling';
  const { Pass, DoneBytes = 0, TotalBytes = 0, PassMilliseconds } = progressWhileUnderWay(view, change) ?? {};
  const percent = `${percentOf(DoneBytes, TotalBytes)}%`;
  const copying = Pass ? `pass ${Pass}, ${percent}` : 'beginning to copy';
  const doing: Readonly<Record<string, string>> = {
    filling: Kind === 'restore' ? `reading the backup${TotalBytes > 0 ? `, ${percent}` : ''}` : copying,
    preparing: 'preparing the new tasks',
    stopping: 'stopping the tasks',
    finishing: 'last pass',
    installing: `putting the data in place${change.Restore?.InPlace && TotalBytes > 0 ? `, ${percent}` : ''}`,
  };
  const last_ms = Kind === 'move' && isOneOf(Phase, ['filling', 'preparing']) ? PassMilliseconds : 0;
  const pause = last_ms ? `; expected pause: a restart and ${formatSeconds(last_ms)}` : '';
  const awaits = shownText(view, change.Awaits, change);
  return `${doing[Phase] ?? Phase}${awaits === '' ? '' : ` (${awaits})`}${pause}`;
}

const emptyVolumeWarnings = (view: View, { Kind, EmptyVolumes }: VolumeChange) =>
  EmptyVolumes.map(
    (name) =>
      `the volume ${withHostPaths(view, name)} is not in this ${Kind === 'restore' ? 'backup' : 'copy'}, and starts empty`,
  );

const returnWarnings = (view: View, change: VolumeChange) =>
  returningDirectories(view, change).map(
    ({ Alias }) =>
      `the contents of ${Alias!.Directory} on ${nodeNameByID(view, change.ToNodeID)} are replaced, and go to the trash`,
  );

function secondTaskWarnings(view: View, { Kind, FromNodeID }: VolumeChange, uses: readonly VolumeUse[]): string[] {
  const services = Kind === 'move' ? [] : unconfirmedWriters(view, FromNodeID, uses);
  if (services.length === 0) return [];
  const node = view.get('Node', FromNodeID)!;
  return [
    `if ${nodeNameByID(view, FromNodeID)} is only unreachable, ${joinedNames(services, 'and')} may still run there and accept writes: power it off, and confirm that with "${powerOffCommand(view, node)}"`,
  ];
}

export function tasksOfUse(view: View, { ServiceName, Slot }: VolumeUse): Task[] {
  const service = view.byName('Service', ServiceName);
  return service === undefined ? [] : [...view.tasksOfService(service.ID)].filter((task) => task.Slot === Slot);
}

/** Undefined if the replica runs, or is not to run. */
function startingReplica(view: View, change: VolumeChange, use: VolumeUse): StartingReplica | undefined {
  const nodeID = change.Phase === 'done' ? change.ToNodeID : change.FromNodeID;
  const tasks = tasksOfUse(view, use).filter(({ TargetNodeID }) => use.Slot !== 0 || TargetNodeID === nodeID);
  const wanted = tasks.filter((task) => isDesiredUp(task) && !isFinal(task.Status?.State ?? ''));
  if (wanted.some(({ NodeID, Status }) => NodeID === nodeID && Status?.State === 'running')) return undefined;
  const failed = tasks.find(
    ({ NodeID, Status, CreatedAt }) =>
      NodeID === nodeID &&
      isOneOf(Status?.State, ['failed', 'rejected']) &&
      Date.parse(CreatedAt) >= Date.parse(change.CreatedAt),
  );
  const status = (failed ?? wanted[0])?.Status;
  if (!status) return undefined;
  return { Name: replicaName(use), Message: status.Err || status.State, HasFailed: failed !== undefined };
}

/** Until the last replica first ran on the new node; 0 if none was stopped. */
function pauseOf_ms(view: View, { Uses, StoppedAt, ToNodeID }: VolumeChange): number {
  const pauses = Uses.map((use) =>
    tasksOfUse(view, use)
      .filter(({ NodeID }) => NodeID === ToNodeID)
      .map(({ Status }) => Date.parse(Status?.RunningAt ?? '') - Date.parse(StoppedAt))
      .filter((pause_ms) => pause_ms > 0),
  );
  return Math.max(0, ...pauses.filter((some) => some.length > 0).map((some) => Math.min(...some)));
}

/** For volumes that leave the node on which their repository is a directory. */
function repositoryWarnings(view: View, { Uses, FromNodeID, ToNodeID }: VolumeChange): string[] {
  const [from, to] = [FromNodeID, ToNodeID].map((id) => nodeNameByID(view, id));
  return [...view.list('VolumeBackup')]
    .filter(
      ({ Location, LastGood }) => isFolder(Location) && LastGood?.NodeID === FromNodeID && FromNodeID !== ToNodeID,
    )
    .filter(({ ServiceName, Slot }) => Uses.some((use) => use.ServiceName === ServiceName && use.Slot === Slot))
    .map(
      ({ ServiceName, Location }) =>
        `the backups of ${ServiceName} are in ${Location} on ${from}; unless ${to} mounts that directory too, the next backup creates a new repository there`,
    );
}
