import { claimProblem } from '../../model/events/claims.js';
import type { CommandSpec } from './command-line/command.js';
import { valueFlag } from './command-line/flag.js';
import { CliError } from './errors.js';

export const messageFlag = valueFlag(
  'message',
  'string',
  'Reason for the change, shown by "shoal events"',
  parseMessage,
  {
    short: 'm',
    isShoalOnly: true,
  },
);

/** Pipelines pass commit messages, which have several lines. */
function parseMessage(text: string): string {
  const message = text.replace(/\s+/g, ' ').trim();
  const problem = claimProblem('Message', message);
  if (problem !== undefined) throw new Error(problem);
  return message;
}

/** Gives a command that changes the cluster the flag `--message`. */
export function withMessageFlag(command: CommandSpec): CommandSpec {
  return {
    ...command,
    flags: [...command.flags, messageFlag],
    async run(context, values, operands) {
      const Message = values.get(messageFlag);
      // In `docker run`, -m is the memory limit.
      if (/^\d+(?:\.\d+)?[kmg]i?b?$/i.test(Message ?? '') && command.flags.some(({ name }) => name === 'limit-memory'))
        throw new CliError(`-m is short for --message: to limit memory, use --limit-memory ${Message}`);
      if (Message) context.client.claim?.({ Message });
      await command.run(context, values, operands);
    },
  };
}
