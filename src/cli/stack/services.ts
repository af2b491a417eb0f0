import { checkStackName, stackFilter } from '../../compose/names.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { printServices } from '../service/ls.js';

export const stackServices: CommandSpec = {
  usage: '[OPTIONS] STACK',
  operands: { min: 1, max: 1 },
  flags: [filterFlag, listFormatFlag, quietFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const filters = encodeFilters([stackFilter(stack), ...(values.get(filterFlag) ?? [])]);
    const shown = await printServices(context, values, filters);
    if (shown === 0) context.err.write(`Nothing found in stack: ${stack}\n`);
  },
};
