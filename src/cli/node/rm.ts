import type { Node } from '../../model/api-types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError, forEachReference } from '../base/errors.js';
import { printWarnings } from '../base/output/warnings.js';

const forceFlag = booleanFlag('force', 'Force remove a node from the swarm', { short: 'f' });

export const nodeRm: CommandSpec = {
  usage: '[OPTIONS] NODE [NODE...]',
  flags: [forceFlag],
  async run(context, values, references) {
    await forEachReference(references, async (reference) => {
      const query = { force: values.get(forceFlag) || undefined };
      const path = objectPath('nodes', reference);
      const answer = await context.client
        .delete<{ Warnings?: string[] } | undefined>(path, { query })
        .catch((thrown: unknown) => adviseOnRefusal(context, reference, thrown));
      context.out.write(`${reference}\n`);
      printWarnings(context, answer);
    });
  },
};

async function adviseOnRefusal({ client }: CommandContext, reference: string, thrown: unknown): Promise<never> {
  if (!(thrown instanceof DaemonError && thrown.code === 'in-use')) throw thrown;
  const node = await client.get<Node>(objectPath('nodes', reference)).catch(() => undefined);
  if (node?.Spec?.Role !== 'worker' || node.Status?.State !== 'ready' || node.ManagerStatus) throw thrown;
  throw new CliError(
    `${thrown.message}\nRun "shoal swarm leave" on that node, and try again when "shoal node ls" shows it as Down. After a leave, that takes a few seconds.`,
  );
}
