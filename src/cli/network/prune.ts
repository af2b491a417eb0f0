import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { askYesOrNo } from '../base/prompt.js';

const force = booleanFlag('force', 'Do not prompt for confirmation', { short: 'f' });

export const networkPrune: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [{ ...filterFlag, short: undefined, usage: 'Provide filter values (e.g. "until=<timestamp>")' }, force],
  async run(context, values) {
    if (!values.get(force) && !(await isConfirmed(context))) return;
    const filters = encodeFilters(values.get(filterFlag) ?? []);
    const { NetworksDeleted } = await context.client.post<{ NetworksDeleted: string[] | null }>('/networks/prune', {
      query: { filters },
    });
    if (NetworksDeleted?.length) context.out.write(`Deleted Networks:\n${NetworksDeleted.join('\n')}\n\n`);
  },
};

function isConfirmed(context: CommandContext) {
  context.out.write('WARNING! This will remove all custom networks not used by at least one container.\n');
  return askYesOrNo(context.input, context.out, 'Are you sure you want to continue?', { yes: /^y$/i }); // as Docker
}
