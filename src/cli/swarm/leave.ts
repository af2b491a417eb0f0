import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { printWarnings } from '../base/output/warnings.js';

const forceFlag = booleanFlag('force', 'Force this node to leave the swarm, ignoring warnings', { short: 'f' });

export const swarmLeave: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [forceFlag],
  async run(context, values) {
    const query = { force: values.get(forceFlag) || undefined };
    const response = await context.client.post<{ Warnings?: string[] } | undefined>('/swarm/leave', { query });
    context.out.write('Node left the swarm.\n');
    printWarnings(context, response);
  },
};
