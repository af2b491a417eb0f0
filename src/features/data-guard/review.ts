import type { ReviewedChange, ReviewRequest } from '../../api/objects/change-review.js';
import { ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import { acceptLossFlagName } from '../../model/volume/data-loss.js';
import { wholeView } from '../../store/view.js';
import type { DataLoss } from './data-change.js';
import { findDataLosses } from './find-losses.js';
import { withRecordedLosses } from './recorded-losses.js';

/** The API cuts an error at 1,500 characters, and then drops its reason. */
const listLength_max = 950;
const namesLength_max = 400;

/** Names what a change costs. Shoal's own commands stop for a loss that they have not accepted; that of other clients is stored, for the status. */
export function guardData(
  change: ReviewedChange,
  { view, now_ms, onDataLoss, movesVolumes }: ReviewRequest,
): ReviewedChange {
  const losses = findDataLosses(view, change.operations, movesVolumes);
  const grave = losses.filter(({ remedy }) => remedy);
  if (onDataLoss === 'refuse' && grave.length > 0) throw refusalOf(grave);
  const unaccepted = onDataLoss === undefined ? grave.filter(({ isUncertain }) => !isUncertain) : [];
  return {
    operations: withRecordedLosses(wholeView(view), change.operations, unaccepted, now_ms),
    findings: [...change.findings, ...losses],
  };
}

function refusalOf(losses: readonly DataLoss[]): ShoalError {
  const lines = losses.map(({ message, remedy }) => `  ${message}\n    To keep it, ${remedy}\n`);
  const shown = lines.filter((_, at) => lines.slice(0, at + 1).join('').length <= listLength_max);
  const rest = losses.slice(shown.length);
  const names = [...new Set(rest.flatMap(({ services }) => services))].join(', ');
  if (rest.length > 0)
    shown.push(
      `  ${rest.length} more, in ${names.length > namesLength_max ? `${names.slice(0, namesLength_max)}…` : names}\n`,
    );
  const text = `the change was refused, because data would be lost or unprotected:\n${shown.join('')}To continue anyway, add --${acceptLossFlagName}`;
  return new ShoalError('failed-precondition', text, { reason: reason('data-at-risk', {}) });
}
