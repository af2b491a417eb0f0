import { messageOf } from '../../src/model/errors.js';
import { help, type Options, parseOptions } from './options.js';
import { addCounts, simulateSeed } from './run-seeds.js';
import { SeedProcess } from './seed-process.js';
import { shareTime } from './share-time.js';

// npm run simulate

const stopSignals = ['SIGINT', 'SIGTERM'];
/** Between the first seeds of two scenarios. With the same seeds, a short run would try only a few settings. */
const seedDistance = 1_000;

const failures: string[] = [];
const start_ms = performance.now();
let isInterrupted = false;

const mustStop = ({ stopsAtFailure }: Options) => isInterrupted || (stopsAtFailure && failures.length > 0);

function reportFailure(message: string): void {
  failures.push(message);
  console.error(message);
}

function summary(seeds: number): string {
  const seconds = ((performance.now() - start_ms) / 1000).toFixed(1);
  const processor = process.cpuUsage();
  const each_ms = ((processor.user + processor.system) / 1000 / Math.max(1, seeds)).toFixed(1);
  return `${seeds} seeds in ${seconds} s, ${each_ms} ms of a processor each, ${failures.length} failed`;
}

async function runSeeds(options: Options): Promise<void> {
  const { scenarios, first, count, settings } = options;
  const totals = new Map<string, number>();
  const sums = () => [...totals].map(([what, sum]) => `${Math.round(sum)} ${what}`).join(', ');
  let done = 0;
  while (done < count && !mustStop(options)) {
    try {
      const result = await simulateSeed(scenarios[0]!, first + done, { settings, hasStacks: count === 1 });
      if (count === 1) console.log(result);
      addCounts(totals, result);
    } catch (error) {
      const { message, cause } = error as Error;
      reportFailure(message);
      if (count === 1) console.error((cause as Error | undefined)?.stack);
    }
    if (++done % 1000 === 0) console.log(`${summary(done)}: ${sums()}`);
  }
  console.log(`${summary(done)}: ${sums()}`);
}

async function runForMinutes(options: Options, minutes: number): Promise<void> {
  const { scenarios, first, settings } = options;
  const runner = new SeedProcess();
  for (const signal of stopSignals) process.on(signal, () => runner.close());
  console.log(`Simulating for ${minutes} min, from seed ${first}`);
  const shares = await shareTime(scenarios, {
    now_ms: () => performance.now(),
    isOver: () => mustStop(options) || performance.now() - start_ms >= minutes * 60_000,
    run: async (scenario, index) => {
      const seed = first + scenarios.indexOf(scenario) * seedDistance + index;
      const failure = await runner.run({ scenario, seed, settings });
      if (isInterrupted) return 'interrupted';
      if (failure !== undefined) reportFailure(failure);
      return failure === undefined ? 'passed' : 'failed';
    },
  });
  runner.close();
  const printRow = (name: string, ...cells: unknown[]) =>
    console.log(name.padEnd(20) + cells.map((cell) => String(cell).padStart(9)).join(''));
  printRow('SCENARIO', 'SEEDS', 'FAILED', 'SECONDS');
  for (const { scenario, seeds, failed, spent_ms } of shares)
    printRow(scenario, seeds, failed, Math.round(spent_ms / 1000));
  for (const failure of failures) console.log(failure.split('\n', 2).join('\n'));
  const skipped = shares.filter(({ seeds }) => seeds === 0).length;
  if (skipped > 0) console.log(`The run ended before ${skipped} of ${shares.length} scenarios had a seed`);
  const total = shares.reduce((sum, { seeds }) => sum + seeds, 0);
  console.log(
    `${total} seeds in ${((performance.now() - start_ms) / 60_000).toFixed(1)} min, ${failures.length} failed`,
  );
}

function readOptions(): Options | undefined {
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`${messageOf(error)}\nSee: npm run simulate -- --help`);
    process.exit(2);
  }
}

const options = readOptions();
for (const signal of stopSignals) process.on(signal, () => (isInterrupted = true));
if (options === undefined) console.log(help);
else if (options.minutes === undefined) await runSeeds(options);
else await runForMinutes(options, options.minutes);
process.exit(failures.length === 0 ? 0 : 1);
