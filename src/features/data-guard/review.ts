import type { ReviewedChange, ReviewRequest } from '../../api/objects/change-review.js';
import { settingOf } from '../../model/defaults/settings.js';
import { ShoalError } from '../../model/errors.js';
import { isEnabled } from '../../model/feature-level.js';
import { acceptLossFlagName } from '../../model/volume/data-loss.js';
import { wholeView } from '../../store/view.js';
import { findDataLosses } from './find-losses.js';
import { withRecordedLosses } from './recorded-losses.js';

/** Names what a change costs. Shoal's own commands stop for a loss that they have not accepted; that of other clients is stored, for the status. */
export function guardData(
  change: ReviewedChange,
  { view, now_ms, isPreview, onDataLoss, movesVolumes }: ReviewRequest,
): ReviewedChange {
  const losses = findDataLosses(view, change.operations, movesVolumes);
  const grave = settingOf('data-loss', view.cluster()) === 'refuse' ? losses.filter(({ remedy }) => remedy) : [];
  const stops = onDataLoss === 'refuse' && grave.length > 0;
  if (stops && !isPreview) {
    const lines = grave.map(({ message, remedy }) => `  ${message}\n    To keep it, ${remedy}\n`);
    const text = `the change was refused, because data would be lost or unprotected:\n${lines.join('')}To continue anyway, add --${acceptLossFlagName}`;
    throw new ShoalError('failed-precondition', text);
  }
  const findings = losses.flatMap((loss) => {
    const advice = {
      ...loss,
      message: `the command stops for this, unless you add --${acceptLossFlagName}. To keep it, ${loss.remedy}`,
    };
    return stops && loss.remedy ? [loss, advice] : loss;
  });
  const unaccepted = onDataLoss === undefined && isEnabled('data-guard', view.cluster()) ? grave : [];
  return {
    operations: withRecordedLosses(wholeView(view), change.operations, unaccepted, now_ms),
    findings: [...change.findings, ...findings],
  };
}
