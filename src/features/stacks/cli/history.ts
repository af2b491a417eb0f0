import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { CliError } from '../../../cli/base/errors.js';
import { formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { checkStackName } from '../../../compose/names.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { describeAuthor, shortCommit } from '../../../model/events/describe.js';
import type { Deployment } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';
import { currentOf, describeOutcome, isImageUpdate, outcomeStateOf, summaryOf } from '../history/summary.js';
import { getHistory } from './apply/send.js';

const optionalColumns = ['Commit', 'Message'] as const;

const listingOf = (stack: string, all: readonly ApiType<Deployment>[]): ListFormat<ApiType<Deployment>> => ({
  table: [
    'Number',
    'Time',
    'By',
    'Changes',
    'Outcome',
    ...optionalColumns.filter((name) => all.some(({ Author }) => Author?.[name])),
  ],
  id: (deployment) => String(deployment.Number),
  columns: [
    { name: 'Number', header: 'NUMBER', value: (deployment) => String(deployment.Number) },
    { name: 'Time', header: 'TIME', value: ({ CreatedAt }) => shortTime(CreatedAt) },
    { name: 'By', header: 'BY', value: ({ Author }) => (Author ? describeAuthor(Author) : '') },
    { name: 'Changes', header: 'CHANGES', value: (deployment) => summaryOf(stack, deployment) },
    {
      name: 'Outcome',
      header: 'OUTCOME',
      value: (deployment) => oneLine(describeOutcome(deployment)),
      cell: (one) => `${describeOutcome(one)}${one === currentOf(all) && one !== all.at(-1) ? ', current' : ''}`,
    },
    { name: 'Current', header: 'CURRENT', value: (deployment) => deployment === currentOf(all) },
    { name: 'State', header: 'STATE', value: outcomeStateOf },
    {
      name: 'Commit',
      header: 'COMMIT',
      value: ({ Author }) => Author?.Commit ?? '',
      cell: ({ Author }) => shortCommit(Author?.Commit),
    },
    { name: 'Message', header: 'MESSAGE', value: ({ Author }) => Author?.Message ?? '' },
  ],
});

export const stackHistory: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [listFormatFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const { Deployments = [], ChangedServices = [] } = await getHistory(context, stack);
    if (Deployments.length === 0) {
      throw new CliError(
        `stack ${stack} has no deployment history. The history omits "docker stack deploy". To list the stacks: shoal stack ls`,
      );
    }
    context.out.write(await formatList(listingOf(stack, Deployments), Deployments, values));
    const last = currentOf(Deployments.filter((one) => !isImageUpdate(one)));
    if (last === undefined || ChangedServices.length === 0) return;
    context.err.write(
      `Changed since the last deployment, for example by "docker stack deploy", "service update" or the rollback of a failed update: ${ChangedServices.join(', ')}\n`,
    );
    if (outcomeStateOf(last) !== 'failed')
      context.err.write(`To undo that: shoal stack rollback --to ${last.Number} ${stack}\n`);
  },
};
