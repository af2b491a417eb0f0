// volume-pause ORDER: pauses containers, and resumes them when its standard input ends, when it is told to stop, or at its limit. A daemon starts it,
// and it outlives the daemon. It makes both calls itself, so that no pause can reach the engine after its end.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { pauseContainer, resumeContainer } from './engine-pauses.js';
import { ExecStarts } from './exec-starts.js';
import { PauseRecords } from './pause-records.js';

/** Each line of the standard input is another limit, from that moment. */
export interface PauseOrder {
  socketPath: string;
  prefix: string | undefined;
  containers: readonly string[];
  limit_ms: number;
}

/** A line of the standard output. It exits with 0 once nothing is paused. */
export type PauseReport = { is: 'pausing' | 'paused' | 'expired' } | { is: 'failed'; why: string };

const moment_ms_max = 20_000;
const look_ms = 20;
const retry_ms = 500;
/** For an engine that restarts. After that it is left to the daemon. */
const attempts_max = 1_200;

const { socketPath, prefix, containers, limit_ms }: PauseOrder = JSON.parse(process.argv[2]!);
const records = new PauseRecords(prefix);
const report = (news: PauseReport) => process.stdout.write(`${JSON.stringify(news)}\n`);
const { promise: ended, resolve: end } = Promise.withResolvers<void>();

function limit(time_ms: number): void {
  setTimeout(
    () => {
      report({ is: 'expired' });
      end();
    },
    Math.min(time_ms, 2 ** 31 - 1),
  );
}

async function resume(id: string): Promise<boolean> {
  for (let attempt = 0; attempt < attempts_max; attempt++) {
    if (await resumeContainer(socketPath, id)) {
      records.remove(id);
      return true;
    }
    await sleep(retry_ms);
  }
  return false;
}

async function awaitGoodMoment(): Promise<true> {
  const all = containers.map((id) => new ExecStarts(socketPath, id));
  while ((await Promise.all(all.map((starts) => starts.isOneNear()))).includes(true)) await sleep(look_ms);
  return true;
}

/** Resolves with whether none is paused any more. */
async function run(): Promise<boolean> {
  if (!(await Promise.race([awaitGoodMoment(), sleep(moment_ms_max), ended]))) {
    report({ is: 'failed', why: `it was busy running commands, or did not respond, for ${moment_ms_max / 1000} s` });
    return true;
  }
  for (const id of containers) records.add(id);
  limit(limit_ms);
  report({ is: 'pausing' });
  const pauses = containers.map(async (id) => {
    const outcome = await pauseContainer(socketPath, id);
    if (outcome === 'left') records.remove(id);
    else if (outcome !== 'paused') report({ is: 'failed', why: outcome.failure });
    return { id, mayBePaused: outcome !== 'left' };
  });
  void Promise.all(pauses).then(() => report({ is: 'paused' }));
  // Each by itself: the engine may hang in the pause of another.
  const resumptions = pauses.map(async (pause) => {
    const [{ id, mayBePaused }] = await Promise.all([pause, ended]);
    return !mayBePaused || resume(id);
  });
  return (await Promise.all(resumptions)).every(Boolean);
}

// Not "shoal" or "node": whoever kills daemons by their name does not mean this.
process.title = 'volume-pause';
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => end());
process.on('SIGUSR1', () => {}); // Node would open a debugger
process.stdout.on('error', () => end());
process.stdin.on('error', () => end());
createInterface({ input: process.stdin })
  .on('line', (line) => limit(Number(line)))
  .on('error', () => end())
  .on('close', () => end());

void run().then((isDone) => process.exit(isDone ? 0 : 1));
