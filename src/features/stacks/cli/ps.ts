import { encodeFilters, filterFlag } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { CliError } from '../../../cli/base/errors.js';
import { listFormatFlag } from '../../../cli/base/output/list-format.js';
import { noResolveFlag, noTruncFlag, printTasks, taskQuietFlag } from '../../../cli/service/output/task-list.js';
import { checkStackName, stackFilter } from '../../../compose/names.js';
import type { Task } from '../../../model/api-types.js';

export const stackPs: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [filterFlag, listFormatFlag, noResolveFlag, noTruncFlag, taskQuietFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const filters = encodeFilters([stackFilter(stack), ...(values.get(filterFlag) ?? [])]);
    const tasks = await context.client.get<Task[]>('/tasks', { query: { filters } });
    if (tasks.length === 0) throw new CliError(`nothing found in stack: ${stack}`);
    await printTasks(context, tasks, values);
  },
};
