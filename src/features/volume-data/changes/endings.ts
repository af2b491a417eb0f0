import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { isNodeUp } from '../../../manager/status/service-slots.js';
import { replacesData, replicaOf } from '../../../manager/volumes/changes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { currentData, volumeLocationID, writeLocation } from '../../../manager/volumes/replica-data.js';
import { stacksNamedIn } from '../../../manager/volumes/shown-text.js';
import { standbysOf } from '../../../manager/volumes/standby.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { trashExpiryOf } from '../../../model/trash.js';
import type { OperationInit, VolumeChange, VolumeCopy, VolumeCopyInit } from '../../../model/types.js';
import { isRemovedVolume, volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { historiesOf, resetSuspicions } from '../backups/history.js';
import { clearPartlyRestored, markPartlyRestored } from '../backups/partial-restores.js';
import { isSourceGone, releaseLostVolumes } from '../lost/lost-source.js';
import { changeActions, progressOf, removeWork, workOf } from './progress.js';

/** The copy of what the target had under the volumes' names. */
export const formerCopyID = ({ ID }: VolumeChange): string => `${ID}-former`;

/** The copy that a change leaves on the node that it comes from. */
export const oldCopyID = ({ ID }: VolumeChange): string => `${ID}-old`;

/** The one transaction after which the data is on the new node, and its tasks may start there. */
export function completeChange(view: View, change: VolumeChange, now: number): OperationInit[] {
  const { FromNodeID, ToNodeID } = change;
  const sent = progressOf(view, change);
  const operations = endChange(view, change, now, {
    Phase: 'done',
    Error: '',
    DefersDrain: false,
    SentBytes: sent?.SentBytes ?? 0,
    LastPassMilliseconds: sent?.PassMilliseconds ?? 0,
    // An old task without a lease has had the time since the installation was planned, too.
    LossMilliseconds: Math.max(change.LossMilliseconds, change.IsLossOpen ? now - Date.parse(change.StateAt) : 0),
  });
  const inPlace = change.Restore?.InPlace;
  // Like any other write, the restore of a path continues the history.
  if (inPlace && inPlace.Path !== '/')
    return [...operations, ...clearPartlyRestored(view, ToNodeID, volumeNamesOf(change), inPlace.Path)];
  operations.push(...changeCopy(view, change, { IsDiscarded: true }), ...followWithStandbys(view, change, now));
  const current = currentData(view);
  for (const use of change.Uses) {
    const replica = replicaOf(use);
    const tasks = [...view.tasksOfNode(FromNodeID)].filter((task) => task.ServiceName === use.ServiceName);
    for (const source of use.Sources) {
      // Below that of the successor, which tells again once it has run.
      const known = current.get(volumeLocationID(source, replica))?.index ?? 0;
      const index = Math.max(known, ...tasks.filter(({ Slot }) => Slot === use.Slot).map((task) => task.CreatedIndex));
      operations.push(writeLocation(view, { replica, source, nodeID: ToNodeID, isLocal: true, index }));
    }
  }
  if (replacesData(change)) operations.push(...resetSuspicions(view, change), ...returnToReplicas(view, change));
  const histories = arrivingHistories(view, change);
  for (const name of volumeNamesOf(change)) {
    const [old, moved] = [view.volumeOn(FromNodeID, name), view.volumeOn(ToNodeID, name)];
    const Owner = old?.Owner ?? {
      Stack: change.Stack,
      ServiceName: view.get('VolumeCopy', change.CopyID)?.Retired?.ServiceName,
    };
    const generation = { Generation: view.index, SupersededBy: undefined, IsUnconfirmed: undefined };
    const FormerNodeIDs = old?.Description?.Alias?.ProjectPath ? [...new Set([...old.FormerNodeIDs, FromNodeID])] : [];
    const arrived = { Owner, FormerNodeIDs, HistoryStartedAt: histories[name] ?? new Date(now).toISOString() };
    // The installation has put the data of an anonymous volume into a real one.
    const Description =
      moved?.Description?.Alias?.Volume && !(inPlace && FromNodeID === ToNodeID)
        ? { ...moved.Description, Alias: undefined }
        : moved?.Description;
    if (moved)
      operations.push(
        updateIfUnchanged('Volume', {
          ...moved,
          Description,
          ...arrived,
          ...generation,
          LostHosts: { ...old?.LostHosts, ...lostHostOf(view, change) },
          PartlyRestored: old && !change.Restore ? old.PartlyRestored : {},
          IsUnwritten: false,
          IsGivenUp: false,
        }),
      );
  }
  const StateAt = new Date(now).toISOString();
  const kind = replacesData(change)
    ? { Purpose: 'outdated' as const }
    : { Purpose: 'moved' as const, Size: sent?.TotalBytes ?? 0 };
  const old = { ID: oldCopyID(change), StateAt, HeirNodeID: ToNodeID, ...kind };
  operations.push(...releaseLostVolumes(view, change));
  if (FromNodeID !== ToNodeID && !isSourceGone(view, change))
    operations.push(...leaveInPlace(view, change, now, old, FromNodeID));
  if (workOf(view, change, 'install')?.Status?.HadData) operations.push(keepFormer(view, change, now));
  return operations;
}

/**
 * A removed volume goes back to the replicas that had it, also those without a task or a service: their next tasks run where it is, and changes that
 * would leave it are refused. If replicas had volumes of that name on several nodes, each takes one when it is placed.
 */
function returnToReplicas(view: View, change: VolumeChange): OperationInit[] {
  const { CopyID, ToNodeID: nodeID, Uses } = change;
  if (Uses.length > 0 || !view.get('VolumeCopy', CopyID)?.Retired) return [];
  const elsewhere = [
    ...[...view.list('VolumeCopy')]
      .filter((copy) => isRemovedVolume(copy) && !copy.IsDiscarded && copy.NodeID !== nodeID)
      .flatMap(volumeNamesOf),
    ...[...view.list('Volume')].filter((one) => !one.IsGivenUp && one.NodeID !== nodeID).map(nameOfVolume),
  ];
  const names = volumeNamesOf(change).filter((name) => !elsewhere.includes(name));
  return [...currentData(view).values()]
    .filter((data) => data.nodeID === '' && names.includes(volumeNamesByNode(view, data.source, data.replica)(nodeID)))
    .map((data) => writeLocation(view, { ...data, nodeID }));
}

/** Its machine may join again as another node, with the outdated data. */
function lostHostOf(view: View, { FromNodeID, IsSourceLost }: VolumeChange): Record<string, string> {
  const hostname = nodeOrRemoved(view, FromNodeID)?.Description?.Hostname;
  return IsSourceLost && hostname ? { [FromNodeID]: hostname } : {};
}

/** A standby copy that names no histories has those of its source. */
function arrivingHistories(view: View, change: VolumeChange): Record<string, string> {
  const copy = view.get('VolumeCopy', change.CopyID);
  const isOfSource = change.Kind === 'move' || copy?.Purpose === 'standby';
  const ofSource = isOfSource ? historiesOf(view, change.FromNodeID, volumeNamesOf(change)) : {};
  return { ...ofSource, ...(change.Restore ?? copy)?.Histories };
}

/**
 * Standby copies stay useful until their volumes' new node has filled others. But one that is newer than the data which replaces theirs has writes
 * that nothing else may have, and its promotion would undo the change.
 */
function followWithStandbys(view: View, change: VolumeChange, now: number): OperationInit[] {
  const standbys = new Set(volumeNamesOf(change).flatMap((name) => standbysOf(view, change.FromNodeID, name)));
  // Restored managers do not know of the rounds since their backup.
  const isUnconfirmed = volumeNamesOf(change).some((name) => view.volumeOn(change.FromNodeID, name)?.IsUnconfirmed);
  // The source reports each round, so a lost one may have completed a round that nobody knows of. A promotion accepts
  // the loss of that round, and needs the other standbys.
  const isSourceLost = !isNodeUp(view, change.FromNodeID);
  const mayBeNewer = isUnconfirmed || (Boolean(change.Restore) && isSourceLost);
  // A source that is up goes to the trash itself, with all that they have.
  const ExpiresAt = isUnconfirmed || isSourceLost ? '' : trashExpiryOf(new Date(now).toISOString());
  return [...standbys]
    .filter(({ ID }) => ID !== change.CopyID)
    .map((copy) => {
      const isNewer = replacesData(change) && (mayBeNewer || !(Date.parse(copy.StateAt) <= Date.parse(change.StateAt)));
      const fields = isNewer
        ? { Purpose: 'outdated' as const, HeirNodeID: change.ToNodeID, ExpiresAt }
        : { SourceNodeID: change.ToNodeID };
      return updateIfUnchanged('VolumeCopy', { ...copy, ...fields });
    });
}

/** The data stays where it was. What the target has got under the volumes' names is set aside. */
export function failChange(view: View, change: VolumeChange, now: number, why: string): OperationInit[] {
  const ErrorStacks = stacksNamedIn(view, why, change);
  const operations = endChange(view, change, now, { Phase: 'failed', Error: why, ErrorStacks });
  if (change.Restore?.InPlace && change.FromNodeID === change.ToNodeID)
    return [...operations, ...markPartlyRestored(view, change)];
  const [create, install] = [workOf(view, change, 'create'), workOf(view, change, 'install')];
  const isRefused = install?.Status?.State === 'failed' && !install.Status.IsUndecided;
  const mayBeInstalled = change.Phase === 'installing' && !isRefused;
  if (change.Kind !== 'promotion') operations.push(...changeCopy(view, change, { IsDiscarded: true }));
  else if (mayBeInstalled) operations.push(...changeCopy(view, change, { Purpose: 'outdated', ExpiresAt: '' }));
  if (view.get('Node', change.ToNodeID) === undefined) return operations;
  if (mayBeInstalled || (create !== undefined && create.Status?.State !== 'failed')) {
    // Until the target has said that the volumes are new, they may be somebody's own.
    const expiry = create?.Status?.State === 'done' ? {} : { ExpiresAt: '' };
    const left = { ID: `${change.ID}-left`, Purpose: 'replaced' as const, StateAt: change.StateAt, ...expiry };
    operations.push(...leaveInPlace(view, change, now, left, change.ToNodeID));
  }
  if (mayBeInstalled && !change.Restore?.InPlace) operations.push(keepFormer(view, change, now));
  return operations;
}

function endChange(view: View, change: VolumeChange, now: number, fields: Partial<VolumeChange>): OperationInit[] {
  const PhaseAt = new Date(now).toISOString();
  return [
    updateIfUnchanged('VolumeChange', { ...change, PhaseAt, Awaits: '', ...fields }),
    ...changeActions.flatMap((action) => workOf(view, change, action) ?? []).map(removeWork),
  ];
}

function changeCopy(view: View, { CopyID }: VolumeChange, fields: Partial<VolumeCopy>): OperationInit[] {
  const copy = view.get('VolumeCopy', CopyID);
  return copy ? [updateIfUnchanged('VolumeCopy', { ...copy, ...fields })] : [];
}

function keepFormer(view: View, change: VolumeChange, now: number): OperationInit {
  const StateAt = change.FromNodeID === change.ToNodeID ? new Date(now).toISOString() : '';
  return keepCopy(view, change, now, {
    ID: formerCopyID(change),
    Purpose: 'replaced',
    NodeID: change.ToNodeID,
    StateAt,
  });
}

/** The volumes are marked too, so that no replica is drawn to them, also if their machine joins again as another node. */
function leaveInPlace(
  view: View,
  change: VolumeChange,
  now: number,
  copy: VolumeCopyInit,
  NodeID: string,
): OperationInit[] {
  const volumes = volumeNamesOf(change).flatMap((name) => view.volumeOn(NodeID, name) ?? []);
  return [
    keepCopy(view, change, now, { ...copy, NodeID, IsInPlace: true }),
    ...volumes.map((volume) => updateIfUnchanged('Volume', { ...volume, IsGivenUp: true })),
  ];
}

/** It goes to the trash. After an automatic failover it does not expire: nobody has asked to give up its last writes. */
function keepCopy(view: View, change: VolumeChange, now: number, copy: VolumeCopyInit): OperationInit {
  const ExpiresAt = change.MaxLossMilliseconds > 0 ? '' : trashExpiryOf(new Date(now).toISOString());
  const { Stack, Volumes } = change;
  const Histories = historiesOf(view, copy.NodeID ?? '', volumeNamesOf(change));
  return { Action: 'create', VolumeCopy: { Stack, Volumes, Histories, ExpiresAt, ...copy } };
}
