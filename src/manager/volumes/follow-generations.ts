import { complete } from '../../model/encoding/codec.js';
import type { Node, OperationInit, Volume, VolumeGeneration, VolumeReport } from '../../model/types.js';
import { isDirectoryName } from '../../model/volume/aliases.js';
import { copyLabel, copyVolumeName, volumeNamesOf } from '../../model/volume/copies.js';
import { generationIn, historyOf } from '../../model/volume/generations.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { changesUnderWay, closedVolumes, replicaOf } from './changes.js';
import { currentData, volumeLocationID, volumeOfData, writeLocation } from './replica-data.js';
import { isPromotable, standbysOf } from './standby.js';

/**
 * The next step by which managers catch up with the moves, promotions and restores that a node knows of and they do not; none at the end. The store
 * must have the report's volumes. No step removes data.
 */
export function followGenerations(
  view: View,
  nodeID: string,
  report: VolumeReport,
  newID: () => string,
): OperationInit[] {
  const node = view.get('Node', nodeID);
  if (node === undefined) return [];
  const generations = report.Volumes.flatMap((one) => generationIn(one) ?? []).filter(
    ({ ClusterID }) => ClusterID === view.cluster()?.ID,
  );
  const unknown = generations.flatMap((generation) => {
    const own = view.volumeOn(nodeID, generation.Volume) ?? unknownDirectory(view, node, generation, newID);
    return own && isUnknown(view, own, generation) ? { ...generation, own } : [];
  });
  const newest = Math.max(...unknown.map(({ Index }) => Index));
  // The volumes of one change go together. They share standby copies, each of which is written once.
  const adoptions = unknown.filter(({ Index }) => Index === newest).flatMap((one) => adopt(view, one.own, one));
  if (adoptions.length > 0) return [...new Map(adoptions.map((one) => [JSON.stringify(one), one])).values()];
  const operations = setSupersededAside(view, nodeID, newID);
  if (!node.VolumeCheck) return operations;
  return [
    ...operations,
    ...recordCopies(view, nodeID, report),
    updateIfUnchanged('Node', { ...node, VolumeCheck: undefined }),
  ];
}

const usesOf = ({ Uses }: VolumeGeneration) =>
  Uses.flatMap((use) => use.Sources.map((source) => ({ replica: replicaOf(use), source })));

/** Nodes report no host directories, so the record is made from that of the former place. A marker that a later move has left behind gives none. */
function unknownDirectory(
  view: View,
  node: Node,
  generation: VolumeGeneration,
  newID: () => string,
): Volume | undefined {
  if (!isDirectoryName(generation.Volume)) return undefined;
  const [location] = usesOf(generation).flatMap(
    ({ source, replica }) => view.get('VolumeLocation', volumeLocationID(source, replica)) ?? [],
  );
  const former = view.volumeOn(location?.NodeID ?? '', generation.Volume);
  if (!former?.IsUnconfirmed || generation.Index <= (former.Generation ?? 0)) return undefined;
  // Data that has diverged is set aside, which removes the record again: so only upon the node's first report.
  if (!node.VolumeCheck && generation.Index < location!.TaskIndex) return undefined;
  return complete('Volume', { ID: newID(), NodeID: node.ID, Description: former.Description, Owner: former.Owner });
}

function isUnknown(view: View, volume: Volume, { Volume: name, Index }: VolumeGeneration): boolean {
  if (volume.IsMissing || Index <= (volume.Generation ?? 0)) return false;
  const isChanging = changesUnderWay(view).some((one) => volumeNamesOf(one).includes(name));
  return !isChanging && !closedVolumes(view).some((one) => one.nodeID === volume.NodeID && one.names.includes(name));
}

