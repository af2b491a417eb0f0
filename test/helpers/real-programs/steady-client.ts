// A program that sends requests at a steady rate and never repeats one. It imports only Node.js, so that its text runs in a container too.
// It prints a line once all targets respond, and their tallies when its input ends.
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Target {
  service: string;
  path: string;
  host: string;
  port: number;
  isPostgreSQL: boolean;
}

export interface Tally extends Pick<Target, 'service' | 'path'> {
  sent: number;
  errors: string[];
  longest_ms: number;
}

const targets: Target[] = JSON.parse(process.argv.at(-1)!);
/** For each target. At most eight requests a second in all. */
const interval_ms = Math.max(500, 125 * targets.length);
const timeout_ms = 120_000;
/** Enough to have reached every replica. */
const warmUpRequests = 6;

async function getPage({ service, host, port }: Target, agent: Agent | false): Promise<void> {
  const headers = { host: `${service}.test` };
  const request = get({ host, port, agent, headers, signal: AbortSignal.timeout(timeout_ms) });
  const [response] = await once(
    request.on('error', () => {}),
    'response',
  );
  await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
}

/** Startup, Query and Terminate of PostgreSQL's protocol 3.0, for a server that trusts its clients. */
async function query({ host, port }: Target): Promise<void> {
  const message = (type: string, body: string) => `${type}\0\0\0${String.fromCharCode(body.length + 4)}${body}`;
  const socket = connect({ host, port, signal: AbortSignal.timeout(timeout_ms) });
  socket.write(message('', '\0\x03\0\0user\0postgres\0\0') + message('Q', 'select 1\0') + message('X', ''));
  const response = await text(socket);
  if (!response.includes('SELECT 1')) throw new Error(/\0M([^\0]*)/.exec(response)?.[1] ?? 'no result');
}

const send = (target: Target, agent: Agent | false) => (target.isPostgreSQL ? query(target) : getPage(target, agent));

async function warmUp(target: Target): Promise<void> {
  const deadline_ms = performance.now() + timeout_ms;
  for (let streak = 0; streak < warmUpRequests;) {
    try {
      await send(target, false);
      streak += 1;
    } catch (cause) {
      if (performance.now() > deadline_ms || process.stdin.readableEnded)
        throw new Error(`no response: ${target.service}, ${target.path}`, { cause });
      streak = 0;
      await sleep(interval_ms);
    }
  }
}

/** Every second HTTP request uses a keep-alive connection. */
async function measure(target: Target): Promise<Tally> {
  const tally: Tally = { service: target.service, path: target.path, sent: 0, errors: [], longest_ms: 0 };
  const agent = new Agent({ keepAlive: true, timeout: 5000 }); // as Node.js's default agent
  const sendOne = async () => {
    const began_ms = performance.now();
    await send(target, tally.sent++ % 2 === 0 && agent).catch((error) =>
      tally.errors.push(error.code ?? error.message),
    );
    tally.longest_ms = Math.max(tally.longest_ms, performance.now() - began_ms);
  };
  const requests: Promise<void>[] = [];
  while (!process.stdin.readableEnded) {
    requests.push(sendOne());
    await sleep(interval_ms);
  }
  await Promise.all(requests);
  return tally;
}

process.stdin.resume();
await Promise.all(targets.map(warmUp));
console.log('ready');
console.log(JSON.stringify(await Promise.all(targets.map(measure))));
