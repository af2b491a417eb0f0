import { memoized } from '../../model/collections.js';
import { complete } from '../../model/encoding/codec.js';
import type { Mount, Node, Task, TaskSpec, Volume } from '../../model/types.js';
import { hasTemplate } from '../../model/validate/check.js';
import { isNamedVolume, requestedStorageOf, type Storage, storageOf } from '../../model/volume/storage.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';
import { expandTaskMount } from '../../template/task-templates.js';
import { nodeOrRemoved } from './removed-nodes.js';

/** Whether the node has said that its report lacks volumes. */
export const hasUnreportedVolumes = (node: Node | undefined): boolean =>
  node?.Description?.Limitations?.some(({ Code }) => Code === 'volumes-unlisted' || Code === 'too-many-volumes') ??
  false;

export function namedMountsOf(spec: TaskSpec | null | undefined): Mount[] {
  return spec?.ContainerSpec?.Mounts.filter(isNamedVolume) ?? [];
}

/** A named volume of a task, on the task's node. */
export interface NamedVolume {
  /** As in the specification, where it may be a template. */
  source: string;
  /** With its templates expanded: `Source` is the volume's name. */
  mount: Mount;
  /** Undefined while the node has not reported it. */
  volume: Volume | undefined;
  /** That of the reported volume; without one, of the volume that the mount would create. */
  storage: Storage;
}

/** The named volumes that the task has, or would get, on its node. */
export function namedVolumesOf(view: View, task: Task): NamedVolume[] {
  return namedMountsOf(task.Spec).map((written) => {
    const mount = expandedMount(view, task, written);
    const volume = view.volumeOn(task.NodeID, mount.Source);
    const storage = volume?.Description ? storageOf(volume.Description) : requestedStorageOf(mount);
    return { source: written.Source, mount, volume, storage };
  });
}

/** By id of a node: the mount as a task of the replica would get it there, but for its target. */
export function mountsByNode(view: View, mount: Mount, { serviceName, slot }: Replica): (nodeID: string) => Mount {
  if (!isTemplatedMount(mount)) return () => mount;
  const service = view.byName('Service', serviceName);
  const task = complete('Task', {
    ServiceID: service?.ID ?? '',
    ServiceName: serviceName,
    ServiceLabels: service?.Spec?.Labels ?? {},
    Slot: slot,
  });
  const expand = (NodeID: string) => expandedMount(view, { ...task, NodeID }, mount);
  // Expanding is slow, and a plan asks for each slot on each node. So the usual placeholders of a node pass through one expansion, as marks.
  const marked = { ...mount, Target: '', Source: mount.Source.replace(/\{\{\s*\.Node\.(ID|Hostname)\s*\}\}/g, '<$1>') };
  if (slot === 0 || JSON.stringify(marked).includes('Node')) return expand; // the slot 0 is named after the node
  const expanded = { ...expandedMount(view, task, marked), Target: mount.Target };
  if (marked.Source === mount.Source) return () => expanded;
  return (nodeID) => {
    const hostname = nodeOrRemoved(view, nodeID)?.Description?.Hostname ?? '';
    const Source = expanded.Source.replace(/<(ID|Hostname)>/g, (_, field) => (field === 'ID' ? nodeID : hostname));
    return { ...expanded, Source };
  };
}

/** The same for the source of a mount alone. */
export function volumeNamesByNode(view: View, source: string, replica: Replica): (nodeID: string) => string {
  if (!hasTemplate(source)) return () => source;
  const mountOn = mountsByNode(view, complete('Mount', { Type: 'volume', Source: source }), replica);
  return (nodeID) => mountOn(nodeID).Source;
}

/** Mounts are immutable, and shared by the tasks of a service. */
export const isTemplatedMount = memoized((mount: Mount) =>
  hasTemplate(JSON.stringify([mount.Source, mount.VolumeOptions?.DriverConfig])),
);

/** The mount as it is written if its template fails. */
export function expandedMount(view: View, task: Task, mount: Mount): Mount {
  if (!isTemplatedMount(mount)) return mount;
  try {
    return expandTaskMount(task, mount, view.get('Node', task.NodeID)?.Description ?? undefined);
  } catch {
    return mount; // the node rejects the task, with the reason
  }
}
