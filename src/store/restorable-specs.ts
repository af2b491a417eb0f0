import type { ServiceSpec } from '../model/types.js';
import type { View } from './view.js';

/** What services are now, and what a rollback or a restore from the trash can make of them. Their images, secrets and configs must stay. */
export function* restorableSpecs(view: View): Iterable<ServiceSpec> {
  for (const { Spec, PreviousSpec, Release, OpenRelease } of view.list('Service')) {
    if (Spec) yield Spec;
    if (PreviousSpec) yield PreviousSpec;
    const other = OpenRelease?.OtherSpec ?? Release?.FormerSpec;
    if (other) yield other;
  }
  for (const { Content } of view.list('Deployment')) {
    for (const { Spec } of Content?.Services ?? []) if (Spec) yield Spec;
  }
  yield* trashedSpecs(view);
}

/** The specs of removed services, and those in the history of removed stacks, the newest first. */
export function* trashedSpecs(view: View): Iterable<ServiceSpec> {
  for (const { Service, Deployment } of [...view.list('TrashedObject')].reverse()) {
    if (Service?.Spec) yield Service.Spec;
    for (const { Spec } of Deployment?.Content?.Services ?? []) if (Spec) yield Spec;
  }
}
