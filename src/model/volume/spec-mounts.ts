import type { Mount, ServiceSpec } from '../types.js';
import { cleanPath } from './directories.js';

export const mountsIn = (spec: ServiceSpec | null | undefined): readonly Mount[] =>
  spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];

export const mountAt = (spec: ServiceSpec | null | undefined, cleanTarget: string | undefined): Mount | undefined =>
  mountsIn(spec).find(({ Target }) => cleanPath(Target) === cleanTarget);
