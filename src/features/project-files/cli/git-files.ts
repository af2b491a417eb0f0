import { spawnSync } from 'node:child_process';
import type { CommandContext } from '../../../cli/base/context.js';

/** What git says about the files of a checkout. */
export class GitFiles {
  readonly #env: CommandContext['env'];

  constructor({ GIT_DIR, GIT_WORK_TREE, GIT_INDEX_FILE, ...env }: CommandContext['env']) {
    this.#env = env; // in a hook, those name another repository
  }

  /** The file with the user's rules for all repositories. */
  globalIgnoreFile(directory: string): string {
    const { XDG_CONFIG_HOME, HOME = '' } = this.#env;
    const configured = this.#run(directory, ['config', '--path', 'core.excludesFile']).stdout?.trim();
    return configured || `${XDG_CONFIG_HOME || `${HOME}/.config`}/git/ignore`;
  }

  /** Undefined without git or a repository. */
  ignores(directory: string, name: string): boolean | undefined {
    const { status } = this.#run(directory, ['check-ignore', '-q', '--', `./${name}`]);
    return status === 0 || status === 1 ? status === 0 : undefined;
  }

  /** What git does not ignore below the directory, and whether it is tracked. A nested repository is one path. Undefined without git or a repository. */
  list(directory: string): Map<string, boolean> | undefined {
    const { status, stdout } = this.#run(directory, [
      'ls-files',
      '-z',
      '-t',
      '--cached',
      '--others',
      '--exclude-standard',
    ]);
    if (status !== 0) return undefined;
    const lines = stdout.split('\0').filter(Boolean);
    return new Map(lines.map((line) => [line.slice(2).replace(/\/$/, ''), !line.startsWith('?')]));
  }

  #run(directory: string, args: readonly string[]) {
    const options = ['--no-optional-locks', '-c', 'core.fsmonitor=false', '-C', directory];
    return spawnSync('git', [...options, ...args], { env: this.#env, encoding: 'utf8', maxBuffer: 2 ** 28 });
  }
}
