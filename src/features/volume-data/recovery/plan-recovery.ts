import { nodeImagesInUse, nodeImagesOf } from '../../../manager/images/needed-images.js';
import { isTaskRunning } from '../../../manager/reconcile/slots/task-state.js';
import { backupsOfVolume } from '../../../manager/volumes/lost-data.js';
import { nodeOrRemoved, removedNodes } from '../../../manager/volumes/removed-nodes.js';
import { withHostPaths } from '../../../manager/volumes/shown-text.js';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { constraintText, matchesForLostNode, parseConstraints, satisfies } from '../../../model/node/constraints.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type {
  BackupRepository,
  BackupSnapshot,
  LostData,
  LostNode,
  Recovery,
  SavedImage,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { accessTo } from '../backups/access.js';
import { contentWarnings } from '../backups/content-warnings.js';
import { isGlobalSubject } from '../backups/global-services.js';
import { isHostPathBackup } from '../backups/host-paths.js';
import { backupLabels } from '../backups/labels.js';
import { isOfCluster, ownerInSeries, seriesOf } from '../backups/series.js';
import { backupLabelsOf, clusterRepository, settingsOf } from '../backups/settings.js';
import { findImageSnapshot } from '../backups/state-snapshots.js';
import { preferredSnapshots, snapshotTitle, snapshotWarnings } from '../backups/suspect-snapshots.js';
import { liveTasksOf, replicaName, usesOfPath } from '../changes/group.js';
import { type LostGroup, lostGroups } from '../lost/lost-groups.js';
import { isUnmanagedDirectory } from '../mounts/aliased-volumes.js';
import { leftOutWarnings } from '../mounts/left-out.js';
import { projectHostPaths } from '../mounts/project-directories.js';
import { shownVolumes } from '../move-words.js';
import type { RepositoryReader } from './repository-reader.js';

/** All nodes of the backup, to be replaced by one machine. */
export function listLostNodes(view: View, Replacement: string): LostNode[] {
  const ofServices = [...view.list('Service')].map(({ Spec }) =>
    parseConstraints(Spec?.TaskTemplate?.Placement?.Constraints ?? []),
  );
  return [...view.list('Node'), ...removedNodes(view.list('Volume'))].map((node) => {
    // No label makes a machine a manager, or gives it another platform.
    const fixed = node.Spec?.Role === 'manager' ? /^node\.(platform|role)/i : /^node\.platform/i;
    const met = ofServices.filter((all) => satisfies(node, all)).flat();
    const Constraints = [
      ...new Set(met.filter((one) => !fixed.test(one.key) || matchesForLostNode(node, one)).map(constraintText)),
    ];
    return { ID: node.ID, Name: nodeDisplayName(node), Replacement, Constraints, IsReplaced: false };
  });
}

/** `pairs`: OLD=NEW, by host names. */
export function withReplacements(nodes: readonly LostNode[], pairs: readonly string[]): LostNode[] {
  const names = nodes.map(({ Name }) => Name);
  const wrong = pairs.find((pair) => !names.includes(/^([^=]+)=[^=\s]+$/.exec(pair)?.[1] ?? ''));
  if (wrong !== undefined)
    throw new ShoalError(
      'invalid-argument',
      `--node ${wrong}: expected OLD=NEW, where OLD is one of ${names.join(', ')}`,
    );
  const replacements = new Map(pairs.map((pair) => pair.split('=') as [string, string]));
  return nodes.map((node) => {
    const Replacement = replacements.get(node.Name) ?? node.Replacement;
    return { ...node, Replacement, IsReplaced: node.IsReplaced && Replacement === node.Replacement };
  });
}

/** Restores that have failed begin again. */
export function resumedRecovery(view: View, recovery: Recovery, pairs: readonly string[]): Recovery {
  const hasFailed = (id: string) => view.get('VolumeChange', id)?.Phase === 'failed';
  const Data = recovery.Data.map((data) => (hasFailed(data.ChangeID) ? { ...data, ChangeID: '' } : data));
  return { ...recovery, Data, Nodes: withReplacements(recovery.Nodes, pairs) };
}

