import {
  acceptedLossesHeader,
  acceptLossFlagName,
  dataLossHeader,
  parseLossIDs,
} from '../../model/volume/data-loss.js';
import type { CommandSpec } from './command-line/command.js';
import { type Flag, parseBoolean } from './command-line/flag.js';

/** True: every loss of the command. A text: the IDs of losses. */
export const acceptLossFlag: Flag<boolean | string> = {
  name: acceptLossFlagName,
  kind: '',
  valueWhenBare: 'true',
  usage: `Continue even if data is deleted, left behind or no longer backed up, or a route loses its protection (--${acceptLossFlagName}=ID,... for only the losses that an error has named)`,
  isShoalOnly: true,
  parse: (text) => (text.length <= 'false'.length ? parseBoolean(text) : parseLossIDs(text).join(',')),
};

/** Gives the command the flag that accepts the losses for which the daemon refuses a change. */
export function withDataGuard(command: CommandSpec): CommandSpec {
  return {
    ...command,
    flags: [...command.flags, acceptLossFlag],
    run(context, values, operands) {
      const accepted = values.get(acceptLossFlag);
      context.client.setHeader?.(dataLossHeader, accepted === true ? 'accept' : 'refuse');
      if (typeof accepted === 'string') context.client.setHeader?.(acceptedLossesHeader, accepted);
      return command.run(context, values, operands);
    },
  };
}
