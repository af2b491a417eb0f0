import type { ServiceSpec } from '../model/types.js';
import type { View } from './view.js';

/** What services are now, and what a rollback of a service or a stack can make of them. Their images, secrets and configs must stay. */
export function* restorableSpecs(view: View): Iterable<ServiceSpec> {
  for (const { Spec, PreviousSpec, Release } of view.list('Service')) {
    if (Spec) yield Spec;
    if (PreviousSpec) yield PreviousSpec;
    if (Release?.FormerSpec) yield Release.FormerSpec;
  }
  for (const { Content } of view.list('Deployment')) {
    for (const { Spec } of Content?.Services ?? []) if (Spec) yield Spec;
  }
}
