import { quoteShellWord } from '../../src/model/shell-words.js';
import { type Defaults, defaultsOfSeed, formatDefaults } from './defaults.js';
import type { ScenarioName } from './scenarios.js';

/** Everything that decides a run. */
export interface SeedRun {
  scenario: ScenarioName;
  seed: number;
  /** In place of those that the seed chooses. */
  defaults?: Defaults;
}

/** Reports cut long messages short, so the command comes before the details. It names the defaults, because a new version changes those of a seed. */
export function describeFailure({ scenario, seed, defaults = defaultsOfSeed(seed) }: SeedRun, reason: string): string {
  const [summary, ...details] = reason.split('\n');
  const replay = `npm run simulate -- ${scenario} --seed ${seed} --defaults ${quoteShellWord(formatDefaults(defaults))}`;
  return [`seed ${seed}: ${summary}`, `replay it: ${replay}`, ...details].join('\n');
}
