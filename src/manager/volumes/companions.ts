import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import type { Mount, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { implicitMounts } from './implicit-mounts.js';
import { namedMountsOf } from './task-volumes.js';

const lenderOf = (spec: ServiceSpec | null | undefined) =>
  namespaceService(spec?.TaskTemplate?.ContainerSpec?.OptionLabels ?? {});

/** By name of a service: its implicit mounts, and the volumes of others that share its namespaces, and so run where it does. */
export function mountsOfCompanions(view: View, implicit = implicitMounts(view)): ReadonlyMap<string, readonly Mount[]> {
  const mounts = new Map(implicit);
  for (const { Spec } of view.list('Service')) {
    if (volumePlacementOf(Spec?.Labels ?? {}) === 'ignore') continue;
    const lenders = new Set<string>(); // a sidecar may have sidecars
    for (let name = lenderOf(Spec); name && !lenders.has(name); name = lenderOf(view.byName('Service', name)?.Spec))
      lenders.add(name);
    for (const name of lenders)
      mounts.set(name, [
        ...(mounts.get(name) ?? []),
        ...namedMountsOf(Spec?.TaskTemplate),
        ...(implicit.get(Spec!.Name) ?? []),
      ]);
  }
  return mounts;
}
