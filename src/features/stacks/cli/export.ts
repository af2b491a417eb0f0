import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { checkStackName } from '../../../compose/names.js';

export const stackExport: CommandSpec = {
  usage: 'STACK',
  flags: [],
  async run(context, _values, [stack = '']) {
    checkStackName(stack);
    const file = await context.client.stream(objectPath('shoal/stacks', stack, 'compose'));
    for await (const chunk of file) context.out.write(String(chunk));
  },
};
