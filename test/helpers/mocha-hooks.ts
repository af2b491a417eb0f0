import { appendFileSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { inspect } from 'node:util';
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.PROPERTY_SEED ?? 1) });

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
  const { SHOAL_TEST_FAILURES: failures } = process.env;
  if (failures === undefined || process.listenerCount('uncaughtException') > 0) return;
  appendFileSync(failures, `failed between two test files: ${inspect(error)}\n`);
});

export const mochaHooks = {
  beforeAll() {
    process.on('unhandledRejection', recordRejection);
  },
  afterAll() {
    process.off('unhandledRejection', recordRejection);
    const reasons = [...rejections.values()];
    rejections.clear();
    if (reasons.length > 0)
      throw new Error(`${reasons.length} unhandled rejections, the first: ${inspect(reasons[0])}`);
  },
};
