import type { Flag, FlagValues } from '../../cli/base/command-line/flag.js';
import { applyLabelFlags, shoalLabelFlag } from '../../cli/service/flags/label-flags.js';
import type { ServiceSpec } from '../../model/api-types.js';
import { overlapRules, scheduleLabels } from './labels.js';

/** One for each label of a schedule. An empty value removes it. */
export const scheduleFlags: Readonly<Record<keyof typeof scheduleLabels, Flag<string>>> = {
  times: shoalLabelFlag('schedule', 'Run at these times only, such as "0 3 * * *" or "@every 1h"'),
  timezone: shoalLabelFlag('schedule-timezone', 'Time zone of the schedule, such as "Europe/Berlin"', {
    defaultText: '"UTC"',
  }),
  overlap: shoalLabelFlag('schedule-overlap', 'What happens to a run that is due during another one', {
    defaultText: '"skip"',
    values: overlapRules,
  }),
  deadline: shoalLabelFlag('schedule-deadline', 'Leave out runs that cannot start within this time, such as "10m"'),
  suspend: shoalLabelFlag('schedule-suspend', 'Leave out all runs for now', {
    defaultText: '"false"',
    values: ['true', 'false'],
  }),
};

export function applySchedule(spec: ServiceSpec, values: FlagValues): void {
  applyLabelFlags(spec, values, scheduleFlags, scheduleLabels, 'times');
}
