import { appendFileSync } from 'node:fs';
import mocha from 'mocha';
import { recordEngineResults, type TestCounts, testName } from './engine-results.js';

/** Enough for a comparison to get to what differs. */
const messageLines_max = 40;

/**
 * Mocha's spec reporter that also leaves its counts for scripts/test, which prints the totals of all groups, and names what failed: in the end
 * of a long output that is read first, and may be all that is kept. Where the engine was chosen, it is named too, and counts are recorded if
 * SHOAL_ENGINE_RESULTS asks for it.
 */
export default class TotalsReporter extends mocha.reporters.Spec {
  constructor(runner: mocha.Runner, options: mocha.MochaOptions) {
    super(runner, options);
    const { SHOAL_LAB_ENGINE: engine = '', SHOAL_ENGINE_RESULTS: record } = process.env;
    const on = engine === '' ? '' : ` on Engine ${engine}`;
    const failed: string[] = [];
    const counts = new Map<string, TestCounts>();
    const count = ({ file = '' }: mocha.Runnable, result: keyof TestCounts) => {
      const name = testName(file);
      const before = counts.get(name) ?? { passed: 0, failed: 0 };
      counts.set(name, { ...before, [result]: before[result] + 1 });
    };
    runner.on('pass', (test: mocha.Runnable) => count(test, 'passed'));
    runner.on('fail', (test: mocha.Runnable, error: Error) => {
      count(test, 'failed');
      failed.push(
        `failed${on}: ${test.titlePath().join(' › ')}\n  ${error.message.trim().split('\n').slice(0, messageLines_max).join('\n  ')}\n`,
      );
    });
    runner.once('end', () => {
      const { SHOAL_TEST_TOTALS: totals, SHOAL_TEST_FAILURES: failures } = process.env;
      // Mocha counts a file without tests as a failure, and says nothing of it.
      if (runner.failures > failed.length) {
        const { spec: files = [] } = options as { spec?: string[] };
        const empty = files.filter((file) => !counts.has(testName(file)));
        failed.push(`failed${on}: a file has no tests: ${empty.join(', ')}\n`);
        process.stdout.write(failed.at(-1)!);
      }
      if (totals !== undefined) appendFileSync(totals, `${runner.stats?.passes ?? 0} ${failed.length}\n`);
      if (failures !== undefined) appendFileSync(failures, failed.join(''));
      if (record && engine !== '') recordEngineResults(engine, counts);
    });
  }
}
