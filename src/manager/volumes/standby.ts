import { nodeNameByID } from '../../model/node/node-names.js';
import { compareCodeUnits } from '../../model/text.js';
import type { VolumeCopy } from '../../model/types.js';
import { formatDuration } from '../../model/units.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';
import { volumeNamesOf } from './changes.js';
import { volumeNamesByNode } from './task-volumes.js';

/** The complete standby copies of a node's volume, the newest first. */
export function standbysOf(view: View, sourceNodeID: string, volumeName: string): VolumeCopy[] {
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.Purpose === 'standby' && copy.SourceNodeID === sourceNodeID)
    .filter((copy) => copy.StateAt !== '' && !copy.IsDiscarded && volumeNamesOf(copy).includes(volumeName))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}

/** For a replica that waits for its volume on a node: the copy that it could continue from, if that volume is out of reach. It does not change with the time. */
export function promotionOffer(view: View, replica: Replica, source: string, nodeID: string): string | undefined {
  const name = volumeNamesByNode(view, source, replica)(nodeID);
  const [copy] = standbysOf(view, nodeID, name);
  const isLost = view.get('Node', nodeID)?.Status?.State === 'down' || view.volumeOn(nodeID, name)?.IsMissing;
  if (copy === undefined || !isLost) return undefined;
  const stops = [...view.tasksOfNode(nodeID)]
    .filter(({ ServiceName, Slot }) => ServiceName === replica.serviceName && Slot === replica.slot)
    .filter(({ Status }) => Status?.State !== 'orphaned') // which is written a day later
    .map(({ UpdatedAt }) => Date.parse(UpdatedAt));
  const before_s = Math.ceil((Math.max(...stops) - Date.parse(copy.StateAt)) / 1000);
  const age = before_s > 0 ? `, ${formatDuration(before_s * 1e9)} before its task was lost` : '';
  const time = copy.StateAt.replace(/\.\d+/, '');
  return `${nodeNameByID(view, copy.NodeID)} has a copy from ${time}${age}; to continue from it: shoal volume promote ${name}`;
}
