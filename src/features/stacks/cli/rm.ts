import { objectPath } from '../../../cli/base/client/client.js';
import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { removeVolumes } from '../../../cli/volume/remove-volumes.js';
import { checkStackName, stackFilter } from '../../../compose/names.js';
import type { Config, Secret, Service, Task } from '../../../model/api-types.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { lossScopeHeader } from '../../../model/volume/data-loss.js';
import { getStackConfigs, getStackNetworks, getStackSecrets, getStackServices } from './apply/stack-objects.js';

const detachFlag = booleanFlag('detach', 'Do not wait for stack removal', { short: 'd', defaultText: 'true' });
const volumesFlag = booleanFlag('volumes', "Also move the stack's volumes and project directories to the trash", {
  short: 'v',
  isShoalOnly: true,
});
const poll_ms = 200;

export const stackRm: CommandSpec = {
  usage: '[OPTIONS] STACK [STACK...]',
  flags: [detachFlag, volumesFlag],
  async run(context, values, stacks) {
    for (const stack of stacks) checkStackName(stack);
    const failed: string[] = [];
    for (const stack of stacks) {
      if (!(await removeStack(context, stack, values.get(volumesFlag)))) failed.push(stack);
      else if (values.get(detachFlag) === false) await waitUntilRemoved(context, stack);
    }
    if (failed.length > 0) {
      throw new CliError(failed.map((stack) => `Failed to remove some resources from stack: ${stack}`).join('\n'));
    }
  },
};

/** Returns false and prints the errors when something could not be removed. Throws if the daemon refuses to lose data. */
async function removeStack(context: CommandContext, stack: string, withVolumes = false): Promise<boolean> {
  const [services, secrets, configs, networks] = await Promise.all([
    getStackServices(context, stack),
    getStackSecrets(context, stack),
    getStackConfigs(context, stack),
    getStackNetworks(context, stack),
  ]);
  const named = ({ ID = '', Spec }: Service | Secret | Config) => [ID, Spec?.Name ?? ''] as const;
  const namedNetworks = networks.map(({ Id, Name }) => [Id, Name] as const);
  const done = [
    await removeAll(context, 'service', services.map(named)),
    await removeAll(context, 'secret', secrets.map(named)),
    await removeAll(context, 'config', configs.map(named)),
    await removeAll(context, 'network', namedNetworks),
  ];
  const hadVolumes = withVolumes && (await removeVolumes(context, objectPath('shoal/stacks', stack, 'volumes')));
  if (services.length + secrets.length + configs.length + networks.length === 0 && !hadVolumes)
    context.err.write(`Nothing found in stack: ${stack}\n`);
  return done.every(Boolean);
}

async function removeAll(
  context: CommandContext,
  kind: string,
  things: readonly (readonly [string, string])[],
): Promise<boolean> {
  let isDone = true;
  for (const [at, [id, name]] of [...things].sort(([, a], [, b]) => (a < b ? -1 : 1)).entries()) {
    const headers = kind === 'service' && at === 0 ? { [lossScopeHeader]: 'stack' } : undefined;
    context.out.write(`Removing ${kind} ${name}\n`);
    try {
      printWarnings(context, await context.client.delete(objectPath(`${kind}s`, id), { headers }));
    } catch (thrown) {
      if (!(thrown instanceof CliError) || (thrown instanceof DaemonError && hasReason(thrown, 'data-at-risk')))
        throw thrown;
      context.err.write(`Failed to remove ${kind} ${id}: ${thrown.message}\n`);
      isDone = false;
    }
  }
  return isDone;
}

/** Waits until the stack has no tasks. */
async function waitUntilRemoved(context: CommandContext, stack: string): Promise<void> {
  const query = { filters: encodeFilters([stackFilter(stack)]) };
  while ((await context.client.get<Task[]>('/tasks', { query })).length > 0) await context.sleep(poll_ms);
}
