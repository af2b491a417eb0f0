import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { type Agent, createServer, get, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ProcessEntrance,
  type ProcessEntranceOptions,
} from '../../../../../src/features/https/entrance/process-entrance.js';
import { systemClock } from '../../../../../src/model/async/clock.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { tryReadFile } from '../../../../../src/model/optional-file.js';
import type { HttpSettings, Route } from '../../../../../src/model/types.js';
import type { DesiredHttp } from '../../../../../src/network/http-entrance.js';
import { logLines } from '../../../../helpers/log-lines.js';
import { freePort } from '../../../../helpers/net.js';

export const forwardingKey = Buffer.alloc(32, 7);
const backendID = 'http/shop/80';
const route = complete('HttpRoute', {
  ID: 'shop/main',
  ServiceID: 'shop',
  ServiceName: 'shop',
  Hosts: ['shop.test'],
  Plain: true,
  Secure: true,
  Backend: { RouteID: backendID, Protocol: 'http' },
});
const routes = new Map([[route.ID, route]]);

/** Answers with its name and the client's address. Requests for /held wait in `held`. */
export interface NamedTask {
  name: string;
  port: number;
  held: ServerResponse[];
}

export function backendsOf(...tasks: readonly NamedTask[]): Route[] {
  const Endpoints = tasks.map(({ name, port }) => ({
    TaskID: name,
    NodeID: 'self',
    Host: '192.0.2.1',
    Port: port,
    LocalOnly: true,
  }));
  return [
    complete('Route', {
      ID: backendID,
      ServiceID: 'shop',
      Protocol: 'tcp',
      TargetPort: 80,
      Endpoints,
      CountsTraffic: true,
    }),
  ];
}

export const isRunning = (pid: number) => /^State:\s+[^Z\s]/m.test(tryReadFile(`/proc/${pid}/status`) ?? '');

/** Entrances with real processes, and tasks, on loopback. All are ended after each test. */
export function useEntrances() {
  const entrances: ProcessEntrance[] = [];
  const servers: Server[] = [];
  const fixture = {
    root: '',
    ports: { PlainPort: 0, SecurePort: 0 },
    lines: [] as Record<string, unknown>[],

    /** A daemon of the node. */
    daemon(node = 'a', options: Partial<ProcessEntranceOptions> = {}): ProcessEntrance {
      const { log, lines } = logLines();
      fixture.lines = lines;
      const entrance = new ProcessEntrance({
        directory: join(fixture.root, node),
        publishAddress: '127.0.0.1',
        loopbackAccess: { nodeID: 'self' },
        clock: systemClock,
        log,
        ...options,
        limits: { check_ms: 50, answer_ms: 120_000, window_ms: 120_000, ...options.limits },
      });
      entrances.push(entrance);
      return entrance;
    },

    desired(settings: Partial<HttpSettings> = {}): DesiredHttp {
      const all = {
        Role: 'proxy' as const,
        ...fixture.ports,
        ForwardingKey: forwardingKey,
        TicketKey: Buffer.alloc(48, 1),
        ...settings,
      };
      return {
        settings: complete('HttpSettings', all),
        routes: all.Role === 'proxy' ? routes : new Map(),
        certificates: new Map(),
      };
    },

    pids(node = 'a'): number[] {
      const directory = join(fixture.root, node);
      const names = existsSync(directory) ? readdirSync(directory) : [];
      return names
        .filter((name) => name.endsWith('.control'))
        .map((name) => Number.parseInt(name, 10))
        .filter(isRunning);
    },

    async task(name: string): Promise<NamedTask> {
      const held: ServerResponse[] = [];
      const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
        if (request.url === '/held') held.push(response);
        else response.end(`${name} ${request.headers['x-forwarded-for']}`);
      });
      servers.push(server.listen(0, '127.0.0.1'));
      await once(server, 'listening');
      return { name, port: (server.address() as AddressInfo).port, held };
    },

    /** The body; the status if it is not 200, or the code of the error. */
    ask(
      options: { host?: string; port?: number; path?: string; localAddress?: string; agent?: Agent } = {},
    ): Promise<string> {
      const all = {
        host: '127.0.0.1',
        port: fixture.ports.PlainPort,
        agent: false,
        headers: { host: 'shop.test' },
        ...options,
      };
      return new Promise((resolve) => {
        const fail = (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message);
        get(all, (response) => {
          response
            .toArray()
            .then((chunks) => resolve(response.statusCode === 200 ? chunks.join('') : `${response.statusCode}`), fail);
        }).on('error', fail);
      });
    },
  };

  beforeEach(async () => {
    fixture.root = mkdtempSync(join(tmpdir(), 'shoal-http-'));
    fixture.ports = { PlainPort: await freePort(), SecurePort: await freePort() };
  });
  afterEach(async () => {
    for (const entrance of entrances.splice(0)) await entrance.close({ isRestart: true });
    for (const pid of readdirSync(fixture.root).flatMap((node) => fixture.pids(node))) process.kill(pid, 'SIGKILL');
    for (const server of servers.splice(0)) server.close().closeAllConnections();
    rmSync(fixture.root, { recursive: true });
  });
  return fixture;
}
