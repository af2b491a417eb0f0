import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import type { CommandContext } from '../../../cli/base/context.js';

const git_ms_max = 5_000;
/** Under sudo, git must not leave an index that belongs to root, nor start the repository's file monitor. */
const gitOptions = ['--no-optional-locks', '--literal-pathspecs', '-c', 'core.fsmonitor=false'];

/**
 * The commit of the first compose file's repository. It ends in `-dirty` unless git confirms that all tracked files are unchanged and all compose files
 * are tracked. '' without git or a repository.
 */
export async function gitCommitOf(files: readonly string[], given: CommandContext['env']): Promise<string> {
  const { GIT_DIR, GIT_WORK_TREE, GIT_INDEX_FILE, ...env } = given; // in a hook, they name another repository
  if (!env.PATH || files[0] === '-') return '';
  const paths = await Promise.all(files.map((file) => realpath(file).catch(() => file)));
  const git = (...args: string[]) =>
    promisify(execFile)('git', [...gitOptions, '-C', dirname(paths[0]!), ...args], { env, timeout: git_ms_max }).then(
      ({ stdout }) => stdout.trim(),
      () => undefined,
    );
  const commit = (await git('rev-parse', '--verify', 'HEAD')) ?? '';
  if (!/^[0-9a-f]{40,64}$/.test(commit)) return '';
  const [changes, tracked] = await Promise.all([
    git('status', '--porcelain', '--untracked-files=no'),
    git('ls-files', '--error-unmatch', '--', ...paths),
  ]);
  return changes === '' && tracked ? commit : `${commit}-dirty`;
}
