import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { startClient } from '../lab.js';

/** Sends requests to each target, each on a new connection, until it is told to stop. */
const program = `const { get } = require('http');
const { text } = require('stream/consumers');
const report = { requests: 0, slowest_ms: 0, errors: {} };
let isStopping = false;
process.on('SIGTERM', () => { isStopping = true; });
const request = (url, { headers, prefix = '', timeout_ms = 15000 }, progress) => new Promise((resolve, reject) => {
  const call = get(url, { agent: false, headers, timeout: timeout_ms }, (response) => text(response).then((body) => {
    if (response.statusCode !== 200 || !body.startsWith(prefix)) throw new Error(response.statusCode + ' ' + body);
  }).then(resolve, reject));
  call.on('socket', (socket) => socket.on('connect', () => { progress.stage = 'connected from port ' + socket.localPort; }));
  call.on('timeout', () => call.destroy(new Error('timed out'))).on('error', reject);
});
Promise.all(JSON.parse(process.argv[1]).map(async (target) => {
  for (let turn = 0; !isStopping; turn++) {
    const url = target.urls[turn % target.urls.length];
    const began = performance.now();
    report.requests += 1;
    const progress = { time: new Date().toISOString().slice(11, 19), stage: 'not connected' };
    await request(url, target, progress).catch((error) => {
      const what = progress.time + ' ' + url + ', ' + progress.stage + ': ' + error.message;
      report.errors[what] = (report.errors[what] ?? 0) + 1;
    });
    report.slowest_ms = Math.max(report.slowest_ms, Math.round(performance.now() - began));
    await new Promise((resolve) => setTimeout(resolve, target.pause_ms ?? 25));
  }
})).then(() => console.log(JSON.stringify(report)));`;

export interface RequestTarget {
  /** Requested in turn. */
  urls: string[];
  headers?: Record<string, string>;
  /** How each response must begin. */
  prefix?: string;
  pause_ms?: number;
  timeout_ms?: number;
}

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
  return startRequestsTo(
    lab,
    hosts.map(({ address }) => ({ urls: [`http://${address}:${port}/`] })),
  );
}

export function startRequestsTo(
  lab: Pick<Lab, 'clientPrefix'>,
  targets: readonly RequestTarget[],
): { stop(): Promise<RequestReport> } {
  const client = startClient(lab, [process.execPath, '-e', program, JSON.stringify(targets)]);
  return { stop: async () => JSON.parse(await client.stop()) as RequestReport };
}
