import type { Caller } from '../../../api/access/caller.js';
import { authorizeMounts, limitedError } from '../../../api/access/volume-rules.js';
import { matchesStack } from '../../../model/access/roles.js';
import { secretNamesFor, stackLabel } from '../../../model/service/stack-label.js';
import type { OperationInit, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';

/**
 * For a caller who is limited to stacks: whoever says where backups go gets the service's volumes and the secrets that the labels name, so all of them must
 * be the caller's own. The service keeps what an admin has given it. Throws `forbidden`. `operations`: of the change, which may create the secrets.
 */
export function authorizeBackupLabels(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
  operations: readonly OperationInit[],
): void {
  if (caller.stack === '') return;
  const { repository, password, credentials } = backupLabels;
  const isKept = (name: string) => before?.Labels[name] === after.Labels[name];
  if (!(repository.name in after.Labels)) return;
  const isSameTarget = [repository.name, password.name, credentials.name, stackLabel].every(isKept);
  // A lent volume that the token has removed must not return after the token has chosen a repository.
  authorizeMounts(caller, view, isSameTarget ? before : undefined, after);
  if (isSameTarget) return;
  const specOf = (name: string) =>
    operations.findLast(({ Secret }) => Secret?.Spec?.Name === name)?.Secret?.Spec ?? view.byName('Secret', name)?.Spec;
  for (const row of [password, credentials]) {
    const name = row.read(after.Labels);
    if (name === undefined) continue;
    const specs = secretNamesFor(after.Labels, name).flatMap((one) => specOf(one) ?? []);
    if (specs.length > 0 && specs.every(({ Labels }) => matchesStack(caller.stack, Labels?.[stackLabel] ?? '')))
      continue;
    throw limitedError(
      caller,
      `the label ${row} must have the full name of a secret in one of these stacks, not ${name}`,
    );
  }
}
