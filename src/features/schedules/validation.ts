import { messageOf } from '../../model/errors.js';
import { plannedTimesOf } from '../../model/service/schedule.js';
import { isScheduledJob, scheduleLabels } from '../../model/service/schedule-labels.js';
import type { ServiceSpec } from '../../model/types.js';
import { checkLabel } from '../../model/validate/check.js';

/** Throws `invalid-argument` on a malformed cron expression. */
export function validateSchedule(where: string, { Labels }: ServiceSpec): void {
  try {
    if (isScheduledJob(Labels)) plannedTimesOf(Labels);
  } catch (thrown) {
    checkLabel(where, scheduleLabels.times.name, messageOf(thrown));
  }
}
