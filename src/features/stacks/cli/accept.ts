import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { checkStackName } from '../../../compose/names.js';

export const stackAccept: CommandSpec = {
  usage: 'STACK',
  flags: [],
  async run(context, _values, [stack = '']) {
    checkStackName(stack);
    await context.client.post(`/shoal${objectPath('stacks', stack, 'accept')}`);
    context.out.write(`The release of stack ${stack} stays, and is no longer watched\n`);
  },
};
