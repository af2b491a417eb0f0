import type { ApiType } from '../../model/encoding/api-type.js';
import { quotePath } from '../../model/shell-words.js';
import { joinedNames } from '../../model/text.js';
import type { VolumeList } from '../../model/types.js';
import { directoryNames, directoryVolumeName } from '../../model/volume/aliases.js';
import { cleanPath } from '../../model/volume/directories.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';

/** Lets the command take the path of a host directory, or that of a Compose file such as `./data`, in place of a volume's name. */
export function withPathOperands(command: CommandSpec): CommandSpec {
  return {
    ...command,
    async run(context, values, operands) {
      const resolved = await Promise.all(operands.map((operand) => resolveOperand(context, operand)));
      const names = resolved.map((one) => (one.startsWith('/') ? directoryVolumeName(one) : one));
      try {
        return await command.run(context, values, names);
      } catch (thrown) {
        if (thrown instanceof CliError)
          thrown.message = thrown.message.replace(directoryNames, (name) =>
            quotePath(resolved[names.indexOf(name)] ?? name),
          );
        throw thrown;
      }
    },
  };
}

async function resolveOperand({ client }: CommandContext, operand: string): Promise<string> {
  if (operand.startsWith('/')) return cleanPath(operand);
  if (!operand.startsWith('.')) return operand;
  const { Volumes = [] } = await client.get<ApiType<VolumeList>>('/shoal/volumes', { query: { usage: 'false' } });
  const found = Volumes.filter(({ ProjectPath = '' }) => cleanPath(ProjectPath) === cleanPath(operand));
  const paths = [...new Set(found.map(({ HostPath = '' }) => HostPath))].sort();
  if (paths.length === 1) return paths[0]!;
  throw new CliError(
    paths.length === 0
      ? `no stack has a project directory ${operand}; "shoal volume ls" lists them`
      : `several stacks have a project directory ${operand}: give ${joinedNames(paths, 'or')}`,
  );
}
