import { parseArgs } from 'node:util';
import { createLogger, transports } from 'winston';
import { MetricsRegistry } from '../../src/api/metrics/metrics-registry.js';
import { systemClock } from '../../src/model/async/clock.js';
import { systemTools } from '../../src/network/tools/kernel-tools.js';
import { PortCounters } from '../../src/network/traffic/port-counters.js';
import { UserSpaceDataPlane } from '../../src/network/user-space/user-space-data-plane.js';
import { singleNodeKernel } from '../../test/helpers/network/single-node-kernel.js';
import { median, printTable } from '../figures.js';
import { asked, inOwnNamespace, requestRate, route, served, startServer } from './single-node.js';

const port = 8000;
const log = createLogger({ level: 'warn', transports: [new transports.Console()] });

/** Each publishes the port, and returns what ends that. */
const planes = {
  async kernel(metrics: MetricsRegistry) {
    const kernel = await singleNodeKernel('n1', asked, log);
    const counters = new PortCounters(systemTools, metrics, kernel.traffic);
    metrics.onRead('port', () => counters.collect());
    await kernel.publish([route(port, [served])]);
    return () => kernel.close();
  },
  async 'user space'(metrics: MetricsRegistry) {
    const plane = new UserSpaceDataPlane({ log, clock: systemClock, metrics, addresses: [asked] });
    const published = route(port, [served]);
    await plane.apply([{ ...published, Endpoints: [{ ...published.Endpoints[0]!, Host: served, Port: 80 }] }]);
    return () => plane.close();
  },
};

/** What it costs to count and time the requests to a published port: requests a second with and without a scrape before, in turns. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string', default: '6' } } });
  await inOwnNamespace(() => measure(Number(values.rounds)));
}

async function measure(rounds: number): Promise<void> {
  const server = await startServer();
  const rows: string[][] = [];
  try {
    for (const [name, publish] of Object.entries(planes)) {
      for (const on of ['kept connections', 'new connections'] as const) {
        const [unwatched, watched]: [number[], number[]] = [[], []];
        for (let round = 0; round < rounds; round++) {
          for (const rates of round % 2 === 0 ? [unwatched, watched] : [watched, unwatched]) {
            const metrics = new MetricsRegistry();
            const close = await publish(metrics);
            if (rates === watched) await metrics.text();
            rates.push(await requestRate(asked, port, on));
            await close();
          }
        }
        const ratio = median(watched.map((rate, round) => rate / unwatched[round]!));
        const perSecond = [unwatched, watched].map((rates) => `${Math.round(median(rates))}/s`);
        rows.push([`${name}, ${on}`, ...perSecond, ratio.toFixed(2)]);
      }
    }
  } finally {
    server.kill();
  }
  printTable(['', 'not scraped', 'scraped', 'ratio'], rows);
}
