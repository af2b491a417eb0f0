import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { splitWords } from '../../src/model/shell-words.js';
import { parseOptions } from './options.js';
import { describeFailure } from './replay.js';
import { seedRange } from './run-seeds.js';
import { SeedProcess } from './seed-process.js';
import { formatSettings, settingsOfSeed } from './settings.js';
import { shareTime } from './share-time.js';

describe('the settings of simulated clusters', () => {
  it('are the defaults for the first five seeds', () => {
    for (const seed of seedRange(1, 5)) assert.deepEqual(settingsOfSeed(seed), {});
  });

  it('are changed for about one seed in eight, whichever story a seed has by its remainder', () => {
    for (const remainder of [0, 1, 2, 3]) {
      const all = seedRange(1, 400).map((at) => formatSettings(settingsOfSeed(4 * at + remainder)));
      const changed = all.filter((one) => one !== 'default');
      assert.ok(changed.length > 30 && changed.length < 70, `${changed.length} of 400`);
    }
  });
});

describe('npm run simulate', () => {
  it('replays a failed seed with the same settings by the command that it prints', () => {
    for (const seed of seedRange(1, 100)) {
      const [, line] = /npm run simulate -- (.*)/.exec(describeFailure({ scenario: 'owner', seed }, 'lost\ndetails'))!;
      const { scenarios, first, count, settings } = parseOptions(splitWords(line!))!;
      assert.deepEqual([scenarios, first, count, settings], [['owner'], seed, 1, settingsOfSeed(seed)]);
    }
  });

  for (const [line, refusal] of [
    ['all', /needs --minutes/],
    ['all --minutes 0', /above 0/],
    ['all --minutes 1h', /above 0/],
    ['all --minutes Infinity', /above 0/],
    ['all --minutes 1 --seeds 5', /cannot be combined/],
    ['raft owner', /no scenario "raft owner"/],
    ['--seeds 0', /at least 1/],
    ['--seed 1.5', /whole number/],
    ['--settings shoal.unknown=on', /expected a cluster label/],
    ['--settings shoal.rebalance=maybe', /shoal.rebalance: .*maybe/],
  ] as const)
    it(`refuses "${line}"`, () => assert.throws(() => parseOptions(line.split(' ')), refusal));

  it('gives slow and fast scenarios the same time, and continues after failures', async () => {
    let now_ms = 0;
    const shares = await shareTime(['slow', 'fast'], {
      now_ms: () => now_ms,
      isOver: () => now_ms >= 600,
      run: async (scenario, index) => {
        now_ms += scenario === 'slow' ? 100 : 10;
        return index === 1 ? 'failed' : 'passed';
      },
    });
    assert.deepEqual(shares, [
      { scenario: 'slow', seeds: 3, failed: 1, spent_ms: 300 },
      { scenario: 'fast', seeds: 30, failed: 1, spent_ms: 300 },
    ]);
  });

  describe('with a broken scenario', () => {
    let directory: string;
    let runner: SeedProcess;
    const run = (seed: number) => runner.run({ scenario: 'raft', seed });
    const start = (code: string, timeout_ms?: number) => {
      const path = join(directory, 'worker.cjs');
      writeFileSync(path, `process.on('message', ({ seed }) => { ${code}; process.send({}); });`);
      runner = new SeedProcess(pathToFileURL(path), timeout_ms);
    };
    before(() => {
      directory = mkdtempSync(join(tmpdir(), 'shoal-simulate-'));
    });
    afterEach(() => runner.close());
    after(() => rmSync(directory, { recursive: true }));

    it('fails only the seed that crashes', async () => {
      start('if (seed === 1) process.exit(3)');
      assert.match((await run(1))!, /crashed \(exit code 3\)\nreplay it: .* raft --seed 1 /);
      assert.equal(await run(2), undefined);
    });

    it('fails a seed that never ends', async () => {
      start('for (;;)', 100);
      assert.match((await run(1))!, /did not end.*\nreplay it/);
    });
  });
});
