import { wholeView } from '../../../api/access/visible-view.js';
import { isUnderWay, volumeNamesOf } from '../../../manager/volumes/changes.js';
import { complete } from '../../../model/encoding/codec.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isDesiredUp, isFinal } from '../../../model/task/task-states.js';
import type {
  StartingReplica,
  Task,
  VolumeChange,
  VolumeMove,
  VolumeUse,
  VolumeWorkStatus,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { oldCopyID } from '../changes/endings.js';
import { replicaName } from '../changes/group.js';
import { progressOf } from '../changes/progress.js';
import { formatSeconds, percentOf } from '../move-words.js';

/** A move as the API shows it. `view`: as the caller sees it, who must see the move. */
export function describeMove(view: View, change: VolumeChange): VolumeMove {
  const { ID, CreatedAt, FromNodeID, ToNodeID, Phase, IsCancelled } = change;
  const progress = isUnderWay(change) ? progressOf(wholeView(view), change) : undefined;
  const Starting = isUnderWay(change) ? [] : change.Uses.flatMap((use) => startingReplica(view, change, use) ?? []);
  const left = view.get('VolumeCopy', oldCopyID(change));
  const oldCopy = left?.IsDiscarded ? undefined : left;
  return complete('VolumeMove', {
    ID,
    CreatedAt,
    Volumes: volumeNamesOf(change),
    Services: [...new Set(change.Uses.map(({ ServiceName }) => ServiceName))].sort(),
    FromNodeID,
    FromNode: nodeNameByID(view, FromNodeID),
    IsFromNodeRemoved: view.get('Node', FromNodeID) === undefined,
    ToNodeID,
    ToNode: nodeNameByID(view, ToNodeID),
    Phase,
    Message: messageOfMove(change, progress),
    Error: change.Error,
    IsCancelled,
    Pass: progress?.Pass ?? 0,
    DoneBytes: progress?.DoneBytes ?? 0,
    TotalBytes: progress?.TotalBytes || left?.Size || -1,
    SentBytes: progress?.SentBytes ?? change.SentBytes,
    PassMilliseconds: progress?.PassMilliseconds ?? change.LastPassMilliseconds,
    PauseMilliseconds: Phase === 'done' && Starting.length === 0 ? pauseOf_ms(view, change) : 0,
    Starting,
    OldCopyID: oldCopy?.ID ?? '',
    OldCopyExpiresAt: oldCopy?.ExpiresAt ?? '',
  });
}

function messageOfMove({ Phase, Awaits, IsCancelled }: VolumeChange, progress: VolumeWorkStatus | undefined): string {
  if (Phase === 'done') return 'moved';
  if (Phase === 'failed') return IsCancelled ? 'cancelled' : 'failed';
  if (IsCancelled) return 'cancelling';
  const pass = progress?.Pass ? `pass ${progress.Pass}, ${percentOf(progress.DoneBytes, progress.TotalBytes)}%` : '';
  const doing: Readonly<Record<string, string>> = {
    filling: pass || 'beginning to copy',
    preparing: 'preparing the new tasks',
    stopping: 'stopping the tasks',
    finishing: 'last pass',
    installing: 'putting the data in place',
  };
  const last_ms = ['filling', 'preparing'].includes(Phase) ? progress?.PassMilliseconds : 0;
  const pause = last_ms ? `; expected pause: a restart and ${formatSeconds(last_ms)}` : '';
  return `${doing[Phase] ?? Phase}${Awaits === '' ? '' : ` (${Awaits})`}${pause}`;
}

export function tasksOfUse(view: View, { ServiceName, Slot }: VolumeUse): Task[] {
  const service = view.byName('Service', ServiceName);
  return service === undefined ? [] : [...view.tasksOfService(service.ID)].filter((task) => task.Slot === Slot);
}

/** Undefined if the replica runs, or is not to run. */
function startingReplica(view: View, change: VolumeChange, use: VolumeUse): StartingReplica | undefined {
  const nodeID = change.Phase === 'done' ? change.ToNodeID : change.FromNodeID;
  const tasks = tasksOfUse(view, use);
  const wanted = tasks.filter((task) => isDesiredUp(task) && !isFinal(task.Status?.State ?? ''));
  if (wanted.some(({ NodeID, Status }) => NodeID === nodeID && Status?.State === 'running')) return undefined;
  const failed = tasks.find(
    ({ NodeID, Status, CreatedAt }) =>
      NodeID === nodeID &&
      ['failed', 'rejected'].includes(Status?.State ?? '') &&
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
