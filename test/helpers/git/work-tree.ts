import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** By path: a content, the target of a symbolic link, or null to delete the file. */
export type TreeChanges = Readonly<Record<string, string | Buffer | { link: string } | null>>;

const identity = { NAME: 'Alice Ünal', EMAIL: 'alice@example.com' };
const env = {
  PATH: process.env.PATH,
  GIT_CONFIG_NOSYSTEM: '1',
  ...Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap((role) =>
      Object.entries(identity).map(([name, value]) => [`GIT_${role}_${name}`, value]),
    ),
  ),
};

/** A developer's clone, on the branch main. */
export class WorkTree {
  constructor(
    readonly directory: string,
    hash = 'sha1',
  ) {
    mkdirSync(directory, { recursive: true });
    this.git('init', '--quiet', '--initial-branch=main', `--object-format=${hash}`);
  }

  git(...args: string[]): string {
    return execFileSync('git', args, { cwd: this.directory, env, encoding: 'utf8' }).trim();
  }

  /** Returns the commit. */
  commit(changes: TreeChanges, message = 'Change the shop'): string {
    for (const [name, content] of Object.entries(changes)) {
      const path = join(this.directory, name);
      mkdirSync(dirname(path), { recursive: true });
      rmSync(path, { force: true });
      if (typeof content === 'string' || Buffer.isBuffer(content)) writeFileSync(path, content);
      else if (content !== null) symlinkSync(content.link, path);
      this.git('update-index', '--add', '--remove', '--', name);
    }
    this.git('commit', '--quiet', '--allow-empty', '--message', message);
    return this.git('rev-parse', 'HEAD');
  }

  addSubmodule(path: string, url: string, commit: string): string {
    this.git('update-index', '--add', '--cacheinfo', `160000,${commit},${path}`);
    return this.commit({ '.gitmodules': `[submodule "${path}"]\npath = ${path}\nurl = ${url}\n` });
  }
}
