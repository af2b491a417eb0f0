import { parseArgs } from 'node:util';
import { addCounts, simulateSeed } from './run-seeds.js';
import { type ScenarioName, scenarios } from './scenarios.js';

// npm run simulate -- [SCENARIO] [--seeds N] [--seed FIRST] [--until-failure]: runs N scenarios from seed FIRST on (one, if only
// --seed is given, and then with stack traces).

const usage = `usage: npm run simulate -- [${Object.keys(scenarios).join('|')}] [--seeds N] [--seed FIRST] [--until-failure], N and FIRST integers`;

const { values, positionals } = parseArgs({
  options: { seeds: { type: 'string' }, seed: { type: 'string' }, 'until-failure': { type: 'boolean' } },
  allowPositionals: true,
});
const name = positionals[0] ?? 'raft';
const first = Number(values.seed ?? 1);
const count = Number(values.seeds ?? (values.seed === undefined ? 100 : 1));
const isCount = Number.isSafeInteger(first) && Number.isSafeInteger(count) && count >= 1;
if (!isCount || !Object.hasOwn(scenarios, name) || positionals.length > 1) {
  console.error(usage);
  process.exit(2);
}

let failed = 0;
let done = 0;
let stopping = false;
const totals = new Map<string, number>();
const start_ms = performance.now();

function summary(): string {
  const seconds = ((performance.now() - start_ms) / 1000).toFixed(1);
  const processor = process.cpuUsage();
  const each_ms = ((processor.user + processor.system) / 1000 / Math.max(1, done)).toFixed(1);
  const sums = [...totals].map(([what, sum]) => `${Math.round(sum)} ${what}`).join(', ');
  return `${done} seeds in ${seconds} s, ${each_ms} ms of a processor each, ${failed} failed: ${sums}`;
}

async function run(seed: number): Promise<void> {
  try {
    const result = await simulateSeed(name as ScenarioName, seed, { hasStacks: count === 1 });
    if (count === 1) console.log(result);
    addCounts(totals, result);
  } catch (error) {
    failed++;
    const { message, cause } = error as Error;
    console.error(message);
    if (count === 1) console.error((cause as Error | undefined)?.stack);
  }
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping = true));
for (let seed = first; seed < first + count && !stopping; seed++) {
  await run(seed);
  done++;
  if (failed > 0 && values['until-failure'] === true) break;
  if (done % 1000 === 0) console.log(summary());
}
console.log(summary());
process.exit(failed === 0 ? 0 : 1);
