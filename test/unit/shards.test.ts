import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import {
  directoryOf,
  durations_s,
  needsOf,
  type Shard,
  shardsNamed,
  slowFiles,
  suites,
  testFiles,
} from '../runner/shards.js';

const filesOf = (shards: readonly Shard[]) => shards.flatMap(({ files }) => files).sort();
const filesWith = (text: RegExp, files: readonly string[]) =>
  files.filter(
    (file) => file !== 'unit/shards' && text.test(readFileSync(join(packageRoot(), 'test', `${file}.test.ts`), 'utf8')),
  );

describe('the test commands', () => {
  it('run every file once in test:full, and some again on other engines', () => {
    assert.deepEqual(filesOf(suites.full.filter(({ env }) => !env?.SHOAL_LAB_ENGINE)), testFiles());
    assert.deepEqual([...new Set(filesOf(suites.full))], testFiles());
  });

  it('leave only the mutants and the files for test:full out of the gate', () => {
    assert.deepEqual(
      filesOf(suites.gate),
      testFiles().filter((file) => !/^mutants\/|\.full$/.test(file)),
    );
  });

  it('run each slow file exactly one tier later than its directory', () => {
    const added = (lower: Shard[], higher: Shard[], pattern: RegExp) => {
      const earlier = filesOf(lower);
      return filesOf(higher).filter((file) => pattern.test(file) && !earlier.includes(file));
    };
    const moved = [
      ...added(suites.check, suites.test, /^(unit|system)\//),
      ...added(suites.test, suites.gate, /^(unit|system|simulation|integration)\//),
    ];
    assert.deepEqual(moved.sort(), [...slowFiles].sort());
  });

  it('select exactly one shard by each name in the matrix of the workflow', () => {
    for (const suite of [suites.gate, suites.full])
      for (const shard of suite) assert.deepEqual(shardsNamed([shard.name], suite), [shard]);
  });

  it('have durations only of files that exist', () => {
    const files = testFiles();
    assert.deepEqual(
      Object.keys(durations_s).filter((file) => !files.includes(file)),
      [],
    );
  });

  it('start no lab and no browser without root', () => {
    const files = testFiles().filter((file) => !needsOf([file]).root);
    assert.deepEqual(filesWith(/use(Test|Shared)Lab|\/browser\.js/, files), []);
    assert.equal(needsOf(filesOf(suites.check)).root, false);
  });

  it('need neither conda-forge nor an earlier release for npm test', () => {
    assert.deepEqual(filesWith(/helpers\/real-programs\/|useRelease/, filesOf(suites.test)), []);
  });

  it('have no servers, child processes or polling in test/unit/', () => {
    const files = testFiles().filter((file) => directoryOf(file) === 'unit');
    assert.deepEqual(filesWith(/createServer|node:(child_process|dgram)|\/(eventually|api-fixture)\.js/, files), []);
  });

  it('find shards by name or directory, and list them for an unknown name', () => {
    assert.deepEqual(
      shardsNamed(['unit', 'engine', 'engine-29']).map(({ name }) => name),
      ['unit', 'engine-26.1', 'engine-28.5+', 'engine-29'],
    );
    assert.throws(() => shardsNamed(['real']), /no shard "real"; the shards are unit, /);
  });
});
