import { ShoalError } from '../../model/errors.js';
import type { OperationInit } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';

/** For each access token, and for all other clients together. Every manager has the state in memory, and sends all of it to a new one. */
export const trashLimits = { objects: 20_000, MiB: 64 };

/** Only creations let the state grow, so removals, updates and restores always pass. */
export function refuseCreationBesideFullTrash(
  view: View,
  operations: readonly OperationInit[],
  _now_ms: number,
  tokenName: string,
): void {
  const creates = operations.some(
    (one) => one.Action === 'create' && (one.Service || one.Network || one.Secret || one.Config || one.GitSource),
  );
  if (!creates || operations.some(({ Kind }) => Kind === 'TrashedObject')) return;
  const own = [...wholeView(view).list('TrashedObject')].filter(({ TokenName }) => TokenName === tokenName);
  const size_MiB = own.reduce((sum, { SizeBytes }) => sum + SizeBytes, 0) / 2 ** 20;
  if (own.length <= trashLimits.objects && size_MiB <= trashLimits.MiB) return;
  const remover = tokenName ? `the access token ${tokenName} has` : 'clients without an access token have';
  throw new ShoalError(
    'failed-precondition',
    `${remover} moved more than ${trashLimits.objects} objects or ${trashLimits.MiB} MiB to the trash, and can create nothing more for now. List its entries with "shoal trash ls", and delete some with "shoal trash empty NAME"`,
  );
}
