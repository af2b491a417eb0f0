// A program that requests a page of a site 20 times a second until its input ends, and prints each outcome. Arguments: address and hostname.
import { once } from 'node:events';
import { Agent, get } from 'node:https';
import { text } from 'node:stream/consumers';

export interface Visit {
  sentAt_ms: number;
  took_ms: number;
  /** 0: no response. */
  status: number;
  body: string;
}

const [host, servername] = process.argv.slice(2);
const agent = new Agent({ keepAlive: true, timeout: 5_000, rejectUnauthorized: false });

async function visit() {
  const request = get({ host, servername, agent, path: '/cart', headers: { host: servername } }).on('error', () => {});
  const [response] = await once(request, 'response');
  return { status: response.statusCode, body: (await text(response)).slice(0, 100) };
}

setInterval(async () => {
  const sentAt_ms = Date.now();
  const outcome = await visit().catch(({ message }) => ({ status: 0, body: message }));
  console.log(JSON.stringify({ sentAt_ms, took_ms: Date.now() - sentAt_ms, ...outcome }));
}, 50);
process.stdin.resume().on('end', () => process.exit());
