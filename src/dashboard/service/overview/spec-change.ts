import { shortImage } from '../../../model/wording.js';
import type { ServiceObject, SpecObject } from '../api-objects.js';

type Part = readonly [name: string, of: (spec: SpecObject) => unknown];

/** What users change most, in their words. */
const parts: readonly Part[] = [
  ['number of restarts', ({ TaskTemplate }) => TaskTemplate?.ForceUpdate || 0],
  ['environment', ({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Env],
  [
    'command',
    ({ TaskTemplate }) => [TaskTemplate?.ContainerSpec?.Command ?? null, TaskTemplate?.ContainerSpec?.Args ?? null],
  ],
  ['secrets', ({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Secrets],
  ['configs', ({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Configs],
  ['mounts', ({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Mounts],
  ['limits and reservations', ({ TaskTemplate }) => TaskTemplate?.Resources],
  ['placement', ({ TaskTemplate }) => TaskTemplate?.Placement],
  ['networks', ({ TaskTemplate }) => TaskTemplate?.Networks],
  ['ports', ({ EndpointSpec }) => EndpointSpec?.Ports],
  ['replicas', ({ Mode }) => Mode],
];

/** What the last change of a service was: `image shop/web:1 → shop/web:2, environment`; '' if that is not known. */
export function describeSpecChange(details: ServiceObject | undefined): string {
  const { Spec: after, PreviousSpec: before } = details ?? {};
  if (!after || !before) return '';
  const changes = parts.filter(([, of]) => textOf(of(before)) !== textOf(of(after))).map(([name]) => name);
  const [from, to] = [before, after].map((spec) => spec.TaskTemplate?.ContainerSpec?.Image ?? '') as [string, string];
  if (shortImage(from) !== shortImage(to)) changes.unshift(`image ${shortImage(from)} → ${shortImage(to)}`);
  else if (from !== to) changes.unshift(`another build of ${shortImage(to)}`);
  return changes.join(', ') || 'other settings';
}

/** Integers may be bigints; an empty list is as good as none. */
function textOf(value: unknown): string {
  const text = JSON.stringify(value, (_name, item: unknown) => (typeof item === 'bigint' ? String(item) : item)) ?? '';
  return text === '[]' || text === '{}' || text === 'null' ? '' : text;
}
