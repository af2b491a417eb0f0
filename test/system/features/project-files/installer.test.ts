import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createCipheriv } from 'node:crypto';
import fs from 'node:fs';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import { inspectPath } from '../../../../src/features/host-paths/inspect-path.js';
import { writeMark } from '../../../../src/features/host-paths/install-marks.js';
import { ProjectScanner } from '../../../../src/features/project-files/cli/project-scanner.js';
import { linkedEntries_min } from '../../../../src/features/project-files/installer/link-release.js';
import { StackDirectory } from '../../../../src/features/project-files/installer/stack-directory.js';
import { clearDirectory } from '../../../../src/features/volume-data/machine/inspect-directory.js';
import { decodeUpload, encodeUpload } from '../../../../src/model/volume/upload-format.js';
import { type ProjectDirectory, useProjects } from '../../../helpers/project-directory.js';

describe("a stack's directory on a node", function () {
  this.timeout(30_000);
  const newProject = useProjects();
  const [root, user] = [0, 1234].map((id) => ({ uid: id, gid: id }));
  const itAsRoot = process.getuid?.() === 0 ? it : it.skip;
  let node: ProjectDirectory;
  let fetched: string[];
  beforeEach(() => {
    node = newProject({});
  });

  /** Installs the project's `./x` as a task would. */
  const install = async (
    files: Record<string, string>,
    { isReadOnly = false, isExpected = false, starts = true, owner = user, modes = {} } = {},
  ) => {
    const project = newProject(files).path;
    for (const [name, mode] of Object.entries<number>(modes)) fs.chmodSync(`${project}/${name}`, mode);
    const scanner = new ProjectScanner(project, { files: ['./x'], data: [] }, new GitFiles({}));
    const [kind, digest = ''] = scanner.scan('./x', isReadOnly).Upload!.split(':');
    fetched = [];
    const directory = new StackDirectory(node.path, async function* (digests) {
      for (const one of digests) {
        fetched.push(scanner.blob(one).toString());
        yield scanner.blob(one);
      }
    });
    const path = isReadOnly ? `releases/${digest}-00000000` : 'project/x';
    const mounts = [{ path, isReadOnly, isExpected, upload: { isFile: kind === 'file', digest } }];
    let outcome = await directory.install(mounts, undefined);
    if (starts && outcome.isPending) outcome = await directory.install(mounts, owner);
    return { ...outcome, path, directory };
  };
  const contents = (path = 'project/x', root = `${node.path}/${path}`) =>
    Object.fromEntries(
      fs
        .readdirSync(root, { recursive: true, encoding: 'utf8' })
        .filter((name) => fs.lstatSync(`${root}/${name}`).isFile())
        .map((name) => [name, fs.readFileSync(`${root}/${name}`, 'utf8')]),
    );
  const at = (name: string) => `${node.path}/project/x/${name}`;
  /** The owner and mode of each path. */
  const looks = (...paths: string[]) =>
    paths.map((path) => fs.lstatSync(path)).map(({ uid, mode }) => `${uid} ${(mode & 0o777).toString(8)}`);
  /** Returns what puts the present state of `./x` back, as a restore does. */
  const backUp = () => {
    const saved = newProject({}).path;
    execFileSync('cp', ['-a', `${node.path}/project/x`, saved]);
    return () => execFileSync('cp', ['-a', `${saved}/x`, `${node.write({ 'project/x': undefined }).path}/project`]);
  };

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

  it('brings back no deleted file after a move, and still knows its conflicts', async () => {
    const move = () => {
      const { path } = node;
      node = newProject({});
      execFileSync('cp', ['-a', `${path}/project`, node.path]);
    };
    await install({ 'x/a': '1', 'x/deleted': '1' });
    node.write({ 'project/x/deleted': undefined, 'project/x/a': undefined }).write({ 'project/x/a': 'A' });
    move();
    assert.deepEqual((await install({ 'x/a': '1', 'x/deleted': '1' })).conflicts, []);
    assert.deepEqual(contents(), { a: 'A' });
    await install({ 'x/a': '2' });
    move();
    assert.deepEqual((await install({ 'x/a': '2' })).conflicts, ['project/x/a']);
  });

  it("brings a restored directory up to date, and leaves the application's files and copies", async () => {
    await install({ 'x/a': '1', 'x/d/gone': '1', 'x/edited': '1', 'x/both': '1' });
    node.write({ 'project/x/edited': 'A', 'project/x/both': 'A' });
    execFileSync('cp', ['-a', at('a'), at('copy')]);
    const restore = backUp();
    const next = { 'x/a': '2', 'x/edited': '1', 'x/both': '2', 'x/new': '2' };
    await install(next);
    restore();
    assert.deepEqual((await install(next)).conflicts, ['project/x/both']);
    assert.deepEqual(contents(), { a: '2', both: 'A', copy: '1', edited: 'A', new: '2' });
  });

  it('installs all files again in a directory that a move has emptied', async () => {
    await install({ 'x/a': '1' });
    const copy = newProject({}).path;
    execFileSync('cp', ['-a', at('.'), copy]);
    assert.equal(clearDirectory(`${node.path}/project/x`, copy).isEmpty, true);
    await install({ 'x/a': '1' });
    assert.deepEqual(contents(), { a: '1' });
  });

  it('creates no directory where the node should have data', async () => {
    await install({ 'x/a': '1' }, { isExpected: true });
    assert.deepEqual(fs.readdirSync(node.path), []);
  });

  it('has nothing of its own among the files of the project', async () => {
    for (const path of ['x/a', 'x']) {
      node = newProject({});
      await install({ [path]: '1' });
      await install({ [path]: '2' });
      assert.deepEqual(contents('project'), { [path]: '2' });
    }
  });

  it('takes an encrypted record out of its mount when a task starts, and changes no owner or mode', async () => {
    await install({ 'x/a': '1', 'x/b': '1' }, { owner: root });
    const [name] = fs.readdirSync(`${node.path}/records`);
    const [record, key] = [fs.readFileSync(`${node.path}/records/${name}`), 'k'.repeat(32)];
    const encrypted = createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(record);
    node = newProject({ 'project/x/a': '1', 'project/x/b': '1', 'project/x/.shoal-files-1': encrypted });
    writeMark(at('.shoal-files-1'), 'key', key);
    fs.chmodSync(at(''), 0o777);
    const before = looks(at(''), at('a'));
    await install({ 'x/a': '2', 'x/b': '1' }, { starts: false });
    assert.equal(fs.readdirSync(at('')).length, 3);
    await install({ 'x/a': '2', 'x/b': '1' }, { owner: root });
    assert.deepEqual([contents(), looks(at(''), at('a'))], [{ a: '2', b: '1' }, before]);
    const restore = backUp();
    await install({ 'x/a': '2', 'x/b': '3' });
    restore();
    await install({ 'x/a': '2', 'x/b': '3' });
    assert.deepEqual(contents(), { a: '2', b: '3' });
  });

  it('overwrites nothing after a copy that has dropped its marks', async () => {
    await install({ 'x/a': '1', 'x/b': '1' });
    const { path } = node;
    node = newProject({});
    execFileSync('cp', ['-r', `${path}/project`, node.path]);
    assert.deepEqual((await install({ 'x/a': '2', 'x/b': '1' })).conflicts, ['project/x/a']);
  });

  itAsRoot("gives root's files to the first other user who may write, and only once", async () => {
    const files = { 'x/d/a': '1', 'x/chosen': '1', 'x/empty/.gitkeep': '' };
    const all = () => looks(...['', 'd', 'd/a', 'empty', 'chosen'].map(at));
    await install(files, { owner: root });
    assert.deepEqual(all(), ['0 755', '0 755', '0 644', '0 777', '0 644']);
    fs.chownSync(at('chosen'), 33, 33);
    await install(files);
    assert.deepEqual(all(), ['1234 755', '1234 755', '1234 644', '1234 777', '33 644']);
    fs.chownSync(at('chosen'), 0, 0);
    await install({ ...files, 'x/chosen': '2' });
    assert.deepEqual(looks(at('chosen')), ['0 644']);
  });

  itAsRoot("keeps owners and modes through an edit, and gives new files their directory's owner", async () => {
    await install({ 'x/d/a': '1', 'x/d/run': '1' }, { owner: root });
    execFileSync('sh', ['-c', 'chown -R 33 d && chmod 600 d/a && chmod 640 d/run'], { cwd: at('') });
    const files = { 'x/d/a': '2', 'x/d/run': '1', 'x/d/e/new': '2', 'x/new': '2' };
    await install(files, { owner: root, modes: { 'x/d/run': 0o755 } });
    const found = looks(...['d/a', 'd/run', 'd/e', 'd/e/new', 'new'].map(at));
    assert.deepEqual(found, ['33 600', '33 751', '33 755', '33 644', '0 644']);
  });

  itAsRoot('gives the private files of a read-only copy to the user of each task', async () => {
    for (const owner of [root, user, root]) {
      const options = { isReadOnly: true, owner, modes: { 'x/key': 0o600 } };
      const { path } = await install({ 'x/key': '1', 'x/other': '1' }, options);
      const found = looks(...['', 'key', 'other'].map((name) => `${node.path}/${path}/${name}`));
      assert.deepEqual(found, ['0 755', `${owner!.uid} 600`, '0 644']);
    }
  });

  itAsRoot('opens what starts empty to every user', async () => {
    await install({ 'x/.gitkeep': '' }, { owner: root });
    assert.deepEqual(looks(at('')), ['0 777']);
    node = newProject({});
    await install({ x: '' }, { owner: root });
    assert.deepEqual(looks(`${node.path}/project/x`), ['0 666']);
    await install({ x: 'filled' }, { owner: root });
    assert.deepEqual(looks(`${node.path}/project/x`), ['0 644']);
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
