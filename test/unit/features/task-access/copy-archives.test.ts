import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { measurePath, packPath } from '../../../../src/features/task-access/copy/pack-path.js';
import type { PathType } from '../../../../src/features/task-access/copy/path-stat.js';
import { unpackArchive } from '../../../../src/features/task-access/copy/unpack-archive.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';
import { type ArchiveEntry, archiveOf } from '../../../helpers/tar-archives.js';

const directory = (name: string, mode = 0o755): ArchiveEntry => ({ name, type: 'directory', mode });
const file = (name: string, mode = 0o644): ArchiveEntry => ({ name, mode, content: 'new' });
const symlink = (name: string, linkname: string): ArchiveEntry => ({ name, type: 'symlink', linkname });
const hardLink = (name: string, linkname: string): ArchiveEntry => ({ name, type: 'link', linkname });

function snapshot(path: string, ignored = ''): unknown {
  const stats = fs.lstatSync(path);
  if (stats.isSymbolicLink()) return fs.readlinkSync(path);
  if (stats.isFile()) return [stats.mode, stats.nlink, fs.readFileSync(path, 'utf8')];
  const names = fs.readdirSync(path).filter((name) => join(path, name) !== ignored);
  return [stats.mode, names.map((name) => [name, snapshot(join(path, name), ignored)])];
}

