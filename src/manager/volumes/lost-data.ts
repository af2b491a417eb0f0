import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { volumeLossLabel } from '../../model/service/local-volumes.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Volume, VolumeBackup, VolumeCopy } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { mountsOfCompanions } from './companions.js';
import type { ReplicaData } from './replica-data.js';
import { isPromotable, newestFirst } from './standby.js';
import { namedMountsOf } from './task-volumes.js';

export const waitsOnLoss = (view: View): boolean => clusterSetting(volumeLossLabel, view.cluster()) === 'wait';

/** Whether tasks wait for a promotion, a restore or `--start-empty` once the volume is removed; or its node, with the copies there. */
export function mustNotStartEmpty(view: View, volume: Volume | undefined, { isNodeRemoved = false } = {}): boolean {
  if (volume === undefined || volume.IsGivenUp || !waitsOnLoss(view)) return false;
  const [{ NodeID }, name] = [volume, nameOfVolume(volume)];
  const copies = [...copiesOfVolume(view, NodeID, name), ...copiesLeftInPlace(view, NodeID, name)];
  const hasCopy = copies.some((copy) => !isNodeRemoved || copy.NodeID !== NodeID);
  return hasCopy || backupsOfVolume(view, NodeID, name).length > 0;
}

/** What a move or a promotion has left on the volume's former node. It can be promoted once that node has set it aside. */
function copiesLeftInPlace(view: View, nodeID: string, name: string): VolumeCopy[] {
  return [...view.list('VolumeCopy')].filter(
    (copy) => copy.IsInPlace && !copy.IsDiscarded && copy.HeirNodeID === nodeID && volumeNamesOf(copy).includes(name),
  );
}

/** Its standby copies, and what moves, promotions and restores have kept of it; the newest first. */
export function copiesOfVolume(view: View, nodeID: string, name: string): VolumeCopy[] {
  // The only volume of its name also has the copies from its former nodes, and those that restored managers have found.
  const [only, other] = [...(view.all ?? view).volumesNamed(name)].filter(({ IsGivenUp }) => !IsGivenUp);
  const isOfOnly = ({ Stack }: VolumeCopy) => !other && only?.NodeID === nodeID && only.Owner?.Stack === Stack;
  const copies = [...view.list('VolumeCopy')]
    .filter((copy) => (copy.HeirNodeID || copy.SourceNodeID || copy.NodeID) === nodeID || isOfOnly(copy))
    .filter((copy) => isPromotable(copy) && volumeNamesOf(copy).includes(name));
  return newestFirst(copies);
}

/** The newest first. A repository counts without a recorded backup: restored managers do not know of those that were made later. */
export function backupsOfVolume(view: View, nodeID: string, name: string): VolumeBackup[] {
  return [...view.list('VolumeBackup')]
    .filter(
      ({ NodeID, Volumes, LastGood, Location }) =>
        NodeID === nodeID && Volumes.includes(name) && (LastGood || Location),
    )
    .sort((a, b) => compareCodeUnits(b.LastGood?.StartedAt ?? '', a.LastGood?.StartedAt ?? ''));
}

/** False once its service has dropped the mount. A service that was removed may be deployed again. */
export function isStillMounted(view: View, { replica, source }: ReplicaData): boolean {
  const spec = view.byName('Service', replica.serviceName)?.Spec;
  const mounts = [...namedMountsOf(spec?.TaskTemplate), ...(mountsOfCompanions(view).get(replica.serviceName) ?? [])];
  return !spec || mounts.some(({ Source }) => Source === source);
}
