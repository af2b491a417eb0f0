import { join } from 'node:path';
import { isGitURL } from '../location.js';
import type { ProgramReport } from '../protocol.js';
import { type GitCommand, RepositoryError } from './git-command.js';
import type { Head } from './refs.js';

// All files are written below one directory of the work tree. So no build context contains `.git`, which changes with each commit, while git still
// tells which files it tracks. Submodules become part of the same index, because `git submodule` is a script that needs many other programs.

const top = 'checkout';
const submodules_max = 100;

export const checkoutOf = (git: GitCommand): string => join(git.repository, top);

export async function fetchHead(git: GitCommand, url: string, { ref, commit }: Head): Promise<ProgramReport> {
  await git.run('init', '--quiet', '--template=', ...(commit.length === 64 ? ['--object-format=sha256'] : []));
  await fetch(git, url, ref, ref === commit);
  const format = '--format=%H%n%an%n%s';
  const shown = await git.run('log', '-1', format, ref === commit ? commit : 'FETCH_HEAD', '--');
  const [Commit = '', Author = '', Subject = ''] = shown.split('\n');
  return { Commit, Author, Subject };
}

/** Without history. A server with the first version of the protocol sends a commit only together with a branch or tag. */
async function fetch(git: GitCommand, url: string, ref: string, isCommit: boolean): Promise<void> {
  const run = (...args: string[]) => git.run('fetch', '--quiet', '--no-tags', ...args);
  await run('--depth=1', '--', url, ref).catch(async (error) => {
    if (!isCommit || error instanceof RepositoryError) throw error;
    await run('--', url, '+refs/heads/*:refs/all/heads/*', '+refs/tags/*:refs/all/tags/*');
    await git.run('cat-file', '-e', ref).catch(() => Promise.reject(new Error(`${url} has no commit ${ref}`)));
  });
}

export async function checkOut(git: GitCommand, url: string, commit: string): Promise<void> {
  const trees = [{ url, commit, path: top }];
  for (const tree of trees) {
    await git.run('read-tree', '-u', `--prefix=${tree.path}/`, tree.commit).catch((error) => {
      throw new RepositoryError(error.message);
    });
    for (const [path, submodule] of await findSubmodules(git, tree.commit, tree.url)) {
      if (trees.push({ ...submodule, path: `${tree.path}/${path}` }) > submodules_max + 1)
        throw new RepositoryError(`the repository has more than ${submodules_max} submodules`);
      await fetch(git, submodule.url, submodule.commit, true).catch((error) => {
        error.message = `submodule ${path}: ${error.message}`;
        throw error;
      });
      await git.run('update-index', '--force-remove', '--', `${tree.path}/${path}`);
    }
  }
}

/** By path. As in git, one that `.gitmodules` lacks, or does not want updated, stays empty. */
async function findSubmodules(git: GitCommand, commit: string, parentURL: string) {
  const settings = await git.run('config', '-z', '--blob', `${commit}:.gitmodules`, '--list').catch(() => '');
  const values = new Map(settings.split('\0').map((entry) => entry.split('\n') as [string, string]));
  const entries = settings === '' ? '' : await git.run('ls-tree', '-z', '-r', '-d', commit);
  const found = new Map<string, { url: string; commit: string }>();
  for (const [, commit = '', path = ''] of entries.matchAll(/(?:^|\0)160000 commit (\w+)\t([^\0]*)/g)) {
    const name = [...values].find(([key, value]) => key.endsWith('.path') && value === path)?.[0].slice(0, -5);
    if (name === undefined || values.get(`${name}.update`) === 'none') continue;
    const url = resolveSubmoduleURL(parentURL, values.get(`${name}.url`) ?? '');
    if (!isGitURL(url)) throw new RepositoryError(`submodule ${path}: its URL must name a server, by HTTPS or SSH`);
    found.set(path, { url, commit });
  }
  return found;
}

/** `../library.git` is beside the parent. */
export function resolveSubmoduleURL(parentURL: string, url: string): string {
  if (!/^\.\.?\//.test(url)) return url;
  const [, server = '', path = ''] = /^(\w+:\/\/[^/]*\/|(?:[^[:]*\[.*?\])?[^:]*:\/?)(.*)$/.exec(parentURL) ?? [];
  const parts = path.split('/').filter(Boolean);
  for (const part of url.split('/').filter((one) => one !== '' && one !== '.')) {
    if (part === '..') parts.pop();
    else parts.push(part);
  }
  return server + parts.join('/');
}
