import type { ServiceSpec } from '../../../model/api-types.js';
import { strategyLabel } from '../../../model/service/placement-labels.js';
import type { FlagValues } from '../../base/command-line/flag.js';
import { setList } from './apply-container-flags.js';
import * as lists from './list-flags.js';
import { addedItems, removedItems } from './list-flags.js';
import { mergeMap, mergeSorted } from './merge.js';
import * as scalars from './scalar-flags.js';

export function applyPlacement(spec: ServiceSpec, values: FlagValues): void {
  const task = spec.TaskTemplate!;
  const [adds, removes] = [addedItems(values, lists.constraint), removedItems(values, lists.constraint)];
  if (adds.length + removes.length > 0) {
    task.Placement = { ...task.Placement };
    const ordered = values.has(lists.constraint.create)
      ? adds
      : mergeSorted(task.Placement.Constraints ?? [], removes, adds);
    setList(task.Placement, 'Constraints', ordered);
  }
  applyPreferences(spec, values);
  const maxReplicas = values.get(scalars.replicasMaxPerNode);
  if (maxReplicas !== undefined) task.Placement = { ...task.Placement, MaxReplicas: maxReplicas };
}

/** `binpack` becomes a label: Docker's specification knows only preferences that spread. */
function applyPreferences(spec: ServiceSpec, values: FlagValues): void {
  const [adds, removes] = [addedItems(values, lists.preference), removedItems(values, lists.preference)];
  if (removes.includes('binpack')) spec.Labels = mergeMap(spec.Labels, [strategyLabel.name], []);
  if (adds.includes('binpack')) spec.Labels = { ...spec.Labels, [strategyLabel.name]: 'binpack' };
  const more = adds.filter((each) => each !== 'binpack');
  const fewer = removes.filter((each) => each !== 'binpack').map(({ Spread }) => Spread?.SpreadDescriptor);
  if (more.length + fewer.length === 0) return;
  const task = spec.TaskTemplate!;
  task.Placement = { ...task.Placement };
  const kept = (task.Placement.Preferences ?? []).filter(({ Spread }) => !fewer.includes(Spread?.SpreadDescriptor));
  setList(task.Placement, 'Preferences', [...kept, ...more]);
}
