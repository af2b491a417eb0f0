import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import {
  Agent,
  createServer as createHttpServer,
  type IncomingMessage,
  type RequestListener,
  request,
} from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { ProxyBackend } from '../../../src/features/https/proxy/configuration.js';
import type { ProxyLimits } from '../../../src/features/https/proxy/limits.js';
import { createProxy } from '../../../src/features/https/proxy/proxy.js';
import { newKey } from '../../../src/model/certificates/pem.js';
import { privateIssuer, privateRoot } from '../../../src/model/certificates/private-authority.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { systemRandom } from '../../../src/model/random.js';
import type {
  HttpBackend,
  HttpRoute,
  HttpSettings,
  HttpStepInit,
  ServedCertificate,
} from '../../../src/model/types.js';
import { ManualClock } from '../manual-clock.js';
import { TestClient } from '../net.js';

const AuthorityKeyPEM = newKey();
export const testRoot = privateRoot(AuthorityKeyPEM, Date.now(), systemRandom);
export const certificateFor = (ID: string): ServedCertificate => ({
  ID,
  ...privateIssuer(AuthorityKeyPEM, systemRandom)(ID, Date.now()),
});
const TicketKey = randomBytes(48);

/** Says which task has got what. */
export const telling =
  (task: string): RequestListener =>
  (message, response) => {
    const { method, url, headers } = message;
    text(message).then(
      (body) => response.end(JSON.stringify({ task, method, url, headers, body })),
      () => response.destroy(),
    );
  };

/** A proxy on loopback with the route shop.test. Its time stands still unless the test moves it. */
export class ProxyFixture {
  readonly clock = new ManualClock();
  readonly accessLines: string[] = [];
  readonly messages: string[] = [];
  readonly webhooks: string[] = [];
  readonly proxy;
  readonly agent = new Agent({ keepAlive: true });
  /** As which client the next connections are handed over. */
  clientAddress = '192.0.2.1';
  accepted = 0;
  plainPort = 0;
  securePort = 0;
  route: Partial<HttpRoute> = {};
  otherRoutes: HttpRoute[] = [];
  backend: Partial<HttpBackend> = {};
  settings: Partial<HttpSettings> = {};
  certificates = [certificateFor('shop.test')];
  /** Of steps, by `RouteID`. */
  readonly stepBackends = new Map<string, ProxyBackend>();
  private readonly ports = new Map<string, number>();
  private readonly endings: (() => void)[] = [() => this.agent.destroy()];

  constructor(limits: Partial<ProxyLimits> = {}) {
    const { clock, accessLines, messages } = this;
    this.proxy = createProxy({
      clock,
      limits,
      logAccess: (line) => accessLines.push(line()),
      log: (line) => messages.push(line),
      onWebhook: (id) => this.webhooks.push(id),
    });
  }

