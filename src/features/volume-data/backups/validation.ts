import { messageOf } from '../../../model/errors.js';
import { parseSchedule } from '../../../model/planned-times.js';
import type { ServiceSpec } from '../../../model/types.js';
import { checkLabel } from '../../../model/validate/check.js';
import { backupLabels, inherited, manual, optedOut } from './labels.js';

/** Throws `invalid-argument` on a malformed cron expression. */
export function validateBackupTimes(where: string, { Labels }: ServiceSpec): void {
  const text = backupLabels.times.read(Labels);
  try {
    if (text !== undefined && ![manual, inherited, optedOut].includes(text))
      parseSchedule(text, backupLabels.timezone.read(Labels));
  } catch (thrown) {
    checkLabel(where, backupLabels.times.name, messageOf(thrown));
  }
}
