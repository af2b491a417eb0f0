import type { ServiceSpec } from '../../../model/api-types.js';
import { volumePlacementLabel, volumePlacements } from '../../../model/service/local-volumes.js';
import { volumeOverlapLabel, volumeOverlaps } from '../../../model/volume/overlap.js';
import { booleanFlag, type Flag, type FlagValues } from '../../base/command-line/flag.js';
import { shoalLabelFlag } from './label-flags.js';

export const volumePlacementFlag = shoalLabelFlag(
  'volume-placement',
  'Where tasks with local volumes run: where their data is ("keep"), new replicas too ("shared"), or anywhere ("ignore")',
  { defaultText: '"keep"', values: volumePlacements },
);

export const volumeOverlapFlag = shoalLabelFlag(
  'volume-overlap',
  'Whether a task may start while the one before it still runs on a writable local volume ("never", "allow")',
  { defaultText: '"never"', values: volumeOverlaps },
);

export const startEmptyFlag: Flag<boolean> = {
  ...booleanFlag(
    'start-empty',
    'Start the tasks that wait for the node with their volumes on any node, with empty ones',
  ),
  isShoalOnly: true,
};

export function applyVolumeFlags(spec: ServiceSpec, values: FlagValues): void {
  const placement = values.get(volumePlacementFlag);
  if (placement !== undefined) spec.Labels = { ...spec.Labels, [volumePlacementLabel]: placement };
  const overlap = values.get(volumeOverlapFlag);
  if (overlap !== undefined) spec.Labels = { ...spec.Labels, [volumeOverlapLabel]: overlap };
}
