import { appendFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';

export interface TestResult {
  /** `timed` only adds to the time of its file. */
  state: 'passed' | 'failed' | 'skipped' | 'timed';
  /** The title, and the error. */
  text?: string;
  file?: string;
  duration_ms?: number;
}

/** `integration/worker` for the built file of that test. */
export const testName = (file: string): string =>
  relative(join(packageRoot(), 'dist', 'test'), file).replace(/\.test\.js$/, '');

/** Passes a result from one of mocha's processes to the runner, if there is one. */
export function recordResult(result: TestResult): void {
  const { SHOAL_TEST_RESULTS: file } = process.env;
  if (file !== undefined) appendFileSync(file, `${JSON.stringify(result)}\n`);
}

/** `6 passed, 0 failed, 1 skipped` */
export function totalsOf(results: readonly TestResult[]): string {
  const count = (wanted: TestResult['state']) => results.filter(({ state }) => state === wanted).length;
  return `${count('passed')} passed, ${count('failed')} failed${count('skipped') ? `, ${count('skipped')} skipped` : ''}`;
}

/** A line for each file that took five seconds or more, the slowest first. */
export function fileTimesOf(results: readonly TestResult[]): string[] {
  const times_ms = new Map<string, number>();
  for (const { file = '', duration_ms } of results) times_ms.set(file, (times_ms.get(file) ?? 0) + (duration_ms ?? 0));
  return [...times_ms]
    .filter(([, time_ms]) => time_ms >= 5_000)
    .sort(([, a], [, b]) => b - a)
    .map(([file, time_ms]) => `${secondsColumn(time_ms)}  ${file}`);
}

export const secondsColumn = (time_ms: number) => `${Math.round(time_ms / 1000)} s`.padStart(7);
