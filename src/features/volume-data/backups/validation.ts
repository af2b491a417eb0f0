import { messageOf } from '../../../model/errors.js';
import type { LabelMap, LabelRow } from '../../../model/labels/label-row.js';
import { parseSchedule } from '../../../model/planned-times.js';
import type { ServiceSpec } from '../../../model/types.js';
import { checkLabel } from '../../../model/validate/check.js';
import { backupLabels, inherited, manual, optedOut } from './labels.js';
import { verificationLabels } from './verification/labels.js';

export function validateBackupTimes(where: string, { Labels }: ServiceSpec): void {
  validateScheduleLabel(where, backupLabels.times, Labels, [manual, inherited, optedOut]);
  validateScheduleLabel(where, verificationLabels.schedule, Labels);
}

/** Throws `invalid-argument` unless the label is missing, a cron expression, or one of `words`. */
export function validateScheduleLabel(where: string, row: LabelRow, labels: LabelMap, words = [optedOut]) {
  const text = labels[row.name];
  try {
    if (text !== undefined && !words.includes(text)) parseSchedule(text, 'UTC');
  } catch (thrown) {
    checkLabel(where, row.name, messageOf(thrown));
  }
}
