import { nodesSatisfying } from '../../model/node/constraints.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { HostPath, Node, Service, ServiceSpec } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { isPathWithin } from '../../model/volume/directories.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { isExternalVolume } from '../../model/volume/requests.js';
import { type View, wholeView } from '../../store/view.js';
import { changesUnderWay, copyInPlaceOn } from './changes.js';
import { hasData, hostDirectoriesOf, hostPathOn, takesAnyContent, usesOneCopy } from './host-directories.js';
import { tracksData } from './implicit-mounts.js';
import { currentData, type ReplicaData } from './replica-data.js';
import { isTemplatedMount, namedMountsOf } from './task-volumes.js';
import { copiesFor } from './unused-copies.js';

/** Data that a service is meant to have once, and of which the nodes that may run it have separate copies. */
export interface SplitData {
  /** A host path, or the name of a volume. */
  name: string;
  isHostPath: boolean;
  inUse: Node[];
  unused: Node[];
}

/** A directory or volume, with the nodes that report data in it. */
interface Candidate extends Pick<SplitData, 'name' | 'isHostPath'> {
  /** As in a `VolumeLocation`. */
  source: string;
  holders: Node[];
}

/** By service. It goes by what nodes report, because the tasks that wrote a copy may have left the history. */
export function findSplitData(view: View): Map<Service, SplitData[]> {
  const found = new Map<Service, SplitData[]>();
  const all = wholeView(view);
  let bySource: ReadonlyMap<string, ReplicaData[]> | undefined;
  for (const service of view.list('Service')) {
    const spec = service.Spec!;
    if (!spec.Mode?.Replicated || !spec.TaskTemplate?.ContainerSpec?.Mounts.length || !tracksData(service)) continue;
    const split = [...directoriesOf(all, spec), ...volumesOf(all, spec)].flatMap((candidate) => {
      bySource ??= Map.groupBy([...currentData(all).values()], ({ source }) => source);
      return splitOf(all, service, candidate, bySource.get(candidate.source) ?? []) ?? [];
    });
    if (split.length > 0) found.set(service, split);
  }
  return found;
}

const contentsOf = (found: HostPath | undefined) => (hasData(found) ? (found!.Fingerprint ?? 'data') : 'none');

function directoriesOf(view: View, spec: ServiceSpec): Candidate[] {
  return hostDirectoriesOf(view, spec).flatMap(({ path }) => {
    const reports = Array.from(view.list('NodePaths'), ({ ID }) => hostPathOn(view, ID, path));
    if (!usesOneCopy(spec, path) || new Set(reports.map(contentsOf)).size < 2) return [];
    const allowed = nodesSatisfying(view.list('Node'), spec.TaskTemplate);
    const holders = allowed.filter(({ ID }) => hasData(hostPathOn(view, ID, path)));
    return { name: path, isHostPath: true, source: directoryVolumeName(path), holders };
  });
}

/** Several replicas have a volume each, and the owner creates an external one on each node. */
function volumesOf(view: View, { Name, Mode, Labels, TaskTemplate }: ServiceSpec): Candidate[] {
  if (Mode?.Replicated?.Replicas !== 1) return [];
  const mounts = namedMountsOf(TaskTemplate).filter(
    (mount) => !mount.ReadOnly && !isTemplatedMount(mount) && !isExternalVolume(mount, Labels),
  );
  return [...new Set(mounts.map(({ Source }) => Source))].flatMap((source) => {
    const copies = copiesFor(view, source, { serviceName: Name, slot: 1 }, TaskTemplate);
    const holders = copies.map(({ NodeID }) => view.get('Node', NodeID)!);
    return holders.length < 2 ? [] : { name: source, isHostPath: false, source, holders };
  });
}

/** `locations`: of all replicas that use the candidate, also of other services. */
function splitOf(
  view: View,
  { ID, Spec }: Service,
  candidate: Candidate,
  locations: readonly ReplicaData[],
): SplitData | undefined {
  const { name, isHostPath, source, holders } = candidate;
  const slots = new Set([...view.tasksOfService(ID)].filter(isDesiredUp).map(({ Slot }) => Slot));
  const own = locations.filter(({ replica }) => replica.serviceName === Spec!.Name);
  const homeIDs = new Set(
    own.filter(({ replica, isLocal }) => isLocal && slots.has(replica.slot)).map(({ nodeID }) => nodeID),
  );
  const inUse = [...homeIDs].flatMap((id) => view.get('Node', id) ?? []);
  const [home] = inUse;
  if (!home || (isHostPath && (hostPathOn(view, home.ID, name)?.Kind ?? 'unknown') === 'unknown')) return undefined;

  const differs = (node: Node) =>
    !isHostPath || contentsOf(hostPathOn(view, node.ID, name)) !== contentsOf(hostPathOn(view, home.ID, name));
  const others = holders.filter(
    (node) =>
      node !== home &&
      node.Status?.State === 'ready' &&
      differs(node) &&
      // A replica that was scaled away keeps its volume.
      (isHostPath || !own.some(({ nodeID }) => nodeID === node.ID)) &&
      !isKnownCopy(view, source, home, node) &&
      !belongsToOtherService(view, candidate, home, node),
  );
  if (others.length === 0) return undefined;
  return { name, isHostPath, inUse, unused: others.filter((node) => !inUse.includes(node)) };
}

/** Whether a move, promotion or restore has left the copy on `node`, or is making it. */
function isKnownCopy(view: View, source: string, home: Node, node: Node): boolean {
  const volume = view.volumeOn(node.ID, source);
  return (
    Boolean(volume?.IsGivenUp || volume?.SupersededBy) ||
    Boolean(view.volumeOn(home.ID, source)?.FormerNodeIDs.includes(node.ID)) ||
    copyInPlaceOn(view, node.ID, source) !== undefined ||
    changesUnderWay(view).some((change) => volumeNamesOf(change).includes(source))
  );
}

/** Whether a service writes to it on `node` that has a copy on each node, or that cannot run on `home`. */
function belongsToOtherService(view: View, { name, isHostPath }: Candidate, home: Node, node: Node): boolean {
  return [...view.list('Service')].some((service) => {
    const spec = service.Spec!;
    const paths = hostMountsOf(spec.TaskTemplate).filter(
      ({ path, isWritable }) => isWritable && isPathWithin(path, name),
    );
    const writes = isHostPath
      ? paths.length > 0
      : namedMountsOf(spec.TaskTemplate).some(({ Source, ReadOnly }) => Source === name && !ReadOnly);
    const allowed = writes ? nodesSatisfying([home, node], spec.TaskTemplate) : [];
    if (!allowed.includes(node)) return false;
    const hasCopyOnEachNode = isHostPath
      ? paths.some((mount) => takesAnyContent(spec, mount) || !usesOneCopy(spec, mount.path))
      : !tracksData(service) || (spec.Mode?.Replicated?.Replicas ?? 1) > 1;
    return hasCopyOnEachNode || !allowed.includes(home);
  });
}
