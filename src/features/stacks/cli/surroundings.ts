import { homedir } from 'node:os';
import type { CommandContext } from '../../../cli/base/context.js';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import { describeAsOnLinux, followGitLinks, withLF } from '../../../cli/base/files/linux-view.js';
import type { Surroundings } from '../../../compose/surroundings.js';

/** Compose files that the client reads may refer to its user's files and variables. */
export function surroundingsOf(context: CommandContext): Surroundings {
  const isWindows = process.platform === 'win32';
  const git = new GitFiles(context.env);
  return {
    directory: process.cwd(),
    home: homedir(),
    env: isWindows ? { ...context.env, PWD: process.cwd() } : context.env, // as other systems' shells set it
    err: context.err,
    async readFile(given) {
      if (!isWindows) return context.readFile(given);
      const path = followGitLinks(git, given);
      const content = await context.readFile(path);
      const file = content.includes('\r\n') ? describeAsOnLinux(git, path) : undefined;
      // A password that is not committed must keep its bytes when it is added to .gitignore.
      return file?.needsLF && (file.isTracked || content.indexOf('#!') === 0) ? withLF(content) : content;
    },
    get input() {
      return context.input;
    },
  };
}
