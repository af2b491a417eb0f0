import { appendFileSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Lab } from '../../src/lab/lab.js';
import { identifyProcess, isProcessAlive } from '../../src/lab/processes.js';
import { messageOf } from '../../src/model/errors.js';
import { seededRandom } from '../../src/model/random.js';
import { formCluster, relaxedHeartbeat, relaxedTimeout_s } from '../../test/helpers/lab.js';
import { managers } from '../converge/swarm.js';
import { processWith } from '../cpu-time.js';
import { printTable } from '../figures.js';
import { churn, deployShop } from './churn.js';
import { SoakCluster } from './cluster.js';
import { faults } from './faults.js';
import { measure } from './measure.js';
import { quantities } from './quantities.js';
import { type Entry, judge } from './verdict.js';

const daemonMemory_bytes = 256 * 2 ** 20;
const stepsPerCheckpoint = 4;
/** Before a checkpoint, for connections to close and nodes to clean up. It also sets the pace. */
const quiet_ms = 75_000;

const samplesIn = (directory: string) => join(directory, 'samples.jsonl');

/** The soak test: three managers and a worker under churn and faults. See CONTRIBUTING.md. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      minutes: { type: 'string', default: '120' },
      seed: { type: 'string', default: '1' },
      output: { type: 'string', default: 'soak-results' },
      'judge-only': { type: 'boolean', default: false },
    },
  });
  for (const flag of ['minutes', 'seed'] as const)
    if (!/^\d+$/.test(values[flag])) throw new Error(`--${flag} must be a whole number, not "${values[flag]}"`);
  if (!values['judge-only']) await soak(Number(values.minutes), Number(values.seed), values.output);

  const lines = readFileSync(samplesIn(values.output), 'utf8').split('\n').filter(Boolean);
  const { hosts, rows, failures } = judge(
    lines.map((line) => JSON.parse(line)),
    quantities,
  );
  printTable(['', ...hosts], rows);
  console.log(failures.map((failure) => `FAILED ${failure}`).join('\n') || 'PASSED');
  if (failures.length > 0) process.exitCode = 1;
}

async function soak(minutes: number, seed: number, output: string): Promise<void> {
  console.log(`${minutes} minutes with seed ${seed}; samples and logs go to ${output}`);
  mkdirSync(output, { recursive: true });
  writeFileSync(samplesIn(output), '');
  // The lab outlives this process, so a signal must lead to the clean-up below.
  const interruption = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => interruption.abort());
  process.env.SHOAL_ELECTION_TIMEOUT = `${relaxedTimeout_s}s`;
  const lab = await Lab.up({
    name: `s${process.pid.toString(36)}`,
    hosts: managers + 1,
    sharedEngine: undefined,
    engineFlags: [],
    daemonFlags: ['--image-retention', '1m'],
    daemonMemory_bytes,
  });
  try {
    const cluster = new SoakCluster(lab, seededRandom(seed));
    await prepare(cluster);
    await takeSteps(cluster, minutes, samplesIn(output), interruption.signal);
  } finally {
    try {
      for (const host of lab.hosts) copyFileSync(host.daemonLog, join(output, `${host.name}.log`));
    } finally {
      await lab.down();
    }
  }
}

async function prepare(cluster: SoakCluster): Promise<void> {
  await formCluster(cluster, managers);
  await cluster.shoal('swarm', 'update', relaxedHeartbeat, '--cert-expiry=1h', '--task-history-limit=2');
  await cluster.shoal('swarm', 'ca', '--rotate', '--quiet'); // replaces the certificates of 90 days
  await deployShop(cluster, 0);
  await cluster.settle();
}

/** Each round has every step once, in a random order. A failed step is recorded, and the run goes on while all daemons live. */
async function takeSteps(cluster: SoakCluster, minutes: number, file: string, signal: AbortSignal): Promise<void> {
  const began_ms = performance.now();
  const minute = () => Math.round((performance.now() - began_ms) / 6000) / 10;
  const record = (entry: Entry) => appendFileSync(file, `${JSON.stringify(entry)}\n`);
  function report(step: string, error?: string): void {
    record({ minute: minute(), step, error });
    console.log(`${minute().toFixed(1)} ${step}${error === undefined ? '' : ` FAILED: ${error}`}`);
  }
  const attempt = (step: string, work: Promise<void>) =>
    work.then(
      () => report(step),
      (error) => report(step, messageOf(error)),
    );
  async function checkpoint(): Promise<void> {
    await sleep(quiet_ms, undefined, { signal });
    for (const host of cluster.hosts)
      record({ minute: minute(), host: host.name, values: await measure(host, cluster.lab.layout.host(host.index)) });
  }

  const daemons = cluster.hosts.map(({ apiSocket }) => identifyProcess(processWith(['daemon', apiSocket])));
  const hostsWithoutDaemon = () => cluster.hosts.filter((_, at) => !isProcessAlive(daemons[at]));
  const steps = { ...churn, ...faults };
  let round: string[] = [];
  await attempt('checkpoint', checkpoint());
  for (let turn = 1; minute() < minutes && !signal.aborted && hostsWithoutDaemon().length === 0; turn++) {
    if (round.length === 0) round = Object.keys(steps);
    const name = cluster.pick(round);
    round = round.filter((other) => other !== name);
    await attempt(
      name,
      steps[name]!(cluster, turn).finally(() => cluster.settle()),
    );
    if (turn % stepsPerCheckpoint === 0) await attempt('checkpoint', checkpoint());
  }
  await attempt('checkpoint', checkpoint());
  for (const { name } of hostsWithoutDaemon()) report('run', `the daemon of ${name} has ended`);
  if (signal.aborted) report('run', 'interrupted');
}
