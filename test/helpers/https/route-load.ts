import type { Lab } from '../../../src/lab/lab.js';
import { startClient } from '../lab.js';
import { scaled } from '../seeds.js';

/** POST with a body, which neither the proxy nor a client may repeat. One request at a time for each address and way. */
const program = `const https = require('https'), http2 = require('http2');
const { name, ca, addresses, pause_ms, requests_min } = JSON.parse(process.argv[1]);
const report = { requests: 0, connections: 0, errors: [] };
let isStopping = false;
process.on('SIGTERM', () => { isStopping = true; });
const options = { ca, servername: name }, timeout = 60000;
const ending = (status, stream, resolve, reject) =>
  stream.resume().on('error', reject).on('end', () => status === 200 ? resolve() : reject(new Error('status ' + status)));
const overHttp1 = (host, keepAlive) => {
  const agent = new https.Agent({ ...options, keepAlive });
  return () => new Promise((resolve, reject) => {
    const call = https.request({ host, agent, method: 'POST', headers: { host: name }, timeout }, (answer) => ending(answer.statusCode, answer, resolve, reject));
    call.on('socket', () => { if (keepAlive && !call.reusedSocket) report.connections += 1; });
    call.on('timeout', () => call.destroy(new Error('timed out'))).on('error', reject).end('body');
  });
};
const overHttp2 = (host) => {
  let session;
  const ask = () => new Promise((resolve, reject) => {
    if (session === undefined || session.closed || session.destroyed) {
      session = http2.connect('https://' + host, options).on('error', () => {});
      report.connections += 1;
    }
    const stream = session.request({ ':method': 'POST', ':authority': name });
    stream.setTimeout(timeout, () => stream.destroy(new Error('timed out')));
    // The protocol's promise that the request was not looked at: browsers send it again.
    const fail = (error) => stream.rstCode === http2.constants.NGHTTP2_REFUSED_STREAM ? resolve(ask()) : reject(error);
    stream.on('error', fail).on('close', () => fail(new Error('closed')));
    stream.on('response', (head) => ending(head[':status'], stream, resolve, fail)).end('body');
  });
  return ask;
};
Promise.all(addresses.flatMap((address) =>
  Object.entries({ new: overHttp1(address, false), kept: overHttp1(address, true), h2: overHttp2(address) }).map(async ([way, ask]) => {
    while (!isStopping || report.requests < requests_min) {
      report.requests += 1;
      await ask().catch((error) => report.errors.length < 100 && report.errors.push(new Date().toISOString() + ' ' + address + ' ' + way + ': ' + error.message));
      await new Promise((resolve) => setTimeout(resolve, way === 'new' ? 100 : pause_ms));
    }
  }),
)).then(() => process.stdout.write(JSON.stringify(report), () => process.exit()));`;

export interface RouteLoadReport {
  requests: number;
  /** That the clients which keep theirs have opened: two for each address, unless one was ended. */
  connections: number;
  errors: string[];
}

/** Sends requests for a host name to each address while `change` runs: on new connections, on kept ones, and by HTTP/2. */
export async function underRouteLoad(
  lab: Pick<Lab, 'clientPrefix'>,
  target: { name: string; ca: string; addresses: readonly string[] },
  change: () => Promise<unknown>,
): Promise<RouteLoadReport> {
  const requests_min = scaled(100);
  const settings = { ...target, requests_min, pause_ms: requests_min > 100 ? 1 : 20 };
  const client = startClient(lab, [process.execPath, '-e', program, JSON.stringify(settings)]);
  try {
    await change();
  } catch (error) {
    await client.stop('SIGINT');
    throw error;
  }
  return JSON.parse(await client.stop());
}
