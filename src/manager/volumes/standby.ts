import { nodeNameByID } from '../../model/node/node-names.js';
import { compareCodeUnits } from '../../model/text.js';
import type { VolumeChange, VolumeCopy } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { failsOver } from '../../model/volume/failover.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';
import { isUnderWay } from './changes.js';
import { volumeNamesByNode } from './task-volumes.js';

/** The complete standby copies of a node's volume, the newest first. */
export function standbysOf(view: View, sourceNodeID: string, volumeName: string): VolumeCopy[] {
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.Purpose === 'standby' && copy.SourceNodeID === sourceNodeID)
    .filter((copy) => copy.StateAt !== '' && !copy.IsDiscarded && volumeNamesOf(copy).includes(volumeName))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}

const promotablePurposes: readonly string[] = ['moved', 'replaced', 'outdated', 'standby'];

/** Whether it is complete, and set aside. */
export function isPromotable({ Purpose, StateAt, IsInPlace, IsDiscarded }: VolumeCopy): boolean {
  return (
    promotablePurposes.includes(Purpose) && !IsInPlace && !IsDiscarded && (Purpose !== 'standby' || StateAt !== '')
  );
}

/**
 * The copies to continue from if the node has lost the volume, the newest first. A standby becomes `outdated` when its volume disappears or its node is
 * removed, so that it is never renewed from an empty one; it still counts for as long as nothing has taken the volume's place.
 */
export function copiesToContinueFrom(view: View, nodeID: string, name: string): VolumeCopy[] {
  const standbys = standbysOf(view, nodeID, name);
  const all = view.all ?? view;
  const isGone = all.volumeOn(nodeID, name)?.IsMissing ?? [...all.volumesNamed(name)].every((one) => one.IsGivenUp);
  if (standbys.length > 0 || !isGone) return standbys;
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.SourceNodeID === nodeID && isPromotable(copy) && volumeNamesOf(copy).includes(name))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}

/** For a replica that waits for its volume on a node: the copy that it could continue from, if that volume is out of reach. It does not change with the time. */
export function promotionOffer(view: View, replica: Replica, source: string, nodeID: string): string | undefined {
  const name = volumeNamesByNode(view, source, replica)(nodeID);
  const isReplaced = (change: VolumeChange) =>
    isUnderWay(change) && change.FromNodeID === nodeID && volumeNamesOf(change).includes(name);
  if ([...view.list('VolumeChange')].some(isReplaced)) return undefined;
  const [copy] = copiesToContinueFrom(view, nodeID, name);
  const isDown = view.get('Node', nodeID)?.Status?.State === 'down';
  const isLost = isDown || view.volumeOn(nodeID, name)?.IsMissing;
  if (copy === undefined || !isLost) return undefined;
  const stops = [...view.tasksOfNode(nodeID)]
    .filter(({ ServiceName, Slot }) => ServiceName === replica.serviceName && Slot === replica.slot)
    .filter(({ Status }) => Status?.State !== 'orphaned') // which is written a day later
    .map(({ UpdatedAt }) => Date.parse(UpdatedAt));
  const before_ms = Math.max(...stops) - Date.parse(copy.StateAt);
  const age = before_ms > 0 ? `, ${formatSpan(before_ms)} before its task was lost` : '';
  const isAutomatic = isDown && failsOver(view.byName('Service', replica.serviceName)?.Spec?.Labels);
  const automatic = isAutomatic ? ', which the leader promotes unless shoal status says otherwise' : '';
  const time = copy.StateAt.replace(/\.\d+/, '');
  return `${nodeNameByID(view, copy.NodeID)} has a copy from ${time}${age}${automatic}; to continue from it: shoal volume promote ${name}`;
}
