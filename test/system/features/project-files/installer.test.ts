import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import { inspectPath } from '../../../../src/features/host-paths/inspect-path.js';
import { ProjectScanner } from '../../../../src/features/project-files/cli/project-scanner.js';
import { linkedEntries_min } from '../../../../src/features/project-files/installer/link-release.js';
import { StackDirectory } from '../../../../src/features/project-files/installer/stack-directory.js';
import { decodeUpload, encodeUpload } from '../../../../src/model/volume/upload-format.js';
import { type ProjectDirectory, useProjects } from '../../../helpers/project-directory.js';

describe("a stack's directory on a node", function () {
  this.timeout(30_000);
  const newProject = useProjects();
  const owner = { uid: 1234, gid: 1234, isDefault: false };
  let node: ProjectDirectory;
  let fetched: string[];
  beforeEach(() => {
    node = newProject({});
  });

  /** Installs the project's `./x` as a task would. */
  const install = async (files: Record<string, string>, { isReadOnly = false, starts = true } = {}) => {
    const scanner = new ProjectScanner(newProject(files).path, { files: ['./x'], data: [] }, new GitFiles({}));
    const [kind, digest = ''] = scanner.scan('./x', isReadOnly).Upload!.split(':');
    fetched = [];
    const directory = new StackDirectory(node.path, async function* (digests) {
      for (const one of digests) {
        fetched.push(scanner.blob(one).toString());
        yield scanner.blob(one);
      }
    });
    const path = isReadOnly ? `releases/${digest}-00000000` : 'project/x';
    const mounts = [{ path, isReadOnly, upload: { isFile: kind === 'file', digest } }];
    let outcome = await directory.install(mounts, undefined);
    if (!fs.existsSync(`${node.path}/${path}`)) fs.mkdirSync(`${node.path}/${path}`, { recursive: true }); // as the engine does
    if (starts && outcome.isPending) outcome = await directory.install(mounts, owner);
    return { ...outcome, path, directory };
  };
  const contents = (path = 'project/x', root = `${node.path}/${path}`) =>
    Object.fromEntries(
      fs
        .readdirSync(root, { recursive: true, encoding: 'utf8' })
        .filter((name) => !name.startsWith('.shoal-files') && fs.lstatSync(`${root}/${name}`).isFile())
        .map((name) => [name, fs.readFileSync(`${root}/${name}`, 'utf8')]),
    );

  it('changes only what is still as it was installed, and only when a task starts', async () => {
    await install({ 'x/a': '1', 'x/gone': '1', 'x/both': '1', 'x/same': '1', 'x/old/edited': '1', 'x/deleted': '1' });
    node.write({
      'project/x/both': 'A',
      'project/x/same': 'A',
      'project/x/old/edited': 'A',
      'project/x/new': 'A',
      'project/x/deleted': undefined,
    });
    const [before, next] = [contents(), { 'x/a': '2', 'x/both': '2', 'x/same': '1', 'x/new': '2', 'x/deleted': '1' }];
    await install(next, { starts: false });
    assert.deepEqual(contents(), before);
    assert.deepEqual((await install(next)).conflicts, ['project/x/both', 'project/x/new']);
    assert.deepEqual(contents(), { a: '2', both: 'A', same: 'A', 'old/edited': 'A', new: 'A' });
  });

  it('ends a conflict when the file is deleted on the node, or the project has its version', async () => {
    node.write({ 'project/x/a': 'A', 'project/x/b': 'A' });
    await install({ 'x/a': '1', 'x/b': '1' });
    node.write({ 'project/x/a': undefined });
    assert.deepEqual((await install({ 'x/a': '1', 'x/b': '1' })).conflicts, ['project/x/b']);
    assert.deepEqual((await install({ 'x/a': '1', 'x/b': 'A, edited' })).conflicts, ['project/x/b']);
    assert.deepEqual((await install({ 'x/a': '1', 'x/b': 'A' })).conflicts, []);
    await install({ 'x/a': '1', 'x/b': '2' });
    assert.deepEqual(contents(), { a: '1', b: '2' });
  });

  it('goes on after a move, also where files and directories change places', async () => {
    await install({ 'x/a': '1', 'x/b/c': '1' });
    const { path } = node;
    node = newProject({});
    execFileSync('cp', ['-a', `${path}/project`, node.path]);
    await install({ 'x/a/c': '2', 'x/b': '2' });
    assert.deepEqual(contents(), { 'a/c': '2', b: '2' });
  });

  it('has one record, whose name no visitor of a web server can guess, and which other users cannot read', async () => {
    const records = () => fs.readdirSync(`${node.path}/project/x`).filter((name) => name !== 'a');
    await install({ 'x/a': '1' });
    const [first] = records();
    await install({ 'x/a': '2' });
    assert.deepEqual(records(), [first]);
    assert.equal(fs.statSync(`${node.path}/project/x/${first}`).mode & 0o077, 0);
    node = newProject({});
    await install({ 'x/a': '1' });
    assert.notDeepEqual(records(), [first]);
  });

  it('has no file names or hashes in the records that a web server could serve', async () => {
    for (const path of ['x/hidden-page', 'x']) {
      node = newProject({});
      await install({ [path]: '1' });
      const names = fs.readdirSync(node.path, { recursive: true, encoding: 'utf8' });
      const record = names.find((name) => name.includes('.shoal-files'));
      assert.doesNotMatch(fs.readFileSync(`${node.path}/${record}`, 'latin1'), /hidden-page|[\da-f]{64}/);
    }
  });

  it('overwrites nothing after a copy that has dropped the key of its record', async () => {
    await install({ 'x/a': '1', 'x/b': '1' });
    const { path } = node;
    node = newProject({});
    execFileSync('cp', ['-r', `${path}/project`, node.path]);
    assert.deepEqual((await install({ 'x/a': '2', 'x/b': '1' })).conflicts, ['project/x/a']);
  });

  it('follows no symbolic link, inside a mount or as its source', async () => {
    const outside = newProject({ a: '1' });
    await install({ 'x/d/a': '1', 'x/f': '1' });
    const link = (name: string, target: string) =>
      fs.symlinkSync(target, `${node.write({ [name]: undefined }).path}/${name}`);
    link('project/x/d', outside.path);
    link('project/x/f', `${outside.path}/a`);
    assert.equal((await install({ 'x/d/b': '2', 'x/f': '2' })).conflicts.length, 2);
    link('project/x', outside.path);
    await assert.rejects(install({ 'x/a': '2' }), /project\/x is a symbolic link/);
    assert.deepEqual(contents('', outside.path), { a: '1' });
  });

  it('takes no upload with a path that leads out of its mount', async () => {
    for (const path of ['../a', '/a', 'a/../../b', '.shoal-files']) {
      const lists = new Map<string, Buffer>();
      await assert.rejects(
        decodeUpload(encodeUpload([{ path }], lists), async () => lists),
        /malformed/,
      );
    }
  });

  it('reports a single file as data only once the application has changed it', async () => {
    const kind = () => inspectPath(node.path, '/project/x', new Set());
    await install({ x: '1\0' });
    await install({ x: '2\0' });
    assert.equal(kind(), 'file');
    node.write({ 'project/x': 'AA' });
    assert.deepEqual([(await install({ x: '3' })).conflicts, kind()], [['project/x'], 'data-file']);
  });

  it('fetches only changed files, needs no manager for a restart, and removes unused uploads', async () => {
    const large = 'ab'.repeat(700_000);
    const first = await install({ 'x/a': large, 'x/b': 'b' }, { isReadOnly: true });
    first.directory.sweep([first.path]);
    const second = await install({ 'x/a': large, 'x/b': 'new' }, { isReadOnly: true });
    assert.deepEqual(
      fetched.filter((blob) => !blob.startsWith('[')),
      ['new'],
    );
    assert.equal(contents(first.path).b, 'b');
    second.directory.sweep([second.path]);
    await install({ 'x/a': large, 'x/b': 'new' }, { isReadOnly: true });
    assert.deepEqual(
      [fetched, contents(second.path), fs.existsSync(`${node.path}/${first.path}`)],
      [[], { a: large, b: 'new' }, false],
    );
  });

  it('shares the unchanged files of a large read-only directory between versions, unless they were edited on the node', async () => {
    const files = Object.fromEntries(Array.from({ length: linkedEntries_min }, (_, at) => [`x/d/e/${at}`, 'a']));
    const first = await install({ ...files, 'x/gone': 'a' }, { isReadOnly: true });
    node.write({ [`${first.path}/d/e/1`]: 'E' });
    fs.utimesSync(`${node.path}/${first.path}/d/e/1`, 2 ** 31 - 1, 2 ** 31 - 1);
    const second = await install({ ...files, 'x/d/e/0': 'b' }, { isReadOnly: true });
    const links = (path: string, name: number) => fs.statSync(`${node.path}/${path}/d/e/${name}`).nlink;
    assert.deepEqual(
      [0, 1, 2].map((name) => links(second.path, name)),
      [1, 1, 2],
    );
    assert.equal(contents(first.path)['d/e/0'], 'a');
    assert.equal(links((await install({ 'x/d/e/2': 'a' }, { isReadOnly: true })).path, 2), 1);
    second.directory.sweep([second.path]);
    assert.equal(Object.values(contents(second.path)).sort().join(''), `${'a'.repeat(linkedEntries_min - 1)}b`);
  });

  it('gets an acme.json that only its owner can read, whether git has checked it out or it is missing', async () => {
    for (const files of [{ 'acme.json': '' }, {}]) {
      const scanner = new ProjectScanner(newProject(files).path, { files: [], data: [] }, new GitFiles({}));
      const read = async (digests: readonly string[]) => new Map(digests.map((one) => [one, scanner.blob(one)]));
      const { entries } = await decodeUpload(scanner.scan('./acme.json', false).Upload!.split(':')[1]!, read);
      assert.equal(entries[0]!.mode, 0o600);
    }
  });
});
