import { parseArgs } from 'node:util';
import { createLogger, transports } from 'winston';
import type { Route } from '../../src/model/types.js';
import { singleNodeKernel } from '../../test/helpers/network/single-node-kernel.js';
import { median, printTable } from '../figures.js';
import { asked, inOwnNamespace, requestRate, route, served, startServer } from './single-node.js';

/**
 * How long it takes until the endpoints of many published ports have changed in the kernel, and what that costs traffic: new
 * connections a second through one more port, without changes and while one follows the other. In a network namespace of its own.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: { services: { type: 'string', default: '1000' }, rounds: { type: 'string', default: '5' } },
  });
  await inOwnNamespace(() => measure(Number(values.services), Number(values.rounds)));
}

async function measure(services: number, rounds: number): Promise<void> {
  const log = createLogger({ level: 'warn', transports: [new transports.Console()] });
  const kernel = await singleNodeKernel('n1', asked, log);
  const server = await startServer();
  const busy = route(8000, [served]);
  const others = (turn: number, changed: number) =>
    Array.from({ length: services }, (_, at) => {
      const last = at < changed ? `10.77.1.${turn % 200}` : '10.77.1.250';
      return route(10_000 + at, ['10.77.1.251', '10.77.1.252', last]);
    });
  const timed = async (routes: Route[]) => {
    const began = performance.now();
    await kernel.publish(routes);
    if (kernel.error !== '') throw new Error(kernel.error);
    return performance.now() - began;
  };
  const rows: string[][] = [];
  const created = await timed([busy, ...others(0, 0)]);
  rows.push([`created, ${services} services`, `${created.toFixed(0)} ms`]);
  let turn = 0;
  for (const changed of [1, 100, services].filter((count) => count <= services)) {
    const times: number[] = [];
    for (let round = 0; round < rounds; round++) {
      turn += 1;
      times.push(await timed([busy, ...others(turn, changed)]));
    }
    rows.push([`endpoints of ${changed} changed`, `${median(times).toFixed(0)} ms`]);
  }
  const alone = await load();
  rows.push(['connections, no changes', `${Math.round(alone)}/s`]);
  for (const changed of [1, services]) {
    let isOver = false;
    let changes = 0;
    const result = load().finally(() => {
      isOver = true;
    });
    while (!isOver) {
      turn += 1;
      changes += 1;
      await timed([busy, ...others(turn, changed)]);
    }
    const rate = await result;
    rows.push([`… while ${changed} change, ${changes} times`, `${Math.round(rate)}/s (${(rate / alone).toFixed(2)})`]);
  }
  printTable(['', ''], rows);
  server.kill();
  await kernel.close();
}

const load = () => requestRate(asked, 8000, 'new connections');