describe('archives of shoal cp', () => {
  let root: string;
  let target: string;
  let outside: string;
  let warnings: string[];
  const warn = (text: string) => void warnings.push(text);
  const unpack = async (entries: ArchiveEntry[], type: PathType = 'directory', to = target) =>
    unpackArchive(Readable.from([await archiveOf(...entries)]), to, type, warn);

  beforeEach(() => {
    root = fs.mkdtempSync(join(tmpdir(), 'shoal-cp-'));
    // So deep that an entry which did escape would still be in the test's directory.
    const parent = join(root, ...'abcdefghijkl');
    [target, outside, warnings] = [join(parent, 'target'), join(parent, 'outside'), []];
    for (const path of [target, outside]) {
      fs.mkdirSync(path, { recursive: true });
      fs.writeFileSync(join(path, 'kept'), 'old');
    }
  });
  afterEach(() => fs.rmSync(root, { recursive: true }));

  const refused: Record<string, () => ArchiveEntry[]> = {
    'a name with ..': () => [file('top/../../../outside/kept')],
    'an absolute name': () => [file(`${outside}/kept`)],
    'a file beside the requested directory': () => [file('other')],
    'a file below a symbolic link': () => [symlink('top/l', outside), file('top/l/kept')],
    'a file below a chain of links': () => [symlink('top/a', '.'), symlink('top/b', 'a/..'), file('top/b/x')],
    'a file in place of its own link': () => [symlink('top/l', `${outside}/kept`), file('top/l')],
    'a link in place of its own directory': () => [directory('top/d'), symlink('top/d', outside), file('top/d/x')],
    'a hard link to the outside': () => [hardLink('top/h', `${outside}/kept`)],
    'a hard link through a symbolic link': () => [symlink('top/l', outside), hardLink('top/h', 'top/l/kept')],
  };
  for (const [what, entries] of Object.entries(refused)) {
    it(`an archive with ${what} is refused, and changes nothing`, async () => {
      const before = snapshot(root);
      await assert.rejects(unpack([directory('top'), file('top/kept'), ...entries()]), /outside of|two files/);
      assert.deepEqual(snapshot(root), before);
    });
  }

  it('a requested file arrives as one file, under the name that the user chose', async () => {
    const to = join(target, 'kept');
    await assert.rejects(unpack([symlink('kept', outside)], 'file', to), /it is a symlink, not a file/);
    await assert.rejects(unpack([file('kept'), file('.profile')], 'file', to), /outside of/);
    await unpack([file('.profile')], 'file', to);
    assert.deepEqual([fs.readdirSync(target), fs.readFileSync(to, 'utf8')], [['kept'], 'new']);
  });

  it('links from an earlier copy are replaced or refused, never followed', async () => {
    const before = snapshot(outside);
    await unpack([directory('top'), symlink('top/d', outside), symlink('top/f', `${outside}/kept`)]);
    await assert.rejects(unpack([directory('top'), directory('top/d'), file('top/d/kept')]), /is not a directory/);
    await unpack([directory('top'), file('top/f')]);
    assert.deepEqual(snapshot(outside), before);
  });

  it('a copy has no devices and no setuid bits, and existing directories keep their modes', async () => {
    const { mode } = fs.statSync(target);
    await unpack([directory('top', 0o777), file('top/su', 0o6755), { name: 'top/dev', type: 'character-device' }]);
    assert.deepEqual(fs.readdirSync(target), ['kept', 'su']);
    assert.deepEqual([fs.statSync(target).mode, fs.statSync(join(target, 'su')).mode], [mode, 0o100755]);
    assert.deepEqual(warnings, ['top/dev is skipped: it is a character-device']);
  });

  it('an archive that ends early at any point is an error, and existing files stay', async () => {
    const before = snapshot(root);
    const whole = await archiveOf(directory('top'), file('top/kept'), {
      name: 'top/z',
      content: `${'\0'.repeat(2047)}x`,
    });
    for (let length = 0; length < whole.length; length += 256) {
      await assert.rejects(unpackArchive(Readable.from([whole.subarray(0, length)]), target, 'directory', warn));
      assert.deepEqual(snapshot(root), before);
    }
  });

  it('no sequence of random archives changes anything outside of the target', async () => {
    const before = snapshot(root, target);
    const name = fc
      .constantFrom('a', 'b', 'a/kept', 'a/b', 'b/kept', '.', '../../../outside/kept')
      .map((n) => `top/${n}`);
    const link = fc.oneof(name, fc.constantFrom(outside, `${outside}/kept`, '../outside', '..', 'a'));
    const entry = fc.oneof(
      name.map((one) => file(one)),
      name.map((one) => directory(one, 0o777)),
      ...[symlink, hardLink].map((make) => fc.tuple(name, link).map((pair) => make(...pair))),
    );
    const archives = fc.array(fc.array(entry, { minLength: 1, maxLength: 3 }), { minLength: 2, maxLength: 4 });
    const property = fc.property(archives, async (all) => {
      fs.rmSync(target, { recursive: true, force: true });
      for (const entries of all) await unpack([directory('top'), ...entries]).catch(() => {});
      assert.deepEqual(snapshot(root, target), before);
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(100) });
  });

  it('long and non-ASCII names, links and modes survive packing and unpacking', async () => {
    const deep = join(outside, 'ü'.repeat(120), 'x'.repeat(255));
    fs.mkdirSync(deep, { recursive: true });
    fs.writeFileSync(join(deep, '日本語 \n🐟'), 'fish', { mode: 0o400 });
    fs.writeFileSync(join(deep, 'empty'), '');
    fs.linkSync(join(deep, '日本語 \n🐟'), join(outside, 'hard'));
    fs.symlinkSync(deep, join(outside, 'soft'));
    await unpackArchive(await packPath(outside, 'top', warn), target, 'directory', warn);
    assert.deepEqual(snapshot(target), snapshot(outside));
  });

  it('a local name that is not UTF-8 is refused before anything is sent', () => {
    fs.writeFileSync(Buffer.from(join(target, 'café'), 'latin1'), '');
    assert.throws(() => measurePath(target), /is not valid UTF-8/);
  });

  it('a local file that shrinks while it is sent is an error', async () => {
    const path = join(target, 'kept');
    fs.truncateSync(path, 10_000_000);
    const archive = await packPath(path, 'log', warn);
    fs.truncateSync(path, 10);
    await assert.rejects(buffer(archive), /was truncated while it was read/);
  });
});
