import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GitFiles } from '../../../src/cli/base/files/git-files.js';
import { followGitLinks, LinuxView, withLF } from '../../../src/cli/base/files/linux-view.js';
import { type ProjectDirectory, useProjects } from '../../helpers/project-directory.js';

// The workflow also runs this file on macOS and Windows.
describe('a checkout with the settings of Git for Windows', () => {
  const newProject = useProjects();
  const git = new GitFiles(process.env);
  const committed = {
    '.gitattributes': '*.bat eol=crlf\n*.raw -text\n',
    '.gitignore': 'ignored*\n',
    'a b/[é].conf': 'a\nb\n',
    'committed.csv': 'a\r\nb\r\n',
    'picture.bin': '\0\r\n',
    'start.bat': 'a\r\n',
    'module.py': '#!/usr/bin/python3\n',
  };
  let checkout: ProjectDirectory;
  const inCheckout = (...args: string[]) => String(execFileSync('git', ['-C', checkout.path, ...args])).trim();
  before(() => {
    checkout = newProject({});
    newProject({ ...committed, run: 'echo\n', link: 'run' }).cloneAsOnWindows(checkout.path);
    inCheckout('update-index', '--chmod=+x', 'run');
    inCheckout('update-index', '--cacheinfo', '120000', inCheckout('rev-parse', ':link'), 'link');
  });

  const read = (inner: string, root = checkout.path, isWindows = true) => {
    const path = join(root, inner);
    const { mode, link, needsLF } = new LinuxView(git, root, isWindows).describe(inner, lstatSync(path));
    return [mode, link ?? String(needsLF ? withLF(readFileSync(path)) : readFileSync(path))];
  };

  it('is read with the contents, modes and links of a checkout on Linux', () => {
    assert.equal(readFileSync(join(checkout.path, 'run'), 'utf8'), 'echo\r\n');
    for (const [name, text] of Object.entries(committed)) assert.deepEqual(read(name), [0o644, text], name);
    assert.deepEqual(read('run'), [0o755, 'echo\n']);
    assert.deepEqual(read('link'), [0o777, 'run']);
  });

  it('is read the same way where a single file is mounted', () => {
    assert.deepEqual(read('', join(checkout.path, 'a b/[é].conf')), [0o644, 'a\nb\n']);
    assert.deepEqual(read('', followGitLinks(git, join(checkout.path, 'link'))), [0o755, 'echo\n']);
  });

  it('has new files as git would commit them, and ignored ones as they are unless they are scripts', () => {
    checkout.write({ new: 'a\r\n', 'new.raw': 'a\r\n', ignored: 'a\r\n', 'ignored-script': '#!/bin/sh\r\n' });
    assert.deepEqual(read('new'), [0o644, 'a\n']);
    for (const name of ['new.raw', 'ignored']) assert.deepEqual(read(name), [0o644, 'a\r\n']);
    assert.deepEqual(read('ignored-script'), [0o755, '#!/bin/sh\n']);
  });

  it('has the files of a nested repository as its own index says', () => {
    newProject({ 'deep/file': 'a\n' }).cloneAsOnWindows(join(checkout.path, 'nested'));
    assert.deepEqual(read('nested/deep/file'), [0o644, 'a\n']);
  });

  it('is the only kind of checkout whose line endings change on Linux', () => {
    assert.equal(read('run', checkout.path, false)[1], 'echo\n');
    const usual = newProject({ run: '#!/bin/sh\n' }).track().write({ run: '#!/bin/sh\r\n' });
    execFileSync('git', ['-C', usual.path, 'config', 'core.autocrlf', 'input']);
    assert.equal(read('run', usual.path, false)[1], '#!/bin/sh\r\n');
  });
});
