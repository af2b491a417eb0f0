import { spawnSync } from 'node:child_process';
import type { CommandContext } from '../../../cli/base/context.js';

/** What git says about the files of a checkout. */
export class GitFiles {
  readonly #env: CommandContext['env'];

  constructor({ GIT_DIR, GIT_WORK_TREE, GIT_INDEX_FILE, ...env }: CommandContext['env']) {
    this.#env = env; // in a hook, those name another repository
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
