import type { TaskSpec, VolumeLocation } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { namedMountAt } from '../../model/volume/kept-volumes.js';
import { isSameDriver } from '../../model/volume/requests.js';
import { isGeneratedName, requestedDriverOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { hasUnreportedVolumes, namedMountsOf, volumeNamesByNode } from './task-volumes.js';

/** Whether the spec has a new named volume where the replica has kept an anonymous one, and its node can fill it without overwriting anything. */
export function hasNamedSuccessor(
  view: View,
  spec: TaskSpec | null | undefined,
  location: VolumeLocation | undefined,
): boolean {
  if (!location?.IsKept || !location.Contents || ['image', 'scratch'].includes(location.Contents.Kind)) return false;
  const mount = namedMountAt(spec, parseAnonymousName(location.Volume)?.target ?? '');
  if (!mount || mount.VolumeOptions?.Subpath || isGeneratedName(mount.Source)) return false;
  if (!isSameDriver(requestedDriverOf(mount), { Driver: 'local', Options: {} })) return false;
  const { ID, Volume, ServiceName, NodeID, Slot } = location;
  if (hasUnreportedVolumes(view.get('Node', NodeID))) return false;
  const isSharedWithService = [...view.list('Service')].some(
    ({ Spec }) =>
      Spec?.Name !== ServiceName && namedMountsOf(Spec?.TaskTemplate).some(({ Source }) => Source === mount.Source),
  );
  const hasOtherReplicas =
    (view.byName('Service', ServiceName)?.Spec?.Mode?.Replicated?.Replicas ?? 1) > 1 ||
    [...view.list('VolumeLocation')].some((other) => other.Volume === Volume && other.ID !== ID && other.IsKept);
  const isSharedWithReplica = hasOtherReplicas && !mount.Source.includes('.Task.Slot');
  const name = volumeNamesByNode(view, mount.Source, { serviceName: ServiceName, slot: Slot })(NodeID);
  return !isSharedWithService && !isSharedWithReplica && [...view.volumesNamed(name)].every((one) => one.IsUnwritten);
}
