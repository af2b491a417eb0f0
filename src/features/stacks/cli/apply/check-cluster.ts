import { objectPath } from '../../../../cli/base/client/client.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError, isNotFound } from '../../../../cli/base/errors.js';
import type { StackPlan } from '../../../../compose/convert/plan.js';
import type { Network } from '../../../../model/api-types.js';
import { getHistory } from './send.js';

/** Throws if the daemon takes no deployments, or lacks an external network: nobody should wait for a build to learn that. */
export async function checkCluster(context: CommandContext, stack: string, { networks }: StackPlan): Promise<void> {
  await getHistory(context, stack);
  for (const name of networks.external) await checkExternalNetwork(context, name);
}

async function checkExternalNetwork({ client }: CommandContext, name: string): Promise<void> {
  if (['host', 'bridge', 'none'].includes(name)) return; // exist on every node
  const found = await client.get<Network>(objectPath('networks', name)).catch((thrown: unknown) => {
    if (!isNotFound(thrown)) throw thrown;
    throw new CliError(
      `network ${JSON.stringify(name)} is declared as external, but could not be found. You need to create a swarm-scoped network before the stack is deployed`,
    );
  });
  if (found.Scope === 'swarm') return;
  throw new CliError(
    `network ${JSON.stringify(name)} is declared as external, but it is not in the right scope: ${JSON.stringify(found.Scope ?? '')} instead of "swarm"`,
  );
}
