import { acceptLossFlagName, dataLossHeader } from '../../model/volume/data-loss.js';
import type { CommandSpec } from './command-line/command.js';
import { booleanFlag } from './command-line/flag.js';

export const acceptLossFlag = booleanFlag(
  acceptLossFlagName,
  'Continue even if data is deleted, left behind or no longer backed up, or a route loses its protection',
  { isShoalOnly: true },
);

/** Has the daemon refuse the command's changes if they lose data, and gives the command the flag that accepts the loss. */
export function withDataGuard(command: CommandSpec): CommandSpec {
  return {
    ...command,
    flags: [...command.flags, acceptLossFlag],
    run(context, values, operands) {
      context.client.setHeader?.(dataLossHeader, values.get(acceptLossFlag) ? 'accept' : 'refuse');
      return command.run(context, values, operands);
    },
  };
}
