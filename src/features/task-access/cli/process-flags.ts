import { booleanFlag, type FlagValues, listFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { isTerminal } from '../../../cli/base/prompt.js';
import { checkEnvVariable, fillFromEnvironment, readEnvFiles } from '../../../cli/service/flags/env-file.js';
import type { ProcessRequestBody } from '../process/protocol.js';
import { mergeVariables } from '../process/variables.js';
import { terminalSizeOf } from './local-terminal.js';

const env = listFlag('env', 'Set environment variables', checkEnvVariable, { short: 'e' });
const envFile = listFlag('env-file', 'Read in a file of environment variables', String, { values: 'file' });
const interactive = booleanFlag(
  'interactive',
  'Forward standard input (the default, except from a terminal while the output is redirected)',
  { short: 'i' },
);
const noTTY = booleanFlag('no-tty', 'Never allocate a pseudo-TTY', { short: 'T', aliases: ['no-TTY'] });
const tty = booleanFlag('tty', 'Allocate a pseudo-TTY if standard input and output are terminals', {
  short: 't',
  defaultText: 'true',
});
const user = textFlag('user', 'Username or UID (format: <name|uid>[:<group|gid>])', { short: 'u' });
const workdir = textFlag('workdir', 'Working directory inside the container', { short: 'w' });

export const processFlags = [env, envFile, interactive, noTTY, tty, user, workdir];

/** `words`: what follows the service on the command line. */
export async function processRequest(
  context: CommandContext,
  values: FlagValues,
  words: readonly string[],
): Promise<ProcessRequestBody> {
  const Cmd = words[0] === '--' ? words.slice(1) : words;
  const isTyped = isTerminal(context.input);
  const isShown = context.out.isTTY === true;
  // A terminal echoes input and rewrites line ends, which would damage a dump: so not even with -t.
  const hasTerminal = isTyped && isShown && !values.get(noTTY) && values.get(tty) !== false;
  const fromFiles = await readEnvFiles(context, values.get(envFile) ?? []);
  const variables = [...fromFiles, ...fillFromEnvironment(context, values.get(env) ?? [])];
  return {
    Cmd,
    Env: mergeVariables(variables),
    User: values.get(user) ?? '',
    WorkingDir: values.get(workdir) ?? '',
    // In `… | less` the keys are the pager's, and `… > file &` would be stopped for reading them.
    AttachStdin: values.get(interactive) ?? (!isTyped || isShown || Cmd.length === 0),
    Terminal: hasTerminal ? terminalSizeOf(context.out) : undefined,
  };
}
