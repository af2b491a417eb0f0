import { claimProblem } from '../../model/events/claims.js';
import type { EventPage } from '../../model/events/cluster-event.js';
import type { CommandSpec } from './command-line/command.js';
import { valueFlag } from './command-line/flag.js';
import type { CommandContext } from './context.js';
import { CliError, isUnknownToDaemon } from './errors.js';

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
      if (Message && (await lacksEventHistory(context)))
        context.err.write('Warning: the message is not recorded until all managers run shoal 0.4.0 or newer.\n');
      if (Message) context.client.claim?.({ Message });
      await command.run(context, values, operands);
    },
  };
}

/** Whether a manager is older than 0.4.0. Other errors are left to the command's own request. */
export function lacksEventHistory({ client }: CommandContext): Promise<boolean> {
  return client
    .get<EventPage>('/shoal/events', { query: { tail: 0 } })
    .then(({ IsDurable }) => !IsDurable, isUnknownToDaemon);
}
