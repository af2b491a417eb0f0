import { quoteShellWord } from '../../src/model/shell-words.js';
import type { ScenarioName } from './scenarios.js';
import { formatSettings, type Settings, settingsOfSeed } from './settings.js';

/** Everything that decides a run. */
export interface SeedRun {
  scenario: ScenarioName;
  seed: number;
  /** In place of those that the seed chooses. */
  settings?: Settings;
}

/** Reports cut long messages short, so the command comes before the details. It names the settings, because a new one changes those of a seed. */
export function describeFailure({ scenario, seed, settings = settingsOfSeed(seed) }: SeedRun, reason: string): string {
  const [summary, ...details] = reason.split('\n');
  const replay = `npm run simulate -- ${scenario} --seed ${seed} --settings ${quoteShellWord(formatSettings(settings))}`;
  return [`seed ${seed}: ${summary}`, `replay it: ${replay}`, ...details].join('\n');
}
