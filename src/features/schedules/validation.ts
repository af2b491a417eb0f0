import { messageOf } from '../../model/errors.js';
import { parseSchedule } from '../../model/planned-times.js';
import { scheduleLabels } from '../../model/service/schedule-labels.js';
import type { ServiceSpec } from '../../model/types.js';
import { checkLabel } from '../../model/validate/check.js';

/** Throws `invalid-argument` on a malformed cron expression. */
export function validateSchedule(where: string, { Labels }: ServiceSpec): void {
  const text = scheduleLabels.times.read(Labels);
  try {
    if (text !== undefined) parseSchedule(text, scheduleLabels.timezone.read(Labels));
  } catch (thrown) {
    checkLabel(where, scheduleLabels.times.name, messageOf(thrown));
  }
}
