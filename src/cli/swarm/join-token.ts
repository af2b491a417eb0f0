import type { Node, Swarm } from '../../model/api-types.js';
import type { NodeRole } from '../../model/types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import type { Info } from '../system/info.js';

const quietFlag = booleanFlag('quiet', 'Only display token', { short: 'q' });
const rotateFlag = booleanFlag('rotate', 'Rotate join token');

export const swarmJoinToken: CommandSpec = {
  usage: '[OPTIONS] (worker|manager)',
  flags: [quietFlag, rotateFlag],
  async run(context, values, [role]) {
    if (role !== 'worker' && role !== 'manager') throw new CliError(`unknown role ${role}: use worker or manager`);
    const isQuiet = values.get(quietFlag) ?? false;
    if (values.get(rotateFlag)) {
      const { Spec, Version } = await context.client.get<Swarm>('/swarm');
      const rotate = role === 'worker' ? 'rotateWorkerToken' : 'rotateManagerToken';
      await context.client.post('/swarm/update', { query: { version: Version?.Index, [rotate]: true }, body: Spec });
      if (!isQuiet) context.out.write(`Successfully rotated ${role} join token.\n\n`);
    }
    if (isQuiet) context.out.write(`${tokenOf(await context.client.get<Swarm>('/swarm'), role)}\n`);
    else await printJoinCommand(context, role);
  },
};

export function tokenOf(swarm: Swarm, role: NodeRole): string {
  return (role === 'worker' ? swarm.JoinTokens?.Worker : swarm.JoinTokens?.Manager) ?? '';
}

/** Prints the command that adds a node of the role to this cluster. */
export async function printJoinCommand(context: CommandContext, role: NodeRole): Promise<void> {
  const [swarm, info] = await Promise.all([context.client.get<Swarm>('/swarm'), context.client.get<Info>('/info')]);
  const node = await context.client.get<Node>(objectPath('nodes', info.Swarm?.NodeID ?? 'self'));
  const address = node.ManagerStatus?.Addr;
  if (address === undefined) return;
  context.out.write(
    `To add a ${role} to this swarm, run the following command:\n\n    shoal swarm join --token ${tokenOf(swarm, role)} ${address}\n\n`,
  );
}
