import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../src/model/errors.js';
import { firstSeed, hasAllCases, scaled } from '../helpers/seeds.js';
import { type Story, storyOfSeed } from './cluster/stories.js';
import { describeFailure } from './replay.js';
import { type ScenarioName, scenarios } from './scenarios.js';
import { parseSettings, settingsOfSeed } from './settings.js';

/** What scenarios have counted, by name. */
type Sums = Map<string, number>;

export const seedRange = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, at) => first + at);

/** How many seeds a test runs in `npm test`, and in `npm run test:full`. */
interface SeedCounts {
  short: number;
  full: number;
}

/** The TEST_SCALE that `npm run test:full` gives simulations by default. */
const fullScale = 10;

const scaledSeeds = ({ short, full }: SeedCounts): number[] =>
  seedRange(firstSeed, hasAllCases ? Math.ceil(scaled(full) / fullScale) : short);

export function addCounts(sums: Sums, result: object): void {
  for (const [what, value] of Object.entries(result)) {
    if (what !== 'seed' && typeof value === 'number') sums.set(what, (sums.get(what) ?? 0) + value);
  }
}

/** Runs one seed, which an unhandled rejection fails too. Stack traces are off by default: they cost more than the rest of an error. */
export async function simulateSeed(
  scenario: ScenarioName,
  seed: number,
  { settings = settingsOfSeed(seed), hasStacks = false } = {},
): Promise<object> {
  const rejections: unknown[] = [];
  const record = (reason: unknown) => rejections.push(reason);
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = hasStacks ? 30 : 0;
  process.on('unhandledRejection', record);
  try {
    // Rejections and signals are reported between two turns of the event loop, and a simulation may take none.
    const result = await scenarios[scenario](seed, settings).finally(nextTurn);
    if (rejections.length === 0) return result;
    const [cause] = rejections;
    throw Object.assign(new Error(`unhandled rejection: ${messageOf(cause)}`), { stack: (cause as Error)?.stack });
  } catch (cause) {
    throw new Error(describeFailure({ scenario, seed, settings }, messageOf(cause)), { cause });
  } finally {
    process.off('unhandledRejection', record);
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Runs exactly these seeds. One that once failed needs the `settings` of its replay command: with others it is another run. */
export async function simulateEach(
  scenario: ScenarioName,
  seeds: readonly number[],
  settings = 'default',
): Promise<Sums> {
  const sums: Sums = new Map();
  for (const seed of seeds) addCounts(sums, await simulateSeed(scenario, seed, { settings: parseSettings(settings) }));
  return sums;
}

/** Whatever a test expects to happen does so in the seeds from 1 to this one. */
const coveringSeeds = 24;

/**
 * Runs seeds from `firstSeed` on, and asserts that each of `expected` was counted. These seeds may lack one by chance, so
 * fixed seeds follow until none is missing: the assertion fails only if the scenario has stopped producing it.
 */
export async function simulateSeeds(
  scenario: ScenarioName,
  counts: SeedCounts,
  expected: readonly string[],
): Promise<void> {
  const seeds = scaledSeeds(counts);
  const sums: Sums = new Map();
  for (const seed of seeds) addCounts(sums, await simulateSeed(scenario, seed));
  const missing = () => expected.filter((what) => !sums.get(what));
  for (let seed = 1; seed <= coveringSeeds && missing().length > 0; seed++) {
    if (!seeds.includes(seed)) addCounts(sums, await simulateSeed(scenario, seed));
  }
  const replay = `npm run simulate -- ${scenario} --seeds ${coveringSeeds}`;
  assert.ok(missing().length === 0, `no seed has had ${missing().join(', ')}\nreplay it: ${replay}`);
}

/** Two runs of `firstSeed` have the same trace and the same counts. */
export async function assertRepeatable(scenario: ScenarioName): Promise<void> {
  const replay = `SIMULATION_TRACE=1 npm run simulate -- ${scenario} --seed ${firstSeed}`;
  const run = () => simulateSeed(scenario, firstSeed);
  assert.deepEqual(await run(), await run(), `two runs of seed ${firstSeed} differ\nreplay it: ${replay}`);
}

/** Declares a test for each story of the scenario. It runs only once, and therefore with the default settings. */
export function testStories(scenario: ScenarioName, stories: readonly Story[]): void {
  for (const seed of seedRange(firstSeed, stories.length))
    it(storyOfSeed(stories, seed).title, () => simulateSeed(scenario, seed, { settings: {}, hasStacks: true }));
}
