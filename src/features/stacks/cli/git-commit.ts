import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import type { CommandContext } from '../../../cli/base/context.js';
import { gitEnvironment, gitOptions } from '../../../cli/base/files/git-files.js';
import { sha256Hex } from '../../../model/sha256.js';

const git_ms_max = 5_000;

/**
 * The commit of the first compose file's repository. It ends in `-dirty` unless git confirms that all tracked files are unchanged and all compose files
 * are tracked. '' without git or a repository.
 */
export async function gitCommitOf(files: readonly string[], env: CommandContext['env']): Promise<string> {
  if (files[0] === '-') return '';
  const paths = await Promise.all(files.map((file) => realpath(file).catch(() => file)));
  const git = gitIn(dirname(paths[0]!), env);
  const commit = (await git('rev-parse', '--verify', 'HEAD')) ?? '';
  if (!/^[0-9a-f]{40,64}$/.test(commit)) return '';
  const [changes, tracked] = await Promise.all([
    git('status', '--porcelain', '--untracked-files=no'),
    git('--literal-pathspecs', 'ls-files', '--error-unmatch', '--', ...paths),
  ]);
  return changes === '' && tracked ? commit : `${commit}-dirty`;
}

/** A hash that is the same for a directory in all clones of a repository, whether by SSH or HTTPS. '' without a remote. */
export async function gitRepositoryOf(directory: string, env: CommandContext['env']): Promise<string> {
  const git = gitIn(directory, env);
  const remote = await git('config', '--get', 'remote.origin.url');
  if (!remote) return '';
  const ownerAndName = remote
    .toLowerCase()
    .replace(/(\.git)?\/*$/, '')
    .split(/[/:@]/)
    .slice(-2);
  return sha256Hex([...ownerAndName, await git('rev-parse', '--show-prefix')].join('/'));
}

/** Returns a function that resolves with git's output; with undefined if git fails. */
function gitIn(directory: string, given: CommandContext['env']) {
  const env = gitEnvironment(given);
  return async (...args: string[]) => {
    if (!(env.PATH || env.Path)) return undefined;
    return promisify(execFile)('git', [...gitOptions, '-C', directory, ...args], { env, timeout: git_ms_max }).then(
      ({ stdout }) => stdout.trim(),
      () => undefined,
    );
  };
}
