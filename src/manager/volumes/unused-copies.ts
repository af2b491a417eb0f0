import { parseConstraints, satisfies } from '../../model/node/constraints.js';
import type { TaskSpec, Volume } from '../../model/types.js';
import { hasTemplate } from '../../model/validate/check.js';
import { storageOf } from '../../model/volume/storage.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';
import { volumeNamesByNode } from './task-volumes.js';

/** The volumes that a replica would get for this source, on the nodes that have one. */
export function volumesFor(view: View, source: string, replica: Replica): Volume[] {
  if (!hasTemplate(source)) return [...view.volumesNamed(source)];
  const nameOn = volumeNamesByNode(view, source, replica);
  return [...view.list('Node')].flatMap(({ ID }) => view.volumeOn(ID, nameOn(ID)) ?? []);
}

/** Those of them that may have data which a replica without any should find: local ones that nobody gave up, where its constraints let it run. */
export function copiesFor(view: View, source: string, replica: Replica, spec: TaskSpec | null): Volume[] {
  const volumes = volumesFor(view, source, replica).filter(
    (one) => !one.IsGivenUp && !one.IsMissing && !one.IsUnwritten && storageOf(one.Description!) === 'local',
  );
  const constraints = volumes.length === 0 ? [] : parseConstraints(spec?.Placement?.Constraints ?? []);
  return volumes.filter(({ NodeID }) => {
    const node = view.get('Node', NodeID);
    return node !== undefined && satisfies(node, constraints);
  });
}