  async start(): Promise<this> {
    const listen = (isSecure: boolean) =>
      this.listen(
        createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
          // As the process does, which looks for a PROXY header.
          socket.once('data', (first) => {
            socket.pause().unshift(first);
            this.proxy.accept(socket, { isSecure, clientAddress: this.clientAddress });
            this.accepted += 1;
          }),
        ),
      );
    [this.plainPort, this.securePort] = [await listen(false), await listen(true)];
    this.configure([]);
    return this;
  }

  atEnd(call: () => void): void {
    this.endings.push(call);
  }

  async end(): Promise<void> {
    for (const call of this.endings) call();
    await this.proxy.retire();
  }

  /** Starts a task, which is not in rotation yet. */
  async task(id: string, server: Server | RequestListener | number = telling(id)): Promise<void> {
    if (typeof server === 'number') this.ports.set(id, server);
    else {
      const options = { keepAliveTimeout: 600_000, maxHeaderSize: 1 << 20 };
      this.ports.set(id, await this.listen(typeof server === 'function' ? createHttpServer(options, server) : server));
    }
  }

  /** Starts a server that a step calls. It counts from the next `configure`. */
  async stepBackend(ID: string, server: Server | RequestListener | number): Promise<HttpBackend> {
    await this.task(ID, server);
    const Endpoints = [{ TaskID: ID, Host: '127.0.0.1', Port: this.ports.get(ID)! }];
    this.stepBackends.set(ID, { ID, ServiceID: ID, Endpoints, CountsTraffic: false, StartsOnDemand: false });
    return { RouteID: ID, Protocol: 'http', Sticky: null, ReplacesHost: false };
  }

  /** They count from the next `configure`. */
  setSteps(...steps: HttpStepInit[]): void {
    this.route.Steps = steps.map((step) => complete('HttpStep', step));
  }

  /** Starts the task `a`, as the only one. */
  async serve(server?: Server | RequestListener | number): Promise<void> {
    await this.task('a', server);
    this.configure(['a']);
  }

  configure(taskIDs: readonly string[], more: Partial<ProxyBackend> = {}): void {
    const { ID = 'http/s1/80' } = more;
    const route: HttpRoute = {
      ...{ ID: 's1/main', ServiceID: 's1', ServiceName: 'shop', Stack: '', Source: 'shoal', Hosts: ['shop.test'] },
      ...{ Match: null, Priority: 0, Plain: true, Secure: true, Steps: [], Certificates: [], Refusal: '' },
      Backend: { RouteID: ID, Protocol: 'http', Sticky: null, ReplacesHost: false, ...this.backend },
      ...this.route,
    };
    const Endpoints = taskIDs.map((TaskID) => ({ TaskID, Host: '127.0.0.1', Port: this.ports.get(TaskID)! }));
    this.proxy.configure({
      settings: {
        ...{ Role: 'proxy', PlainPort: 80, SecurePort: 443, TrustedProxies: [], LogsAccess: false, TicketKey },
        ...{ ForwardingKey: Buffer.alloc(0), Proxies: [], Challenges: [], ...this.settings },
      },
      routes: new Map([route, ...this.otherRoutes].map((one) => [one.ID, one])),
      backends: new Map([
        ...this.stepBackends,
        [ID, { ID, ServiceID: 's1', Endpoints, CountsTraffic: true, StartsOnDemand: false, ...more }],
      ]),
      certificates: new Map(this.certificates.map((one) => [one.ID, one])),
    });
  }

  /** In two checks, of which the first notices what the second finds to have lasted. */
  async pass(by_ms: number): Promise<void> {
    for (const step_ms of [500, by_ms]) {
      this.clock.skip(step_ms);
      await this.clock.advance(0);
    }
  }

  /** Resolves with the head. */
  async open(path = '/', { method = 'GET', headers = {}, body = '' } = {}): Promise<IncomingMessage> {
    const { agent, plainPort: port } = this;
    const sent = request({ host: '127.0.0.1', port, path, method, agent, headers: { host: 'shop.test', ...headers } });
    const [answer] = await once(sent.end(body), 'response');
    sent.on('error', () => {});
    return answer;
  }

  async ask(...what: Parameters<ProxyFixture['open']>) {
    const answer = await this.open(...what);
    return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
  }

  /** What a `telling` task has got. */
  async told(...what: Parameters<ProxyFixture['open']>) {
    return JSON.parse((await this.ask(...what)).body);
  }

  raw(sent: string, port = this.plainPort): TestClient {
    const client = new TestClient(port);
    client.socket.write(sent, 'latin1');
    this.atEnd(() => client.socket.destroy());
    return client;
  }

  http2(): ClientHttp2Session {
    const session = connectHttp2(`https://127.0.0.1:${this.securePort}`, { servername: 'shop.test', ca: testRoot });
    this.atEnd(() => session.destroy());
    return session.on('error', () => {});
  }

  /** Whatever host the URL names, it connects to this proxy. */
  async curl(...args: string[]): Promise<string> {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-proxy-'));
    writeFileSync(join(folder, 'root.pem'), testRoot);
    const ways = [`:80:127.0.0.1:${this.plainPort}`, `:443:127.0.0.1:${this.securePort}`];
    const fixed = ['-sS', '--noproxy', '*', '--cacert', 'root.pem', ...ways.flatMap((way) => ['--connect-to', way])];
    try {
      return (await promisify(execFile)('curl', [...fixed, ...args], { cwd: folder })).stdout;
    } finally {
      rmSync(folder, { recursive: true });
    }
  }

  private async listen(server: Server): Promise<number> {
    server.on('connection', (socket: Socket) => this.atEnd(() => socket.destroy()));
    server.on('connection', (socket: Socket) => socket.on('error', () => {}));
    this.atEnd(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }
}

/** Returns a function that starts proxies, which end with the test. */
export function useProxies(): (limits?: Partial<ProxyLimits>) => Promise<ProxyFixture> {
  const started: ProxyFixture[] = [];
  afterEach(() => Promise.all(started.splice(0).map((one) => one.end())));
  return (limits) => {
    started.push(new ProxyFixture(limits));
    return started.at(-1)!.start();
  };
}
