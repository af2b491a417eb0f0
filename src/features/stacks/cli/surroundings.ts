import { homedir } from 'node:os';
import type { CommandContext } from '../../../cli/base/context.js';
import type { Surroundings } from '../../../compose/surroundings.js';

/** Compose files that the client reads may refer to its user's files and variables. */
export function surroundingsOf(context: CommandContext): Surroundings {
  return {
    directory: process.cwd(),
    home: homedir(),
    env: context.env,
    err: context.err,
    readFile: (path) => context.readFile(path),
    get input() {
      return context.input;
    },
  };
}
