import { type CommandSpec, type DockerCommand, loadCommands } from '../base/command-line/command.js';
import { CliError } from '../base/errors.js';
import { completionScript, shells } from './scripts.js';

/** `shoal completion`: prints the script that completes the commands of `program`. */
export function completionCommand(program: DockerCommand): CommandSpec {
  return {
    usage: `(${shells.join('|')})`,
    flags: [],
    async run(context, _values, [name]) {
      const shell = shells.find((each) => each === name);
      if (shell === undefined) throw new CliError(`unknown shell ${JSON.stringify(name)}: use ${shells.join(', ')}`);
      context.out.write(completionScript(shell, await loadCommands(program)));
    },
  };
}
