import { withStoredDefaults } from '../service/spec-defaults.js';
import type { Service, ServiceSpec } from '../types.js';
import { type LabelMap, turnedOff } from './label-row.js';
import { knownLabels } from './label-table.js';

// Most clients send a whole specification, without the labels that they do not know. So leaving out a label that protects data or access does
// not remove it. See docs/decisions/0110-one-guard.md.

const protectionsIn = (labels: LabelMap) =>
  knownLabels('service', labels).filter(({ row, name }) => row.protection && (row.protection.includes?.(name) ?? true));

/** `given` with the protections of `stored` that it leaves out, and without those that it turns off. */
export function withProtections(stored: ServiceSpec | null | undefined, given: ServiceSpec): ServiceSpec {
  const kept = stored ? keptLabels(stored, given) : {};
  const ended = protectionsIn(given.Labels).filter(
    // A secret may have been named "off" before that was a keyword.
    ({ row, name, text }) => text === turnedOff && !row.protection!.storesOff && stored?.Labels[name] !== text,
  );
  if (Object.keys(kept).length + ended.length === 0) return given;
  const Labels = { ...kept, ...given.Labels };
  for (const { name } of ended) delete Labels[name];
  // What is protected may be gone, such as the volumes of a service that has become a global job.
  for (const { row, name } of knownLabels('service', kept)) {
    if (name in given.Labels) continue;
    const value = row.read({ [row.name]: kept[name]! });
    if (!((row.main ?? name) in Labels) || row.conflict?.(value, withStoredDefaults({ ...given, Labels }), name))
      delete Labels[name];
  }
  return { ...given, Labels };
}

function keptLabels(stored: ServiceSpec, given: ServiceSpec): LabelMap {
  const omitted = protectionsIn(stored.Labels).filter(({ name }) => !(name in given.Labels));
  return Object.assign({}, ...omitted.map(({ row, name }) => row.protection!.kept(name, stored, given)));
}

/** The spec that a rollback of the service restores. */
export function specAfterRollback({ Spec, PreviousSpec }: Service): ServiceSpec | null {
  const spec = PreviousSpec && withProtections(Spec, PreviousSpec);
  return spec && spec !== PreviousSpec ? withStoredDefaults(spec) : spec;
}

/** `given`: the spec that was asked for; `spec`: the one that is stored. */
export function keptProtectionWarnings(given: ServiceSpec, spec: ServiceSpec): string[] {
  const names = protectionsIn(spec.Labels).flatMap(({ name }) => (name in given.Labels ? [] : name));
  if (names.length === 0) return [];
  return [
    `service ${spec.Name} keeps ${names.join(', ')}: leaving out such a label does not remove it. To remove one, set it to "${turnedOff}"`,
  ];
}
