import mocha from 'mocha';
import { recordResult, type TestResult, testName } from '../runner/results.js';
import { recordEngineResults, type TestCounts } from './engine-results.js';

/** Enough for a comparison to get to what differs. */
const messageLines_max = 40;

/** Mocha's spec reporter that also passes each result to test/runner/. With SHOAL_ENGINE_RESULTS it records the counts of a chosen engine. */
export default class TotalsReporter extends mocha.reporters.Spec {
  constructor(runner: mocha.Runner, options: mocha.MochaOptions) {
    super(runner, options);
    const { SHOAL_LAB_ENGINE: engine = '', SHOAL_ENGINE_RESULTS: isRecorded } = process.env;
    const counts = new Map<string, TestCounts>();
    const record = (state: TestResult['state']) => (test: mocha.Runnable, error?: Error) => {
      const file = testName(test.file ?? '');
      const message = error?.message?.trim().split('\n').slice(0, messageLines_max) ?? [];
      const text = [test.titlePath().join(' › '), ...message].join('\n  ');
      recordResult({ state, file, text });
      if (state !== 'passed' && state !== 'failed') return;
      const before = counts.get(file) ?? { passed: 0, failed: 0 };
      counts.set(file, { ...before, [state]: before[state] + 1 });
    };
    runner.on('pass', record('passed'));
    runner.on('fail', record('failed'));
    runner.on('pending', record('skipped'));
    if (isRecorded && engine !== '') runner.once('end', () => recordEngineResults(engine, counts));
  }
}
