import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { quoteShellCommand } from '../../../src/model/shell-words.js';
import { eventually } from '../eventually.js';
import { onHost } from '../host-firewalls.js';
import { shoalOutput, startClient } from '../lab.js';
import { containerOf } from '../network/firewall-lab.js';
import { nodeProgram } from '../task-shell.js';
import type { Outcome, Target } from './marked-client.js';

const clientProgram = fileURLToPath(new URL('marked-client.js', import.meta.url));

const server = `const { NODE } = process.env;
const lineFor = (body, client) => [NODE, client, body.replaceAll('request', 'response')].join(' ').slice(0, body.length - 1) + '\\n';
require('http').createServer((request, response) => require('stream/consumers').text(request).then((body) => {
  const line = lineFor(body, request.headers['x-forwarded-for'] ?? request.socket.remoteAddress);
  if (request.headers.downloads?.includes(NODE) ?? true) return response.end(line);
  response.writeHead(200, { download: NODE }).write(line);
  const timer = setInterval(() => response.write(line), 100);
  response.on('close', () => clearInterval(timer));
}, () => {})).listen(7000, '0.0.0.0');
const udp = require('dgram').createSocket('udp4').bind(7000);
udp.on('message', (body, { address, port }) => udp.send(lineFor(String(body), address), port, address));
process.on('SIGTERM', () => process.exit());`;

/** Steady requests and endless downloads on every path from the first host to tasks on all others. Each packet names its path and direction. */
export class MarkedTraffic {
  readonly #lab: Lab;
  readonly #log: string;
  readonly #targets: Target[] = [];
  #visitor: { stop(): Promise<string> } | undefined;

  constructor(lab: Lab) {
    this.#lab = lab;
    this.#log = join(lab.layout.directory, 'outcomes');
    writeFileSync(this.#log, '');
  }

  /** What a capture of unencrypted traffic shows. */
  get markers(): string[] {
    return this.#targets.flatMap(({ path }) => [`<request:${path}>`, `<response:${path}>`]).sort();
  }

  async start(manager = this.#lab.hosts[0]!): Promise<void> {
    const first = this.#lab.hosts[0]!;
    const virtualIP = await deployServices(manager, first);
    const { namespace } = await containerOf(first, 'client');
    const mtu = Number(/mtu (\d+)/.exec(await onHost(first, `nsenter --net=${namespace} ip link show eth0`))![1]);
    const startOnHost = (...command: string[]) =>
      onHost(first, `setsid ${quoteShellCommand(command)} </dev/null >/dev/null 2>&1 &`);
    const inContainer = this.#addClient(
      { path: 'overlay-tcp', url: `http://${virtualIP}:7000` },
      // UDP does not retransmit, so this shows even brief gaps.
      { path: 'overlay-udp', url: `udp://${virtualIP}:7000`, size_bytes: 80, interval_ms: 25 },
      { path: 'overlay-udp-full-size', url: `udp://${virtualIP}:7000`, size_bytes: mtu - 28 },
      { path: 'overlay-udp-large', url: `udp://${virtualIP}:7000`, size_bytes: 9000 },
    );
    await startOnHost('nsenter', `--net=${namespace}`, ...inContainer);
    await startOnHost(
      ...this.#addClient(
        { path: 'user-space-tcp', url: 'http://127.0.0.1:8080' },
        { path: 'user-space-udp', url: 'udp://127.0.0.1:8080', size_bytes: 1000 },
      ),
    );
    const outside = this.#addClient(
      { path: 'published-tcp', url: `http://${first.address}:8080` },
      { path: 'published-udp', url: `udp://${first.address}:8080`, size_bytes: 1000 },
      { path: 'proxy', url: `https://${first.address}`, hostName: 'web.test' },
      { path: 'proxy-host-network', url: `https://${first.address}`, hostName: 'host.test' },
    );
    this.#visitor = startClient(this.#lab, outside);
  }

  /** The other clients end with their host. */
  async stop(): Promise<void> {
    await this.#visitor?.stop();
  }

  #addClient(...targets: Target[]): string[] {
    this.#targets.push(...targets);
    return [process.execPath, clientProgram, this.#log, JSON.stringify(targets)];
  }

  /** Returns a function that lists the outcomes from now on, without the failures of earlier requests. */
  watch(): () => Outcome[] {
    const { size } = statSync(this.#log);
    const now = Date.now();
    return () =>
      (String(readFileSync(this.#log).subarray(size)).match(/\{.*\}/g) ?? [])
        .map((line): Outcome => JSON.parse(line))
        .filter(({ sentAt = now }) => sentAt >= now);
  }

  /** A task that is to stop would wait five minutes for an endless download. */
  async withShortDownloads(during: () => Promise<unknown>): Promise<void> {
    writeFileSync(`${this.#log}.short`, '');
    await during().finally(() => rmSync(`${this.#log}.short`));
  }

  /** Waits until every request so far has its outcome. */
  async settles(): Promise<void> {
    const [outcomes, now] = [this.watch(), Date.now()];
    await eventually(() => {
      const settled = outcomes().filter(({ pendingSince }) => pendingSince > now);
      return new Set(settled.map(({ path }) => path)).size === this.#targets.length;
    });
  }

  /** Waits until each of the hosts has responded on each path, and has a download in flight on those with TCP. */
  async reaches(...hosts: Host[]): Promise<void> {
    const outcomes = this.watch();
    const expected = this.#targets.flatMap(({ path, url }) =>
      hosts.flatMap(({ name }) =>
        (url.startsWith('udp') ? ['response'] : ['response', 'download']).map((kind) => `${path} ${kind} ${name}`),
      ),
    );
    await eventually(() => {
      const seen = new Set(outcomes().map(({ path, kind, node }) => `${path} ${kind} ${node}`));
      const missing = expected.filter((one) => !seen.has(one)).join(', ');
      return missing ? `no ${missing}; ${JSON.stringify(outcomes().findLast(({ error }) => error))}` : undefined;
    }, 60_000);
  }
}

/** Returns the virtual IP of `web`. */
async function deployServices(manager: Host, first: Host): Promise<string> {
  const shoal = (line: string, ...rest: string[]) => shoalOutput(manager, ...line.split(' '), ...rest);
  const createServer = (name: string, flags: string) =>
    shoal(
      `service create --name ${name} --mode global --constraint node.hostname!=${first.name} ${flags}`,
      ...['--env=NODE={{.Node.Hostname}}', '--restart-delay=1s', '--update-monitor=1s'],
      ...[`--label=shoal.http.host=${name}.test`, '--label=shoal.http.port=7000', ...nodeProgram(server)],
    );
  await shoal('network create --driver overlay --subnet 10.7.0.0/24 net');
  await Promise.all([
    shoal('service create --detach --name client --mode global --network net shoal/web:1'),
    createServer('web', '--network net -p 8080:7000 -p 8080:7000/udp'),
    createServer('host', '--network host'),
  ]);
  return /10\.7\.0\.\d+/.exec(await shoal('service inspect web'))![0];
}
