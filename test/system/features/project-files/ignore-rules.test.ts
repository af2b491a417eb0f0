import assert from 'node:assert/strict';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import { IgnoreRules } from '../../../../src/features/project-files/cli/ignore-rules.js';
import { useProjects } from '../../../helpers/project-directory.js';

describe('the ignore rules of a checkout', () => {
  const newProject = useProjects();

  it('leave out the same files as git', () => {
    const names = [
      'a.db',
      'keep.db',
      'top',
      'cache/a',
      'cache/a.db',
      'logs/a',
      'logs/keep',
      'own',
      'global',
      '#a',
      'b',
    ];
    const files = ['', 'x/', 'x/y/', '[id]/', '[id]/y/'].flatMap((directory) => names.map((name) => directory + name));
    const nested = '\uFEFF/top\r\n# b\n\n!keep.db\n!cache/\nlogs/*\n!logs/keep\n\\#a \n**/y/b\n';
    const { path } = newProject({})
      .track()
      .write({
        ...Object.fromEntries(files.map((file) => [file, ''])),
        '.gitignore': '*.db\ncache/\nb/',
        '.git/info/exclude': 'own',
        '.config/git/ignore': 'global',
        'x/.gitignore': nested,
        '[id]/.gitignore': nested,
      });
    const git = new GitFiles({ PATH: process.env.PATH, HOME: path });
    const [rules, listed] = [new IgnoreRules(path, git.globalIgnoreFile(path)), git.list(path)!];
    assert.deepEqual(
      files.filter((file) => !rules.ignores(`${path}/${file}`, false)),
      files.filter((file) => listed.has(file)),
    );
  });
});
