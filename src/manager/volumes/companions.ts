import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import type { Mount } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { namedMountsOf } from './task-volumes.js';

/** By name of a service: the named volumes of others that share its namespaces, and so run where it does. */
export function mountsOfCompanions(view: View): ReadonlyMap<string, readonly Mount[]> {
  const mounts = new Map<string, readonly Mount[]>();
  for (const { Spec } of view.list('Service')) {
    const name = namespaceService(Spec?.TaskTemplate?.ContainerSpec?.OptionLabels ?? {});
    if (name === undefined || volumePlacementOf(Spec?.Labels ?? {}) === 'ignore') continue;
    mounts.set(name, [...(mounts.get(name) ?? []), ...namedMountsOf(Spec?.TaskTemplate)]);
  }
  return mounts;
}
