import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { digestOldFiles, mayHaveChanged } from '../../../../src/features/releases/data-check/changed-files.js';
import { eventually } from '../../../helpers/eventually.js';

describe("the check of a failed release's data", () => {
  let directory: string;
  let since_ms: number;
  const data = () => `${directory}/data`;
  function fileSystemTime(): number {
    writeFileSync(`${directory}/clock`, 'tick');
    return statSync(`${directory}/clock`).mtimeMs;
  }

  beforeEach(async () => {
    directory = mkdtempSync(`${tmpdir()}/shoal-data-check-`);
    execSync('mkdir -p data/files && touch data/files/a data/files/app.log', { cwd: directory });
    writeFileSync(`${data()}/app.db`, 'SQLite format 3\0');
    since_ms = fileSystemTime() + 1;
    await eventually(() => fileSystemTime() > since_ms);
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  for (const [script, expected] of [
    ['cat app.db; chmod -R go-rwx .', false],
    ['echo 1 | tee -a app.pid files/app.log', false],
    ['echo 1 >app.db-shm; touch app.db-wal', false],
    ['touch app.db-wal; rm app.db-wal', false],
    ['echo 1 >app.db-wal', true],
    ['echo 1 >>files/a', true],
    ['echo 1 >000003.log', true],
    ['mv files uploads', true],
    ['cp -p files/a b', true],
    ['rm files/a; echo 1 >>files/app.log', true],
  ] as const)
    it(`finds ${expected ? 'a' : 'no'} change after: ${script}`, () => {
      execSync(script, { cwd: data() });
      assert.equal(mayHaveChanged(data(), since_ms, new Set()), expected);
    });

  const digest = () => digestOldFiles(data(), since_ms, new Set())!;
  for (const [script, expected] of [
    ['cat app.db; chmod -R go-rwx .', false],
    ['echo 1 | tee -a app.pid files/app.log app.db-shm; touch app.db-wal', false],
    ['mkdir -p new/2027; echo 1 | tee new/2027/b files/b; cp -p files/a c', false],
    ['echo 1 >b; mv b files/b; rm files/b', false],
    ['echo 1 >app.db-wal', true],
    ['echo 1 >app.db-journal', true],
    ['echo 1 >>files/a', true],
    ['cp -p files/a b; echo 1 >>files/a; touch -r b files/a', true],
    ['cp -p files/a b; mv b files/a', true],
    ['mv files/a files/b', true],
    ['mv files uploads', true],
    ['rm files/a; echo 1 >files/b', true],
    ['rm files/a; touch files/a', true],
  ] as const)
    it(`finds ${expected ? 'a' : 'no'} change of the files that it has recorded after: ${script}`, () => {
      const before = digest();
      execSync(script, { cwd: data() });
      assert.deepEqual([before.isIntact, digest().digest !== before.digest], [true, expected]);
    });

  it('does not rely on a record that the program has overtaken', () => {
    execSync('rm files/a', { cwd: data() });
    assert.equal(digest().isIntact, false);
  });

  it('assumes a change on a network file system, and among too many files', () => {
    assert.ok(mayHaveChanged(data(), since_ms, new Set([`${data()}/files`])));
    assert.ok(mayHaveChanged(data(), since_ms, new Set(), 4));
    assert.equal(digestOldFiles(data(), since_ms, new Set([`${data()}/files`])), undefined);
    assert.equal(digestOldFiles(data(), since_ms, new Set(), 4), undefined);
  });
});