/** Gives the volume to its replicas, unless they have gone on with another one since. */
function adopt(view: View, own: Volume, generation: VolumeGeneration): OperationInit[] {
  const [{ Volume: name, Index, HistoryStartedAt }, nodeID] = [generation, own.NodeID];
  // The change has put the data of an anonymous volume into a real one.
  const Description = own.Description?.Alias?.Volume ? { ...own.Description, Alias: undefined } : own.Description;
  const record = (fields: Partial<Volume> = {}): OperationInit => {
    const Volume = { ...own, Description, Generation: Index, HistoryStartedAt, ...fields };
    return view.get('Volume', own.ID) ? updateIfUnchanged('Volume', Volume) : { Action: 'create', Volume };
  };
  // The same data, on a machine that has joined again.
  if ([...view.volumesNamed(name)].some(({ Generation }) => Generation === Index)) return [record()];
  const current = currentData(view);
  const uses = usesOf(generation);
  const known = uses.flatMap(({ source, replica }) => current.get(volumeLocationID(source, replica)) ?? []);
  const elsewhere = known.filter((data) => data.nodeID !== nodeID);
  const [rival] = elsewhere.flatMap((data) => volumeOfData(view, data) ?? []);
  const usersOf = (volume: Volume) => [...current.values()].filter((data) => volumeOfData(view, data) === volume);
  const rivalGeneration = rival?.Generation ?? 0;
  if (Math.max(rivalGeneration, ...elsewhere.map(({ index }) => index)) > Index) {
    if (rival?.IsMissing !== false || usersOf(own).length > 0) return [record()];
    // What managers have chosen without knowing this generation need not be better than it.
    return [record({ SupersededBy: rival.IsUnconfirmed ? Math.max(rivalGeneration, Index) : Index, IsGivenUp: true })];
  }
  const moving = [...uses, ...(rival ? usersOf(rival) : [])];
  const tasks = [...(rival ? view.tasksOfNode(rival.NodeID) : [])].filter((task) =>
    moving.some(({ replica }) => replica.serviceName === task.ServiceName && replica.slot === task.Slot),
  );
  const index = Math.max(Index, ...tasks.map(({ CreatedIndex }) => CreatedIndex));
  const flags = { IsGivenUp: false, IsUnwritten: false, IsUnconfirmed: true, SupersededBy: undefined };
  return [
    record({ ...flags, Owner: (rival ?? own).Owner }),
    ...(rival ? [updateIfUnchanged('Volume', { ...rival, SupersededBy: Index, IsGivenUp: true })] : []),
    ...moving.map(({ replica, source }) => writeLocation(view, { replica, source, nodeID, isLocal: true, index })),
    // They are of the data that this generation has replaced, and must be neither renewed nor promoted automatically.
    ...standbysOf(view, rival?.NodeID ?? nodeID, name).map((copy) =>
      updateIfUnchanged('VolumeCopy', { ...copy, Purpose: 'outdated', HeirNodeID: nodeID, Error: '' }),
    ),
  ];
}

/** Only upon the report of their own node, which may have had a still later generation. */
function setSupersededAside(view: View, NodeID: string, newID: () => string): OperationInit[] {
  const superseded = [...view.volumesOfNode(NodeID)].filter(({ SupersededBy }) => SupersededBy);
  return [...Map.groupBy(superseded, ({ SupersededBy }) => SupersededBy)].flatMap(([generation, volumes]) => {
    const heir = [...view.volumesNamed(nameOfVolume(volumes[0]!))].find(
      (one) => one.Generation === generation && one.NodeID !== NodeID,
    );
    const copy = {
      ID: newID(),
      Purpose: 'outdated' as const,
      NodeID,
      IsInPlace: true,
      Stack: volumes[0]!.Owner?.Stack,
    };
    const Volumes = volumes.map(({ Description }) => ({ ...Description, Mountpoint: '' }));
    const Histories = Object.fromEntries(volumes.map((one) => [nameOfVolume(one), historyOf(one)]));
    return [
      {
        Action: 'create',
        VolumeCopy: { ...copy, Volumes, Histories, HeirNodeID: heir?.NodeID, MayBeNewer: heir === undefined },
      },
      ...volumes.map((volume) => updateIfUnchanged('Volume', { ...volume, SupersededBy: undefined })),
    ];
  });
}

/** Records the copies that the node has got since the backup, and forgets those that it has used up or removed. */
function recordCopies(view: View, NodeID: string, { Volumes: all, IsIncomplete }: VolumeReport): OperationInit[] {
  if (IsIncomplete || all.length === 0) return []; // its disk may not be mounted
  const parts = Map.groupBy(all, ({ Labels }) => Labels[copyLabel] ?? '');
  const operations: OperationInit[] = [...view.list('VolumeCopy')]
    .filter((copy) => copy.NodeID === NodeID && (isPromotable(copy) || copy.MissingStateAt) && !parts.has(copy.ID))
    .map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }));
  for (const [ID, volumes] of parts) {
    const prefix = copyVolumeName(ID, '');
    const names = volumes.flatMap(({ Name }) => (Name.startsWith(prefix) ? Name.slice(prefix.length) : [])).sort();
    if (ID === '' || names.length === 0 || view.get('VolumeCopy', ID) !== undefined) continue;
    const originals = names.map((name) => [...view.volumesNamed(name)]);
    const Volumes = names.map((Name, at) => ({
      Name,
      Driver: 'local',
      Labels: originals[at]![0]?.Description?.Labels,
    }));
    const [stack, ...otherStacks] = new Set(originals.flat().map(({ Owner }) => Owner?.Stack));
    const Stack = otherStacks.length === 0 ? stack : '';
    // What a change has left behind is older than what it has brought.
    const kind = /-(old|former|left)$/.test(ID)
      ? { Purpose: 'replaced' as const }
      : { Purpose: 'outdated' as const, MayBeNewer: true };
    operations.push({ Action: 'create', VolumeCopy: { ID, NodeID, Stack, Volumes, ...kind } });
  }
  return operations;
}
