import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { cleanPath } from '../../../model/volume/directories.js';

/** Lets the command take the path of a host directory in place of a volume's name. */
export function withPathOperands(command: CommandSpec): CommandSpec {
  const nameOf = (operand: string) => (operand.startsWith('/') ? directoryVolumeName(cleanPath(operand)) : operand);
  return { ...command, run: (context, values, operands) => command.run(context, values, operands.map(nameOf)) };
}
