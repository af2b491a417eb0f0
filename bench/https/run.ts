import { parseArgs } from 'node:util';
import { tryRun } from '../../src/lab/run.js';
import { processTreeUse, threadSeconds } from '../cpu-time.js';
import { median, printTable } from '../figures.js';
import { type Load, type LoadName, loads, manyHosts } from './loads.js';
import { type ProxyName, proxies } from './proxies.js';
import { type RunningProxy, Stand } from './stand.js';

const titles: Record<LoadName, string> = {
  plain: 'plain',
  tls: 'TLS, kept',
  h2: 'HTTP/2',
  handshake: 'new handshake',
  large: '1 MiB over TLS',
  compress: 'gzip of 16 KiB',
  auth: 'forward authentication',
  hop: 'forwarding worker alone',
  many: '1,000 hosts, one asked',
  spread: '1,000 hosts, all asked',
};

/** V8 compiles during the first tens of thousands of requests of each kind. */
const warmUp_s = 3;

const packages = {
  haproxy: 'haproxy',
  caddy: 'caddy',
  wrk: 'wrk',
  h2load: 'nghttp2-client',
  ab: 'apache2-utils',
  curl: 'curl',
  openssl: 'openssl',
};

interface Contestant {
  name: ProxyName;
  few: RunningProxy;
  many: RunningProxy | undefined;
  forwarder: RunningProxy | undefined;
  /** Processor time for a request, in each round. */
  times_us: Map<LoadName, number[]>;
}

/**
 * The processor time that a request costs Shoal's proxy, Traefik, Caddy and HAProxy. In each round every load goes to every proxy in turn; a first
 * round warms them up and does not count. A ratio is the median of the rounds' ratios, so that a slow phase of the machine cancels out.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      rounds: { type: 'string', default: '4' },
      seconds: { type: 'string', default: '1' },
      proxies: { type: 'string', default: Object.keys(proxies).join() },
      loads: { type: 'string', default: Object.keys(loads).join() },
    },
  });
  const [rounds, seconds] = [wholeNumber('rounds', values.rounds), wholeNumber('seconds', values.seconds)];
  const [names, loadNames] = [chosen('proxies', values.proxies, proxies), chosen('loads', values.loads, loads)];
  await requirePrograms([
    'haproxy',
    'curl',
    'openssl',
    ...names.map((name) => name.toLowerCase()),
    ...loadNames.map((load) => loads[load].program),
  ]);
  const stand = new Stand();
  try {
    await stand.prepare();
    const contestants: Contestant[] = [];
    for (const name of names) {
      const own = loadNames.filter((load) => (loads[load] as Load).only?.includes(name) ?? true);
      const targets = own.map((load) => loads[load].target);
      const few = await stand.startProxy(name, 1);
      const many = targets.includes('many') ? await stand.startProxy(name, manyHosts) : undefined;
      const forwarder = targets.includes('forwarder') ? await stand.startForwarder(few) : undefined;
      contestants.push({ name, few, many, forwarder, times_us: new Map(own.map((load) => [load, []])) });
    }
    for (let round = 0; round <= rounds; round++) {
      console.error(round === 0 ? `warming up, on Node ${process.versions.node}` : `round ${round} of ${rounds}`);
      for (const load of loadNames) {
        for (const contestant of contestants.filter(({ times_us }) => times_us.has(load))) {
          const time_us = await measure(contestant, load, round === 0 ? warmUp_s : seconds);
          if (round > 0) contestant.times_us.get(load)?.push(time_us);
        }
      }
    }
    report(contestants, loadNames);
  } finally {
    await stand.close();
  }
}

async function measure({ name, ...processes }: Contestant, load: LoadName, seconds: number): Promise<number> {
  const { site, pid } = processes[loads[load].target] as RunningProxy;
  const before_s = threadSeconds(pid);
  const answers = await loads[load].send(site, seconds).catch((error: Error) => {
    throw new Error(`${name}, ${titles[load]}: ${error.message}`);
  });
  return ((threadSeconds(pid) - before_s) * 1e6) / answers;
}

function report(contestants: readonly Contestant[], measured: readonly LoadName[]): void {
  const shown = (Object.keys(titles) as LoadName[]).filter((load) => measured.includes(load));
  const names = contestants.map(({ name }) => name);
  const row = (title: string, cell: (contestant: Contestant) => string) => [title, ...contestants.map(cell)];
  const table = (title: string, rows: readonly LoadName[], cell: (one: Contestant, load: LoadName) => string) => {
    printTable(
      [title, ...names],
      rows.map((load) => row(titles[load], (one) => (one.times_us.has(load) ? cell(one, load) : '-'))),
    );
    console.log();
  };
  table('µs for a request', shown, ({ times_us }, load) => median(times_us.get(load) ?? []).toFixed(0));
  const base = contestants.find(({ name }) => name === 'Traefik') ?? contestants[0]!;
  if (contestants.length > 1)
    table(
      `÷ ${base.name}`,
      shown.filter((load) => base.times_us.has(load)),
      ({ times_us }, load) => ratio(times_us.get(load), base.times_us.get(load)),
    );
  const withMany = shown.filter((load) => loads[load].target === 'many');
  if (withMany.length > 0 && shown.includes('plain')) {
    table('÷ with one host', withMany, ({ times_us }, load) => ratio(times_us.get(load), times_us.get('plain')));
  }
  const memory = (proxy: RunningProxy) => `${Math.round(processTreeUse(proxy.pid).bytes / 1e6)} MB`;
  printTable(
    ['memory afterwards', ...names],
    [row('one host', ({ few }) => memory(few)), row('1,000 hosts', ({ many }) => (many ? memory(many) : '-'))],
  );
}

/** With the lowest and the highest of the rounds. */
function ratio(times: readonly number[] = [], bases: readonly number[] = []): string {
  const ratios = times.map((time, round) => time / (bases[round] as number));
  const [middle, lowest, highest] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((one) =>
    one.toFixed(2),
  );
  return lowest === highest ? `${middle}` : `${middle} (${lowest}-${highest})`;
}

function wholeNumber(flag: string, given: string): number {
  if (!/^[1-9]\d*$/.test(given)) throw new Error(`--${flag} ${given}: give a whole number, at least 1`);
  return Number(given);
}

function chosen<Name extends string>(flag: string, given: string, known: Record<Name, unknown>): Name[] {
  const names = given.split(',');
  const unknown = names.find((name) => !Object.hasOwn(known, name));
  if (unknown !== undefined) throw new Error(`--${flag}: "${unknown}" is none of ${Object.keys(known).join(', ')}`);
  return names as Name[];
}

async function requirePrograms(needed: readonly string[]): Promise<void> {
  const missing: string[] = [];
  for (const [program, name] of Object.entries(packages)) {
    if (needed.includes(program) && (await tryRun('sh', ['-c', `command -v ${program}`])).code !== 0)
      missing.push(name);
  }
  if (missing.length > 0) throw new Error(`this bench needs: apt-get install ${missing.join(' ')}`);
}
