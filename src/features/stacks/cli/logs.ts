import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import type { FlagValues } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { followFlag } from '../../../cli/service/log-filters.js';
import { printLogs, serviceLogs } from '../../../cli/service/logs.js';
import { checkStackName } from '../../../compose/names.js';
import { getStackServices } from './apply/stack-objects.js';

/** Takes the flags of `service logs`. */
export const stackLogs: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: serviceLogs.flags,
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const services = await getStackServices(context, stack);
    if (services.length === 0) throw new CliError(`nothing found in stack: ${stack}`);
    const names = services.map(({ Spec }) => Spec?.Name ?? '').sort();
    await printLogsOfServices(context, values, names);
  },
};

export async function printLogsOfServices(
  context: CommandContext,
  values: FlagValues,
  names: readonly string[],
): Promise<void> {
  const failures = new Map<string, string[]>();
  const print = (name: string) =>
    printLogs(context, values, name).catch((thrown: unknown) => {
      if (!(thrown instanceof CliError)) throw thrown;
      failures.getOrInsert(thrown.message, []).push(name); // the logs of the others are still of use
    });
  if (values.get(followFlag)) await Promise.all(names.map(print));
  else for (const name of names) await print(name);
  const lines = Array.from(failures, ([message, failed]) => `${failed.join(', ')}: ${message}`);
  if (lines.length > 0) throw new CliError(lines.join('\n'));
}