/** Chooses a snapshot for each group of volumes, and adds to `warnings` what stays behind. `view`: with all nodes down. */
export async function findLostData(view: View, reader: RepositoryReader, warnings: string[]): Promise<LostData[]> {
  const found: LostData[] = [];
  for (const lost of lostGroups(view).filter(({ names }) => !isUnmanagedDirectory(view, names[0]!))) {
    const { node, group, names: Volumes } = lost;
    const Services = [...new Set(group.uses.map(({ ServiceName }) => ServiceName))];
    const isScheduled = Volumes.some((name) => backupsOfVolume(view, node.ID, name).some(({ Location }) => Location));
    if (!isScheduled && group.uses.every((use) => liveTasksOf(view, use).length === 0)) {
      const shown = shownVolumes({ Volumes, HostPaths: projectHostPaths(view, Volumes) });
      warnings.push(`${shown.join(', ')} of ${nodeDisplayName(node)} is not restored, as no task uses it`);
      continue;
    }
    const { repositories, error = '' } = await findSnapshots(view, reader, lost, group.uses.map(replicaName));
    if (error) warnings.push(error);
    const { Snapshot, doubts } = chooseNewest(view, repositories.keys(), Services, Volumes);
    warnings.push(...doubts);
    found.push({
      NodeID: node.ID,
      Volumes,
      Services,
      Snapshot,
      Repository: Snapshot && repositories.get(Snapshot)!,
      ChangeID: '',
      Error: error,
    });
  }
  const replicas = [...view.list('Task')].filter(({ DesiredState }) => DesiredState === 'running');
  const covered = [
    ...found.flatMap(({ Snapshot, Volumes }) => Snapshot?.Volumes ?? Volumes),
    ...nodeBackups(view).flatMap(({ Volumes }) => Volumes),
  ];
  warnings.push(...leftOutWarnings(view, 'the restore', replicas, covered));
  return found;
}

/** Of the volumes of global services, and of unlisted host paths. */
const nodeBackups = (view: View) =>
  [...view.list('VolumeBackup')].filter(
    (one) =>
      (isHostPathBackup(one) ? one.Location : isGlobalSubject(one) && one.LastGood) &&
      view.byName('Service', one.ServiceName),
  );

/** A machine that replaces several nodes gets the volumes of one: of the node with its name, if there is one. */
export async function findNodeData(
  view: View,
  reader: RepositoryReader,
  { Nodes, Data }: Recovery,
  warnings: string[],
): Promise<LostData[]> {
  const found: LostData[] = [];
  const rank = ({ Name, Replacement }: LostNode) => Number(Name !== Replacement);
  for (const { ID: NodeID, Name, Replacement } of Nodes.toSorted((a, b) => rank(a) - rank(b))) {
    const merged = Nodes.filter((one) => one.Replacement === Replacement).map(({ ID }) => ID);
    for (const record of nodeBackups(view).filter((one) => one.NodeID === NodeID)) {
      const taken = [...Data, ...found].filter((one) => merged.includes(one.NodeID));
      const names = record.Volumes.filter(
        (name) => !taken.some((one) => one.NodeID === NodeID && one.Volumes.includes(name)),
      );
      if (names.length === 0) continue;
      const lost = { node: nodeOrRemoved(view, NodeID)!, names, group: { names, uses: [{ ...record, Sources: [] }] } };
      const Services = [...new Set([record, ...usesOfPath(view, NodeID, names[0]!)].map((use) => use.ServiceName))];
      const { repositories, error } = await findSnapshots(view, reader, lost, [
        ownerInSeries(seriesOf(view, record, false)),
      ]);
      const { Snapshot, doubts } = chooseNewest(view, repositories.keys(), [record.ServiceName], names);
      const skip = (why: string) =>
        warnings.push(
          `${withHostPaths(view, names.join(', '))} of ${record.ServiceName} on ${Name} is not restored: ${why}`,
        );
      if (Snapshot === null) skip(error ?? 'no backup was found');
      else if (Snapshot.IsDump) skip(`its snapshot ${snapshotTitle(Snapshot)} is a dump, which you have to load`);
      else if (taken.some((one) => one.Volumes.some((name) => names.includes(name))))
        skip(`${Replacement} gets that of another node. Its data stays in the snapshot ${snapshotTitle(Snapshot)}`);
      else {
        warnings.push(...doubts);
        const Repository = repositories.get(Snapshot)!;
        found.push(complete('LostData', { NodeID, Volumes: names, Services, Snapshot, Repository }));
      }
    }
  }
  return found;
}

