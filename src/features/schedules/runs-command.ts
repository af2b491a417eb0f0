import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { CliError } from '../../cli/base/errors.js';
import { formatList, type ListFormat, listFormatFlag } from '../../cli/base/output/list-format.js';
import { formatDuration } from '../../cli/base/output/units.js';
import { getService } from '../../cli/service/requests.js';
import type { ScheduledRun } from '../../model/api-types.js';
import { describeNextRun } from '../../model/status/rollout.js';
import { shortTime } from '../../model/wording.js';

const listing: ListFormat<ScheduledRun> = {
  table: ['Planned', 'Started', 'Duration', 'State', 'Message'],
  id: ({ PlannedAt, StartedAt }) => shortTime(PlannedAt || StartedAt),
  columns: [
    { name: 'Planned', header: 'PLANNED', value: ({ PlannedAt }) => shortTime(PlannedAt) || 'by hand' },
    { name: 'Started', header: 'STARTED', value: ({ StartedAt }) => shortTime(StartedAt) },
    { name: 'Ended', header: 'ENDED', value: ({ EndedAt }) => shortTime(EndedAt) },
    { name: 'Duration', header: 'DURATION', value: durationOf },
    { name: 'State', header: 'STATE', value: ({ State }) => State ?? '' },
    { name: 'Message', header: 'MESSAGE', value: ({ Message }) => Message ?? '' },
  ],
};

function durationOf({ StartedAt = '', EndedAt = '' }: ScheduledRun): string {
  const duration_ms = Date.parse(EndedAt) - Date.parse(StartedAt);
  return duration_ms >= 0 ? formatDuration(Math.round(duration_ms / 1000) * 1e9) : '';
}

export const serviceRuns: CommandSpec = {
  usage: '[OPTIONS] SERVICE',
  flags: [listFormatFlag],
  async run(context, values, [reference = '']) {
    const service = await getService(context, reference);
    const status = service.ScheduleStatus;
    if (!status)
      throw new CliError(
        `${reference} has no schedule; give it one with: shoal service update --schedule "0 3 * * *" ${reference}`,
      );
    context.out.write(await formatList(listing, [...(status.Runs ?? [])].reverse(), values));
    if (!values.has(listFormatFlag)) context.out.write(`\n${describeNextRun(status.NextRun)}\n`);
  },
};
