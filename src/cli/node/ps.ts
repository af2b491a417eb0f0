import type { Task } from '../../model/api-types.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { CliError, collectFailures } from '../base/errors.js';
import { noResolveFlag, noTruncFlag, printTasks, taskFormatFlag, taskQuietFlag } from '../service/output/task-list.js';
import { getNode, resolveSelf } from './common.js';

export const nodePs: CommandSpec = {
  usage: '[OPTIONS] [NODE...]',
  flags: [filterFlag, taskFormatFlag, noResolveFlag, noTruncFlag, taskQuietFlag],
  async run(context, values, references) {
    const ids = new Set<string>();
    const missing = await collectFailures(references.length === 0 ? ['self'] : references, async (reference) => {
      ids.add((await getNode(context, await resolveSelf(context, reference))).ID ?? '');
    });
    if (ids.size > 0) {
      const pairs = [...[...ids].map((id): [string, string] => ['node', id]), ...(values.get(filterFlag) ?? [])];
      const tasks = await context.client.get<Task[]>('/tasks', { query: { filters: encodeFilters(pairs) } });
      await printTasks(context, tasks, values);
    }
    if (missing.length > 0) throw new CliError(missing.join('\n'));
  },
};