/** `doubts`: what the owner must know if it is restored. */
function chooseNewest(view: View, snapshots: Iterable<BackupSnapshot>, services: string[], volumes: string[]) {
  const all = [...snapshots].sort((a, b) => Date.parse(a.Time) - Date.parse(b.Time));
  // The files of a service that has switched to dumps may be months old.
  const usesDumps = services.every((name) => backupLabels.command.read(view.byName('Service', name)?.Spec?.Labels));
  const Snapshot = preferredSnapshots(all).findLast(({ IsDump }) => usesDumps || !IsDump) ?? null;
  const doubts = Snapshot
    ? [...snapshotWarnings(all, Snapshot), ...contentWarnings(view, Snapshot, volumes, 'is not restored')]
    : [];
  return { Snapshot, doubts: doubts.map((text) => `${services[0]}: ${text}`) };
}

/** Only in the cluster's repository and the group's own: another stack can write any snapshot into its repository. */
async function findSnapshots(
  view: View,
  reader: RepositoryReader,
  { node, group, names }: Omit<LostGroup, 'cause'>,
  owners: string[],
) {
  const services = group.uses.flatMap(({ ServiceName }) => view.byName('Service', ServiceName) ?? []);
  const own = services.filter(({ Spec }) => backupLabelsOf(view, Spec));

  const isOfGroup = ({ Series, Volumes }: BackupSnapshot) =>
    isOfCluster(view, Series) && owners.includes(ownerInSeries(Series)) && Volumes.some((name) => names.includes(name));
  const found = new Map<BackupSnapshot, BackupRepository>();
  for (const service of [...own, undefined]) {
    try {
      const repository = service ? settingsOf(view, service).Repository : clusterRepository(view);
      const snapshots = await reader.list(repository.Location, accessTo(view, repository)!);
      for (const snapshot of snapshots.filter(isOfGroup)) found.set(snapshot, repository);
    } catch (thrown) {
      // What the cluster's repository has of it is from before it got its own.
      const error = `cannot read the backups of ${withHostPaths(view, names.join(', '))} of ${nodeDisplayName(node)}: ${messageOf(thrown)}`;
      return { repositories: found, error };
    }
  }
  return { repositories: found };
}

/** Without those that a surviving worker runs. */
export function findSavedImages(view: View, snapshots: readonly BackupSnapshot[], state: BackupSnapshot): SavedImage[] {
  const surviving = [...view.list('Node')]
    .filter(({ Spec, Status }) => Spec?.Role === 'worker' && Status?.State === 'ready')
    .flatMap(({ ID }) => [...view.tasksOfNode(ID)].filter(isTaskRunning))
    .flatMap(({ Spec }) => nodeImagesOf(Spec).map(({ Reference }) => Reference));
  return nodeImagesInUse(view).flatMap(({ Reference, IsPinned }) => {
    const Snapshot = findImageSnapshot(snapshots, state.Series, Reference);
    return Snapshot && !surviving.includes(Reference) ? { Reference, Snapshot, IsPinned, Error: '' } : [];
  });
}
