import { parseArgs } from 'node:util';
import { simulateAutoscaling } from './cluster/autoscaling/scenario.js';
import { simulateCanaries } from './cluster/canaries/scenario.js';
import { simulateFarApart } from './cluster/far-apart.js';
import { simulateFeatures } from './cluster/features/scenario.js';
import { simulateIdle } from './cluster/idle.js';
import { simulateLeases } from './cluster/leases/scenario.js';
import { simulateMoves } from './cluster/moves.js';
import { simulateOutages } from './cluster/outages/scenario.js';
import { simulateProxies } from './cluster/proxies/scenario.js';
import { simulateRestarts } from './cluster/restarts/scenario.js';
import { simulate as simulateCluster } from './cluster/scenario.js';
import { simulateSchedules } from './cluster/schedules.js';
import { simulateUpgradeAll } from './cluster/upgrade-all/scenario.js';
import { simulateVolumeBackups } from './cluster/volume-copies/backups.js';
import { simulateVolumeCopies } from './cluster/volume-copies/disturbances.js';
import { simulateVolumeFailover } from './cluster/volume-copies/failover.js';
import { simulateMovesBesideFeatures } from './cluster/volume-moves/neighbours.js';
import { simulateVolumeMoves } from './cluster/volume-moves/scenario.js';
import { simulateVolumes } from './cluster/volumes.js';
import { simulate as simulateRaft } from './raft/scenario.js';

// npm run simulate -- [SCENARIO] [--seeds N] [--seed FIRST] [--until-failure]: runs N scenarios from seed FIRST on (one, if only
// --seed is given).

const scenarios = {
  raft: simulateRaft,
  autoscaling: simulateAutoscaling,
  cluster: (seed: number) => simulateCluster(seed),
  services: (seed: number) => simulateCluster(seed, 'services'),
  placement: (seed: number) => simulateCluster(seed, 'placement'),
  canaries: simulateCanaries,
  clocks: (seed: number) => simulateCluster(seed, 'clocks'),
  upgrades: (seed: number) => simulateCluster(seed, 'upgrades'),
  'upgrade-all': simulateUpgradeAll,
  rebalancing: (seed: number) => simulateCluster(seed, 'rebalancing'),
  features: simulateFeatures,
  leases: simulateLeases,
  moves: simulateMoves,
  outages: simulateOutages,
  volumes: simulateVolumes,
  'volume-moves': simulateVolumeMoves,
  'volume-neighbours': simulateMovesBesideFeatures,
  'volume-copies': simulateVolumeCopies,
  'volume-failover': simulateVolumeFailover,
  'volume-backups': simulateVolumeBackups,
  idle: simulateIdle,
  far: simulateFarApart,
  proxies: simulateProxies,
  restarts: simulateRestarts,
  schedules: (seed: number) => simulateSchedules(seed),
};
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
const simulate: (seed: number) => Promise<object> = scenarios[name as keyof typeof scenarios];

// A stack costs more than the refusal it is made for; whatever fails runs again with all of it.
const shallow = 0;
const deep = 30;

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
  Error.stackTraceLimit = shallow;
  try {
    const result = await simulate(seed);
    if (count === 1) console.log(result);
    for (const [what, value] of Object.entries(result)) {
      if (what !== 'seed' && typeof value === 'number') totals.set(what, (totals.get(what) ?? 0) + value);
    }
  } catch {
    failed++;
    Error.stackTraceLimit = deep;
    const error = await simulate(seed).then(
      () => new Error(`seed ${seed}: failed, and did not when it was run again`),
      (again: Error) => again,
    );
    console.error(error.message);
    console.error((error.cause as Error | undefined)?.stack);
  }
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping = true));
for (let seed = first; seed < first + count && !stopping; seed++) {
  await run(seed);
  done++;
  if (failed > 0 && values['until-failure'] === true) break;
  if (done % 1000 === 0) console.log(summary());
  // Signals are heard between two turns of the event loop only, and a simulation may take none.
  await new Promise((resolve) => setImmediate(resolve));
}
console.log(summary());
process.exit(failed === 0 ? 0 : 1);
