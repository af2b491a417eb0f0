import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { startClient } from '../lab.js';

/** Sends requests to each URL, each on a new connection, until it is told to stop. */
const program = `const { get } = require('http');
const report = { requests: 0, slowest_ms: 0, errors: {} };
let isStopping = false;
process.on('SIGTERM', () => { isStopping = true; });
const request = (url, progress) => new Promise((resolve, reject) => {
  const call = get(url, { agent: false, timeout: 15000 }, (response) => response.resume().on('end', resolve).on('error', reject));
  call.on('socket', (socket) => socket.on('connect', () => { progress.stage = 'connected from port ' + socket.localPort; }));
  call.on('timeout', () => call.destroy(new Error('timed out'))).on('error', reject);
});
Promise.all(process.argv.slice(1).map(async (url) => {
  while (!isStopping) {
    const began = performance.now();
    report.requests += 1;
    const progress = { time: new Date().toISOString().slice(11, 19), stage: 'not connected' };
    await request(url, progress).catch((error) => {
      const what = progress.time + ' ' + url + ', ' + progress.stage + ': ' + error.message;
      report.errors[what] = (report.errors[what] ?? 0) + 1;
    });
    report.slowest_ms = Math.max(report.slowest_ms, Math.round(performance.now() - began));
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
})).then(() => console.log(JSON.stringify(report)));`;

export interface RequestReport {
  requests: number;
  slowest_ms: number;
  /** How often each error came, by the second in which the request began, its URL, and how far it got. */
  errors: Record<string, number>;
}

/** Starts an external client that requests a published port of each host. */
export function startRequests(
  lab: Pick<Lab, 'clientPrefix'>,
  hosts: readonly Pick<Host, 'address'>[],
  port: number,
): { stop(): Promise<RequestReport> } {
  const urls = hosts.map(({ address }) => `http://${address}:${port}/`);
  const client = startClient(lab, [process.execPath, '-e', program, ...urls]);
  return { stop: async () => JSON.parse(await client.stop()) as RequestReport };
}
