import { changesUnderWay } from '../../../../src/manager/volumes/changes.js';
import { isDesiredUp } from '../../../../src/model/task/task-states.js';
import type { View } from '../../../../src/store/view.js';

const omitted = ['Version', 'CreatedAt', 'UpdatedAt', 'Description', 'Volumes', 'Histories', 'Origin'];

/** What the managers believe, for the message of a seed that fails. */
export function describeRecords(view: View | undefined, volume?: string): string[] {
  if (view === undefined) return [];
  const records = [
    [...view.list('Node')].map(({ ID, Status, VolumeCheck = '' }) => `${ID} ${Status?.State} ${VolumeCheck}`),
    ...(volume ? view.volumesNamed(volume) : []),
    ...view.list('VolumeLocation'),
    ...view.list('VolumeCopy'),
    ...changesUnderWay(view),
    ...[...view.list('Task')].filter(isDesiredUp).map(({ NodeID, Status }) => [NodeID, Status?.State, Status?.Err]),
  ];
  return records.map((one) =>
    JSON.stringify(one, (key, value) => (value && !omitted.includes(key) ? value : undefined)),
  );
}
