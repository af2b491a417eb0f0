import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { CliError } from '../../../cli/base/errors.js';
import { expandShortName } from '../../../cli/project/short-names.js';
import { processFlags, processRequest } from './process-flags.js';
import { runRemoteProcess } from './remote-process.js';

export const execCommand: CommandSpec = {
  usage: '[OPTIONS] SERVICE[.SLOT]|TASK [COMMAND] [ARG...]',
  flags: processFlags,
  optionsFirst: true,
  async run(context, values, [reference = '', ...words]) {
    if (/^-(?!-$)/.test(words[0] ?? '')) {
      throw new CliError(`${words[0]} is not a command: options go before the service`, { exitCode: 125 });
    }
    const path = `/shoal${objectPath('tasks', await expandShortName(context, reference), 'exec')}`;
    await runRemoteProcess(context, path, await processRequest(context, values, words));
  },
};
