import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { CommandContext } from '../../../cli/base/context.js';

const fatalStatus = 128;

/** The outermost directory whose `.gitignore` applies to this one. */
function topOf(directory: string, project: string): string {
  const parents = [directory];
  for (let at = directory; at !== dirname(at); at = dirname(at)) parents.push(dirname(at));
  return parents.find((one) => fs.existsSync(join(one, '.git'))) ?? (parents.includes(project) ? project : directory);
}

/** What git says about the files of a checkout. */
export class GitFiles {
  readonly #env: CommandContext['env'];

  constructor(
    { GIT_DIR, GIT_WORK_TREE, GIT_INDEX_FILE, ...env }: CommandContext['env'],
    private readonly project?: string,
  ) {
    this.#env = env; // in a hook, those name another repository
  }

  /** Goes by `.gitignore` files alone where git finds no repository, as in a copied project, or refuses one of another user. */
  orIgnoreFiles(project: string): GitFiles {
    return new GitFiles(this.#env, fs.realpathSync(project));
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
    const result = this.#spawn(directory, args);
    if (result.status !== fatalStatus || this.project === undefined) return result;
    const empty = fs.mkdtempSync(join(tmpdir(), 'shoal-git-'));
    try {
      this.#spawn(empty, ['init', '--bare', '--template=']);
      return this.#spawn(directory, ['--git-dir', empty, '--work-tree', topOf(directory, this.project), ...args]);
    } finally {
      fs.rmSync(empty, { recursive: true, force: true });
    }
  }

  #spawn(directory: string, args: readonly string[]) {
    const options = ['--no-optional-locks', '-c', 'core.fsmonitor=false', '-C', directory];
    return spawnSync('git', [...options, ...args], { env: this.#env, encoding: 'utf8', maxBuffer: 2 ** 28 });
  }
}
