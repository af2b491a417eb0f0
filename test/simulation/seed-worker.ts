import { messageOf } from '../../src/model/errors.js';
import type { SeedRun } from './replay.js';
import { simulateSeed } from './run-seeds.js';

// The program of a `SeedProcess`.

process.on('message', async ({ scenario, seed, settings }: SeedRun) => {
  const failure = await simulateSeed(scenario, seed, { settings }).then(() => undefined, messageOf);
  process.send!({ failure });
});
process.on('disconnect', () => process.exit());
// A signal to the process group must not look like a crash: the parent gets it too, and ends this process.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
