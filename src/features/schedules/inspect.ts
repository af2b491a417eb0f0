import { section } from '../../cli/base/output/section.js';
import type { Service } from '../../model/api-types.js';
import { scheduleTextOf } from '../../model/service/schedule-labels.js';
import { shortTime } from '../../model/wording.js';

export function describeSchedule(service: Service): string[] {
  const { ScheduleStatus: status, Spec } = service;
  if (!status) return [];
  const last = status.Runs?.at(-1);
  return section('Schedule:', [
    `Times:\t\t${scheduleTextOf(Spec?.Labels) ?? ''}`,
    ...(status.Timezone ? [`Time zone:\t${status.Timezone}`] : []),
    `Next run:\t${shortTime(status.NextRun) || 'none'}`,
    ...(last ? [`Last run:\t${shortTime(last.PlannedAt || last.StartedAt)}, ${last.State}`] : []),
  ]);
}
