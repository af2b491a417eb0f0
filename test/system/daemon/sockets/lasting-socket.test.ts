import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import http from 'node:http';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import { type ApiServer, type ApiServerOptions, createApiServer } from '../../../../src/api/server.js';
import { serveApiSocket, withPassedSockets } from '../../../../src/daemon/sockets/api-socket.js';
import { keepSocket, relayedPath } from '../../../../src/daemon/sockets/socket-keeper.js';
import { StartupGate } from '../../../../src/daemon/startup-gate.js';
import { httpGet } from '../../../../src/lab/http.js';
import { MemoryBackend } from '../../../helpers/memory-backend.js';

const log = winston.createLogger({ silent: true });

describe('the API socket', () => {
  let folder: string;
  let path: string;
  let cleanUps: (() => unknown)[];
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-socket-'));
    path = join(folder, 'api.sock');
    cleanUps = [];
  });
  afterEach(async () => {
    for (const cleanUp of cleanUps.reverse()) await cleanUp();
    rmSync(folder, { recursive: true });
  });

  const keep = async (wait_ms?: number) => cleanUps.push(await keepSocket(path, log, wait_ms));
  const startDaemon = async (options: Partial<ApiServerOptions> = {}): Promise<ApiServer> => {
    const backend = new MemoryBackend();
    backend.initCluster();
    const api = createApiServer(backend, { log, ...options });
    cleanUps.push(() => api.close());
    await serveApiSocket(api, { path }, new Map(), log, () => {});
    return api;
  };
  const services = () => httpGet({ socketPath: path, path: '/services' }, false).then(JSON.parse);

  it('stays the same file with a keeper, and lets a call wait for the next daemon', async () => {
    await keep();
    const { ino } = statSync(path);
    await (await startDaemon()).close();
    const call = services();
    await startDaemon();
    assert.deepEqual(await call, []);
    assert.equal(statSync(path).ino, ino);
    assert.deepEqual([statSync(path).mode & 0o777, statSync(relayedPath(path)).mode & 0o777], [0o660, 0o600]);
  });

  it('says that no daemon runs once a call has waited long enough', async () => {
    await keep(1);
    const [response] = (await once(http.get({ socketPath: path }), 'response')) as [http.IncomingMessage];
    assert.equal(response.statusCode, 503);
    assert.match(JSON.parse(String(Buffer.concat(await response.toArray()))).message, /Is the daemon running\?$/);
  });

  it('carries an answer that comes after the client has closed its input', async () => {
    await keep();
    const daemon = createServer({ allowHalfOpen: true }, (socket) =>
      socket.resume().on('end', () => socket.end('late')),
    );
    cleanUps.push(() => daemon.close());
    daemon.listen(relayedPath(path));
    assert.equal(String(Buffer.concat(await connect(path).end('input').toArray())), 'late');
  });

  it('is left to a running daemon by a new keeper, and kept from the next daemon on', async () => {
    const first = await startDaemon();
    await keep();
    assert.deepEqual(await services(), []);
    await first.close();
    await (await startDaemon()).close();
    assert.ok(statSync(path).isSocket());
  });

  it('gets its mode again from the running daemon when its keeper was restarted', async () => {
    const stopKeeper = await keepSocket(path, log);
    const api = createApiServer(new MemoryBackend(), { log });
    cleanUps.push(() => api.close());
    const sockets = new EventEmitter();
    cleanUps.push(await serveApiSocket(api, { path, mode: 0o640 }, new Map(), log, () => sockets.emit('replaced')));
    stopKeeper();
    await Promise.all([once(sockets, 'replaced'), keep()]);
    assert.equal(statSync(path).mode & 0o777, 0o640);
  });

  it('has one keeper, and one daemon behind it', async () => {
    await keep();
    await startDaemon();
    await assert.rejects(keep(), /is listening on this socket/);
    await assert.rejects(startDaemon(), /is listening on this socket/);
    assert.deepEqual(await services(), []);
  });

  it('takes the place of the empty folder that an engine has made, but of no other', async () => {
    mkdirSync(join(path, 'data'), { recursive: true });
    await assert.rejects(startDaemon(), /exists and is not a socket/);
    rmSync(join(path, 'data'), { recursive: true });
    await startDaemon();
    assert.deepEqual(await services(), []);
  });

  it('answers the calls under way before its daemon stops, and ends their connections', async () => {
    let drained: Promise<void> | undefined;
    const api = await startDaemon({
      waitFor: async () => {
        drained = api.drain(60_000).then(() => api.close());
        await new Promise((resolve) => setTimeout(resolve, 200)); // longer than a quiet connection is waited for
      },
    });
    const agent = new http.Agent({ keepAlive: true });
    const [response] = await once(http.get({ socketPath: path, path: '/services', agent }), 'response');
    assert.deepEqual([response.statusCode, response.headers.connection], [200, 'close']);
    await drained;
  });

  it('is served if systemd has passed it, also when no --host names it', async () => {
    await keep();
    const passed = new Map([[path, 3]]);
    assert.deepEqual(withPassedSockets(['tcp://:2376'], passed), [`unix://${path}`, 'tcp://:2376']);
    assert.deepEqual(withPassedSockets([`unix://${folder}/./api.sock`], passed), [`unix://${folder}/./api.sock`]);
  });
});

describe('a request to a daemon that starts', () => {
  const gateOf = (read: () => Promise<unknown>) =>
    new StartupGate({ stateRead: Promise.resolve(), manager: () => ({ read }) as never });

  it('waits until the manager can answer, unless it asks how far the daemon has come', async () => {
    let reads = 0;
    const gate = gateOf(async () => assert.ok(++reads === 3));
    await gate.waitFor('/shoal/daemon');
    void gate.openAfter(Promise.resolve());
    await gate.waitFor('/services');
    assert.equal(reads, 3);
  });

  it('does not wait for ever for a manager without a leader', async () => {
    const gate = gateOf(() => Promise.reject(new Error('no leader')));
    await gate.openAfter(Promise.resolve(), 1);
    assert.equal(gate.waitFor('/services'), undefined);
  });
});
