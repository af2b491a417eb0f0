import { encodeFilters, filterFlag } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { listFormatFlag, quietFlag } from '../../../cli/base/output/list-format.js';
import { printServices } from '../../../cli/service/ls.js';
import { checkStackName, stackFilter } from '../../../compose/names.js';

export const stackServices: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [filterFlag, listFormatFlag, quietFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const filters = encodeFilters([stackFilter(stack), ...(values.get(filterFlag) ?? [])]);
    const shown = await printServices(context, values, filters);
    if (shown === 0) context.err.write(`Nothing found in stack: ${stack}\n`);
  },
};
