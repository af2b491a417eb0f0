import type { LabelMap } from '../../../model/labels/label-row.js';
import { secretNamesFor } from '../../../model/service/stack-label.js';
import { declaredRoutes, namedSecrets } from './declared-routes.js';

/** The secrets that the routes of a service with these labels use, by name. */
export function httpSecretNames(labels: LabelMap, exists: (name: string) => boolean): string[] {
  return namedSecrets(declaredRoutes(labels)).flatMap((name) => secretNamesFor(labels, name).find(exists) ?? []);
}
