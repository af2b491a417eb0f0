import { isCommitID } from '../location.js';
import type { GitCommand } from './git-command.js';

export interface Head {
  /** What to fetch. */
  ref: string;
  /** '' if the repository lacks the ref. */
  commit: string;
  /** Those that the repository has. */
  branches: string[];
}

/** Asks the server once for all `refs`. A branch wins over a tag of its name: whoever may push tags must not get past a protected branch. */
export async function findHeads(git: GitCommand, url: string, refs: readonly string[]): Promise<Head[]> {
  // The first version of the protocol lists the refs in its first response.
  const listed = await git.run('-c', 'protocol.version=0', 'ls-remote', '--', url);
  const commits = new Map(Array.from(listed.matchAll(/^(\w+)\t(.*)$/gm), ([, commit, name]) => [name!, commit!]));
  const branches = [...commits.keys()].flatMap((name) => /^refs\/heads\/(.*)/.exec(name)?.[1] ?? []);
  return refs.map((name) => {
    if (isCommitID(name)) return { ref: name, commit: name, branches };
    const candidates = name === '' ? ['HEAD'] : [`refs/heads/${name}`, `refs/tags/${name}`, name];
    const ref = candidates.find((one) => commits.has(one)) ?? name;
    return { ref, commit: commits.get(`${ref}^{}`) ?? commits.get(ref) ?? '', branches };
  });
}
