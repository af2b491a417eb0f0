import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { forEachReference } from '../base/errors.js';
import { printWarnings } from '../base/output/warnings.js';

const forceFlag = booleanFlag('force', 'Force remove a node from the swarm', { short: 'f' });

export const nodeRm: CommandSpec = {
  usage: '[OPTIONS] NODE [NODE...]',
  flags: [forceFlag],
  async run(context, values, references) {
    await forEachReference(references, async (reference) => {
      const query = { force: values.get(forceFlag) || undefined };
      const path = objectPath('nodes', reference);
      const answer = await context.client.delete<{ Warnings?: string[] } | undefined>(path, { query });
      context.out.write(`${reference}\n`);
      printWarnings(context, answer);
    });
  },
};
