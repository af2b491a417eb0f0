import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { CommandContext } from '../context.js';

/** What a checkout may have lost of a file. */
export interface IndexEntry {
  /** Undefined if git does not track the file yet. */
  type: 'file' | 'executable' | 'link' | undefined;
  /** It has CRLF here, but LF in a checkout on Linux. */
  needsLF: boolean;
}

/** A line of `git ls-files --stage --eol`: mode, line endings in the index and on disk, attributes, and path. */
const indexLine = /^(?:(\d+) \w+ \d\t)?i\/(\S*) +w\/(\S*) +attr\/([^\t]*)\t(.*)$/s;

/** Under sudo, git must not leave an index that belongs to root, nor start the repository's file monitor. */
export const gitOptions = ['--no-optional-locks', '-c', 'core.fsmonitor=false'];

/** For the whole process. Git would take committed files that look like a bare repository for one, and run the commands in its settings. */
export function confineGitTo(workTree: string): void {
  gitOptions.push(`--git-dir=${join(workTree, '.git')}`, `--work-tree=${workTree}`);
}

/** Without the variables that name another repository in a hook. */
export const gitEnvironment = ({ GIT_DIR, GIT_WORK_TREE, GIT_INDEX_FILE, ...env }: CommandContext['env']) => env;

/** What git says about the files of a checkout. */
export class GitFiles {
  readonly #env: CommandContext['env'];

  constructor(env: CommandContext['env']) {
    this.#env = gitEnvironment(env);
  }

  /** The file with the user's rules for all repositories. */
  globalIgnoreFile(directory: string): string {
    const { XDG_CONFIG_HOME, USERPROFILE = '', HOME = USERPROFILE } = this.#env;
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

  /** The files at `name` that git does not ignore, by their paths from the directory. Empty without git, or if its checkout loses nothing. */
  readIndex(directory: string, name: string, isWindows: boolean): Map<string, IndexEntry> {
    const entries = new Map<string, IndexEntry>();
    if (!isInRepository(directory)) return entries;
    const { convertsAll, convertsText, lacksModes, lacksLinks } = this.#checkoutSettings(directory, isWindows);
    if (!convertsText && !lacksModes && !lacksLinks) return entries;
    const flags = ['-z', '--stage', '--eol', '--cached', '--others', '--exclude-standard'];
    const { stdout } = this.#run(directory, ['--literal-pathspecs', 'ls-files', ...flags, '--', name]);
    for (const line of stdout?.split('\0') ?? []) {
      const [, mode, stored = '', onDisk = '', attributes = '', path] = indexLine.exec(line) ?? [];
      if (path === undefined) continue;
      const isConverted = attributes.trim() === '' ? convertsAll : convertsText && !/-text|eol=crlf/.test(attributes);
      const type = mode === '120000' && lacksLinks ? 'link' : mode === '100755' && lacksModes ? 'executable' : 'file';
      entries.set(path, { type: mode ? type : undefined, needsLF: isConverted && hasCRLF(onDisk) && !hasCRLF(stored) });
    }
    return entries;
  }

  #checkoutSettings(directory: string, isWindows: boolean) {
    const { stdout } = this.#run(directory, ['config', '--get-regexp', '^core[.](autocrlf|eol|filemode|symlinks)$']);
    const lines = (stdout ?? '').toLowerCase().matchAll(/^core\.(\w+) ?(.*)/gm);
    const {
      autocrlf = 'false',
      eol,
      filemode,
      symlinks,
    } = Object.fromEntries(Array.from(lines, ([, key, value]) => [key!, value]));
    const isOff = (value = '') => ['false', 'no', 'off', '0'].includes(value);
    // With `input`, CRLF comes from an editor, and goes with the next commit.
    const convertsAll = !isOff(autocrlf) && (autocrlf !== 'input' || isWindows);
    return {
      convertsAll,
      convertsText: convertsAll || isWindows || eol === 'crlf',
      lacksModes: isWindows || isOff(filemode),
      lacksLinks: isOff(symlinks),
    };
  }

  #run(directory: string, args: readonly string[]) {
    const options = [...gitOptions, '-C', directory];
    return spawnSync('git', [...options, ...args], { env: this.#env, encoding: 'utf8', maxBuffer: 2 ** 28 });
  }
}

const hasCRLF = (lineEndings: string) => lineEndings === 'crlf' || lineEndings === 'mixed';

const isInRepository = (directory: string): boolean =>
  existsSync(join(directory, '.git')) || (dirname(directory) !== directory && isInRepository(dirname(directory)));
