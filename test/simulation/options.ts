import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { type ScenarioName, scenarios } from './scenarios.js';
import { parseSettings } from './settings.js';

const scenarioNames = Object.keys(scenarios) as ScenarioName[];

export const help = `Usage: npm run simulate -- [SCENARIO] [OPTIONS]
       npm run simulate -- all --minutes N [OPTIONS]

Runs simulations, and prints the command that replays each failed seed. Exits with 1 if a seed failed.

Options:
  --minutes N       Start seeds for N minutes; with "all", each scenario gets the same share of the time
  --seeds N         Run N seeds (default: 100; with --seed: one, with stack traces)
  --seed FIRST      The first seed (default: 1; with --minutes: a random one)
  --settings LABEL=VALUE[,...]
                    The labels of the cluster, or "default" for none (default: one seed in eight changes half the settings).
                    A scenario still turns on the settings that it tests
  --until-failure   Stop at the first failure
  -h, --help        Show this help

SIMULATION_TRACE=1 prints every event of a seed, and SIMULATION_LOG=1 the logs of its daemons.

Scenarios (default: raft):
${scenarioNames
  .join(', ')
  .replace(/(.{1,110})(?: |$)/g, '  $1\n')
  .trimEnd()}`;

function wholeNumber(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text)) throw new Error(`--${flag} "${text}": expected a whole number`);
  return Number(text);
}

/** The options of `npm run simulate`; undefined if they ask for help. */
export function parseOptions(args: string[]) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      minutes: { type: 'string' },
      seeds: { type: 'string' },
      seed: { type: 'string' },
      settings: { type: 'string' },
      'until-failure': { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return undefined;
  const name = positionals.join(' ') || 'raft';
  const chosen = scenarioNames.filter((one) => name === 'all' || one === name);
  if (chosen.length === 0)
    throw new Error(`there is no scenario "${name}"; choose one of all, ${scenarioNames.join(', ')}`);
  const [seed, seeds] = [wholeNumber('seed', values.seed), wholeNumber('seeds', values.seeds)];
  if (seeds === 0) throw new Error('--seeds "0": expected at least 1');
  const minutes = values.minutes === undefined ? undefined : Number(values.minutes);
  if (minutes !== undefined && !(Number.isFinite(minutes) && minutes > 0))
    throw new Error(`--minutes "${values.minutes}": expected a number above 0, such as 60 or 0.5`);
  if (minutes !== undefined && seeds !== undefined) throw new Error('--minutes and --seeds cannot be combined');
  if (minutes === undefined && name === 'all') throw new Error('"all" needs --minutes N');
  return {
    scenarios: chosen,
    minutes,
    first: seed ?? (minutes === undefined ? 1 : randomInt(1_000_000, 900_000_000)),
    count: seeds ?? (seed === undefined ? 100 : 1),
    settings: values.settings === undefined ? undefined : parseSettings(values.settings),
    stopsAtFailure: values['until-failure'] === true,
  };
}

export type Options = NonNullable<ReturnType<typeof parseOptions>>;
