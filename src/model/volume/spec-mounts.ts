import type { Mount, ServiceSpec } from '../types.js';
import { cleanPath } from './directories.js';

/** A `ServiceSpec` of the model, or of JSON from the API. */
type SpecWith<M> = { TaskTemplate?: { ContainerSpec?: { Mounts?: readonly M[] } | null } | null };

export const mountsIn = <M>(spec: SpecWith<M> | null | undefined): readonly M[] =>
  spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];

export const mountAt = (spec: ServiceSpec | null | undefined, cleanTarget: string | undefined): Mount | undefined =>
  mountsIn(spec).find(({ Target }) => cleanPath(Target) === cleanTarget);
