import { volumePlacementLabel, volumePlacements } from '../../../model/service/local-volumes.js';
import type { ServiceSpec } from '../../base/client/api-types.js';
import { booleanFlag, type Flag, type FlagValues } from '../../base/command-line/flag.js';
import { shoalLabelFlag } from './label-flags.js';

export const volumePlacementFlag = shoalLabelFlag(
  'volume-placement',
  'Where tasks with local volumes run: where their data is ("keep"), new replicas too ("shared"), or anywhere ("ignore")',
  { defaultText: '"keep"', values: volumePlacements },
);

export const startEmptyFlag: Flag<boolean> = {
  ...booleanFlag(
    'start-empty',
    'Start the tasks that wait for the node with their volumes on any node, with empty ones',
  ),
  isShoalOnly: true,
};

export function applyVolumePlacement(spec: ServiceSpec, values: FlagValues): void {
  const placement = values.get(volumePlacementFlag);
  if (placement !== undefined) spec.Labels = { ...spec.Labels, [volumePlacementLabel]: placement };
}
