import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { shapes } from '../../helpers/compose-fuzz/shapes.js';
import { firstSeed, hasAllCases, scaled } from '../../helpers/seeds.js';

const program = join(import.meta.dirname, '..', '..', 'helpers', 'compose-fuzz', 'reader-program.js');
/** The kernel counts CPU time, so a busy machine changes nothing. */
const cpu_s_max = 15;
const heap_MiB_max = 512;
const seedsOfProcess = 100;

/** The refusal of each project, or "read". Fails if the reader crashes, or exceeds its limits. */
function readAll(names: readonly string[]): Promise<string[]> {
  const command = [process.execPath, `--max-old-space-size=${heap_MiB_max}`, program, ...names];
  return new Promise((resolve, reject) =>
    execFile('sh', ['-c', `ulimit -c 0; ulimit -t ${cpu_s_max}; exec "$@"`, 'sh', ...command], (error, out, err) => {
      const outcomes = out
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line) as string);
      if (error === null) resolve(outcomes);
      else
        reject(new Error(`the reader ended with ${error.signal ?? error.code} at: ${names[outcomes.length]}\n${err}`));
    }),
  );
}

describe('reading a Compose project, with little CPU time and memory', function () {
  this.timeout(300_000);

  // Outside of test:full, the seed chooses a quarter of them.
  const chosen = Object.entries(shapes).filter((_, at) => hasAllCases || at % 4 === (firstSeed - 1) % 4);
  for (const [name, [, refusal]] of chosen) {
    it(`${refusal ? 'names file and cause for' : 'succeeds with'} ${name}`, async () => {
      assert.match((await readAll([name]))[0]!, refusal ?? /^read$/);
    });
  }

  for (let round = 0; round < scaled(1); round++) {
    const first = firstSeed * 1_000_000 + round * seedsOfProcess;
    it(`succeeds or names a file for damaged compose files, variables and env files, from seed ${first}`, async () => {
      const seeds = Array.from({ length: seedsOfProcess }, (_, at) => String(first + at));
      const outcomes = await readAll(seeds);
      for (const [at, outcome] of outcomes.entries())
        assert.match(outcome, /^read$|\.(?:yml|env)\b|^open \//, `damagedProject(${seeds[at]}): ${outcome}`);
      assert.ok(outcomes.filter((outcome) => outcome === 'read').length > seedsOfProcess / 10, 'some are still valid');
    });
  }
});
