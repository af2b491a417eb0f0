import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestResult } from './results.js';
import { needsOf, type Shard } from './shards.js';

/** Runs mocha from the root of a built clone. A run that fails has at least one failed result. */
export function runShard({ name, files, env, usesShippedNode }: Shard): TestResult[] {
  const shipped = () => execFileSync(process.execPath, ['scripts/shipped-node.js'], { encoding: 'utf8' }).trim();
  const PATH = usesShippedNode ? `${shipped()}:${process.env.PATH}` : process.env.PATH;
  const directory = mkdtempSync(join(tmpdir(), 'shoal-results-'));
  const resultsFile = join(directory, 'results');
  try {
    writeFileSync(resultsFile, '');
    const paths = files.map((file) => `dist/test/${file}.test.js`);
    const { status, signal } = spawnSync(
      'node_modules/.bin/mocha',
      ['--parallel', `--jobs=${needsOf(files).jobs}`, ...paths],
      {
        stdio: 'inherit',
        // Engines start short-lived Go programs for each container and command. With fewer garbage collections they take a quarter less time.
        env: { GOGC: '400', ...process.env, ...env, PATH, SHOAL_TEST_RESULTS: resultsFile },
      },
    );
    const lines = readFileSync(resultsFile, 'utf8').split('\n').filter(Boolean);
    const results = lines.map((line): TestResult => JSON.parse(line));
    const fail = (text: string) => results.push({ state: 'failed', text: `${name}: ${text}` });
    const silent = files.filter(
      (file) => !results.some((result) => result.file === file && ['passed', 'failed'].includes(result.state)),
    );
    if (silent.length > 0) fail(`no test ran in ${silent.join(', ')}`);
    if (status !== 0 && !results.some(({ state }) => state === 'failed')) fail(`mocha ended with ${status ?? signal}`);
    return results;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
