import { messageOf } from '../../src/model/errors.js';
import { simulateSeed } from '../simulation/run-seeds.js';
import type { ScenarioName } from '../simulation/scenarios.js';

// node first-failure.js SCENARIO SEED…: prints the first seed that fails as JSON, or null. Any exit code but 0 is a crash.

async function firstFailure([scenario, ...seeds]: string[]) {
  for (const seed of seeds) {
    try {
      await simulateSeed(scenario as ScenarioName, Number(seed));
    } catch (error) {
      return { seed, message: messageOf((error as Error).cause ?? error) };
    }
  }
  return null;
}

process.stdout.write(JSON.stringify(await firstFailure(process.argv.slice(2))), () => process.exit(0));
