import { withHostPaths } from '../../../../manager/volumes/shown-text.js';
import { complete } from '../../../../model/encoding/codec.js';
import { nodeNameByID } from '../../../../model/node/node-names.js';
import type {
  BackupRun,
  BackupRunInfo,
  BackupRunState,
  VolumeBackup,
  VolumeBackupInfo,
} from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { leftOutWarnings } from '../../mounts/left-out.js';
import { projectHostPaths } from '../../mounts/project-directories.js';
import { percentOf } from '../../move-words.js';
import { defectsOf } from '../cluster-coverage.js';
import { isOverdue } from '../planned-runs.js';
import { selectionWarnings } from '../selection.js';
import { locationOf, verificationOf } from '../verification/checks.js';

export function describeBackups(view: View, now_ms: number): VolumeBackupInfo[] {
  return [...view.list('VolumeBackup')].map((record) => describeBackup(view, record, now_ms));
}

/** Without its command, whose arguments may have a password. */
export function describeBackup(view: View, record: VolumeBackup, now_ms: number): VolumeBackupInfo {
  const { ID, Volumes, Stack, NodeID, ServiceName, Schedule, NextAt, Run, Last, LastGood } = record;
  const service = view.byName('Service', ServiceName);
  return {
    ...{ ID, Volumes, Stack, NodeID, Schedule, NextAt },
    HostPaths: projectHostPaths(view, Volumes),
    Services: service ? [ServiceName] : [],
    Node: NodeID && nodeNameByID(view, NodeID),
    Repository: locationOf(record),
    ...verificationOf(view, record),
    Warnings: [
      ...(record.Location ? [] : leftOutWarnings(view, 'the backup', [record], Volumes, NodeID)),
      ...selectionWarnings(view, record),
    ],
    Defects: defectsOf(view, service && record.Location ? [service] : [], [record]),
    ...{ OtherIDs: [], Refusals: [] },
    IsOverdue: isOverdue(record, now_ms),
    Run: Run && describeRun(view, Run),
    Last: Last && describeRun(view, Last),
    LastGood: LastGood && describeRun(view, LastGood),
  };
}

function describeRun(view: View, run: BackupRun): BackupRunInfo {
  const { ID, StartedAt, EndedAt, SnapshotID, Size, PauseMilliseconds, IsCancelled } = run;
  const [State, Message] = stateOf(view, run);
  return complete('BackupRunInfo', {
    ...{ ID, State, Message, StartedAt, EndedAt, SnapshotID, Size, PauseMilliseconds, IsCancelled },
    Error: withHostPaths(view, run.Error),
    ImageError: run.ImageError,
    Suspicion: withHostPaths(view, run.Suspicion),
    Expired: run.Expired,
    Direct: run.Direct,
    IsDump: run.Command.length > 0,
  });
}

function stateOf(view: View, run: BackupRun): [state: BackupRunState, message: string] {
  if (run.SnapshotID !== '') return ['done', 'saved'];
  if (run.EndedAt !== '') return ['failed', run.IsCancelled ? 'cancelled' : 'failed'];
  if (run.WorkID === '') return ['waiting', run.Awaits === '' ? 'waiting' : `waiting for ${run.Awaits}`];
  const { Step, Pass, DoneBytes = 0, TotalBytes = 0, IsLockedOut } = view.get('VolumeWork', run.WorkID)?.Status ?? {};
  if (IsLockedOut) return ['running', 'waiting for another process to unlock the repository'];
  const progress = TotalBytes > 0 ? `, ${percentOf(DoneBytes, TotalBytes)}%` : '';
  if (Step === 'staging') return ['running', `creating a consistent copy${Pass ? `: pass ${Pass}${progress}` : ''}`];
  if (Step === 'saving')
    return ['running', run.Command.length > 0 ? 'saving the output of the command' : `saving${progress}`];
  return ['running', Step === 'forgetting' ? 'removing older backups' : 'opening the repository'];
}
