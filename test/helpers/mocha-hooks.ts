import { readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { recordResult, testName } from '../runner/results.js';
import { firstSeed, scaled } from './seeds.js';

fc.configureGlobal({ seed: firstSeed, numRuns: scaled(100) });

// No daemon that a test starts asks a public authority for certificates.
process.env.SHOAL_ACME_DIRECTORY = 'off';

/** The beginning of the names of labs that belong to this run. Set in mocha's main process, and inherited by its others. */
const prefixVariable = 'SHOAL_TEST_LABS';

/** The name of this process's lab in shared-lab.ts. */
export const sharedLabName = () => `${process.env[prefixVariable]}${process.env.MOCHA_WORKER_ID ?? ''}`;

export function mochaGlobalSetup(): void {
  process.env[prefixVariable] = `s${process.pid.toString(36).padStart(5, '0')}`;
}

/** Removes the labs that test files shared, once mocha's other processes have ended. */
export async function mochaGlobalTeardown(): Promise<void> {
  const folders = readdirSync(tmpdir()).filter((name) => name.startsWith(`shoal-lab-${process.env[prefixVariable]}`));
  if (folders.length === 0) return;
  const { Lab } = await import('../../src/lab/lab.js'); // not loaded for unit tests
  await Promise.all(folders.map((name) => Lab.open(name.replace('shoal-lab-', '')).down()));
}

// Mocha ignores a rejected promise that nobody handles while a file runs, and its process dies of one between two files.
const rejections = new Map<Promise<unknown>, unknown>();
const recordRejection = (reason: unknown, promise: Promise<unknown>) => rejections.set(promise, reason);
process.on('rejectionHandled', (promise) => rejections.delete(promise));
process.on('uncaughtExceptionMonitor', (error) => {
  if (process.listenerCount('uncaughtException') > 0) return;
  recordResult({ state: 'failed', text: `between two test files: ${inspect(error)}` });
});

let timed = { file: '', until_ms: 0 };

/** Adds the time since the last call, with that of hooks, to a file. */
function recordTime(file: string): void {
  recordResult({ state: 'timed', file, duration_ms: performance.now() - timed.until_ms });
  timed = { file, until_ms: performance.now() };
}

export const mochaHooks = {
  beforeAll() {
    timed = { file: '', until_ms: performance.now() };
    process.on('unhandledRejection', recordRejection);
  },
  afterEach(this: Mocha.Context) {
    recordTime(testName(this.currentTest?.file ?? ''));
  },
  afterAll() {
    recordTime(timed.file);
    delete process.env.SHOAL_ELECTION_TIMEOUT; // a lab's, which the next file must not inherit
    process.off('unhandledRejection', recordRejection);
    const reasons = [...rejections.values()];
    rejections.clear();
    if (reasons.length > 0)
      throw new Error(`${reasons.length} unhandled rejections, the first: ${inspect(reasons[0])}`);
  },
};
