import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';

const forceFlag = booleanFlag('force', 'Force this node to leave the swarm, ignoring warnings', { short: 'f' });

export const swarmLeave: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [forceFlag],
  async run(context, values) {
    await context.client.post('/swarm/leave', { query: { force: values.get(forceFlag) || undefined } });
    context.out.write('Node left the swarm.\n');
  },
};
