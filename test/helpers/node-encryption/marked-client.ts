// The program `node marked-client.js LOG TARGETS`: sends marked requests to each target until it is killed, and appends the outcomes to the log.

import { createSocket } from 'node:dgram';
import { appendFileSync, existsSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { createInterface } from 'node:readline';

export interface Target {
  path: string;
  /** http, https or udp. */
  url: string;
  hostName?: string;
  /** Of each request and response. */
  size_bytes?: number;
  interval_ms?: number;
}

export interface Outcome {
  path: string;
  kind: 'response' | 'download' | 'failure';
  /** The node that responded, and the address that its task saw. */
  node?: string;
  client?: string;
  error?: string;
  /** When a failed request was sent. */
  sentAt?: number;
  /** When the oldest request of this client that has no outcome yet was sent. */
  pendingSince: number;
}

const shortDownload_ms = 2000;
const timeout_ms = 8000;
const [log = '', targets = ''] = process.argv.slice(2);

const pending = new Set<{ sentAt: number }>();

function record(outcome: Omit<Outcome, 'pendingSince'>): void {
  const [oldest] = pending;
  appendFileSync(log, `${JSON.stringify({ ...outcome, pendingSince: oldest?.sentAt ?? Date.now() })}\n`);
}

function begin({ path }: Target) {
  const request = { sentAt: Date.now() };
  pending.add(request);
  return {
    end: () => pending.delete(request),
    fail: (error: string, sentAt = request.sentAt) => record({ path, kind: 'failure', error, sentAt }),
  };
}

function recordLine({ path }: Target, kind: Outcome['kind'], line: string): void {
  const [node, client] = line.split(' ');
  record({ path, kind, node, client });
}

/** The marker is repeated, so that each packet and fragment has it. */
const bodyOf = ({ path, size_bytes = 3000 }: Target) => ''.padEnd(size_bytes, `<request:${path}>`);

function sendDatagram(target: Target): void {
  const { hostname, port } = new URL(target.url);
  const { end, fail } = begin(target);
  const socket = createSocket('udp4').on('close', end);
  const timer = setTimeout(() => socket.close(() => fail('no response')), timeout_ms);
  socket.once('message', (message) => {
    clearTimeout(timer);
    socket.close(() => recordLine(target, 'response', String(message)));
  });
  socket.send(bodyOf(target), Number(port), hostname);
}

/** A node that is not in `downloads` responds with one that never ends. */
function sendRequest(target: Target, downloads: Set<string>): void {
  const { end, fail } = begin(target);
  const headers = { downloads: [...downloads].join(), ...(target.hostName && { host: target.hostName }) };
  const options = { method: 'POST', agent: false, headers, timeout: timeout_ms, rejectUnauthorized: false };
  const request = (target.url.startsWith('https') ? https : http).request(target.url, options, (response) => {
    if (response.statusCode !== 200) return void request.destroy(new Error(`status ${response.statusCode}`));
    const node = response.headers.download as string | undefined;
    if (node && downloads.has(node)) return void response.destroy();
    if (node) {
      end();
      downloads.add(node);
      const timer = setInterval(() => existsSync(`${log}.short`) && response.destroy(), shortDownload_ms);
      response.on('close', () => {
        clearInterval(timer);
        downloads.delete(node);
        fail(`the download from ${node} ended`, Date.now());
      });
    }
    createInterface({ input: response })
      .on('line', (line) => recordLine(target, node ? 'download' : 'response', line))
      .on('error', (error: Error) => fail(error.message));
  });
  request.on('close', end).on('timeout', () => request.destroy(new Error('timed out')));
  request.on('error', (error) => fail(error.message)).end(bodyOf(target));
}

for (const target of JSON.parse(targets) as Target[]) {
  const downloads = new Set<string>();
  setInterval(
    () => (target.url.startsWith('udp') ? sendDatagram(target) : sendRequest(target, downloads)),
    target.interval_ms ?? 300,
  );
}
