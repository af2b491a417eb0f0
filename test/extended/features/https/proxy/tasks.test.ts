import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { eventually } from '../../../../helpers/eventually.js';
import { type ProxyFixture, telling, useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { serveStoppableTask } from '../../../../helpers/https/stoppable-task.js';
import { freePort } from '../../../../helpers/net.js';

const upload = { method: 'POST', body: 'order' };

describe('the proxy and the tasks of a service', () => {
  const start = useProxies();
  let at: ProxyFixture;
  beforeEach(async () => {
    at = await start();
    for (const id of ['b', 'c']) await at.task(id);
  });

  async function tasksOf(count: number, how = {}): Promise<Record<string, number>> {
    const counts: Record<string, number> = {};
    for (let sent = 0; sent < count; sent++) {
      const { task } = await at.told('/', how);
      counts[task] = (counts[task] ?? 0) + 1;
    }
    return counts;
  }

  const openRequests = () => at.proxy.takeTraffic().tasks.reduce((sum, task) => sum + task.OpenConnections, 0);

  const mortalTask = async () => (await serveStoppableTask(at)).stop;

  it('gives them turns within one connection, and canaries their share', async () => {
    await at.task('a');
    at.configure(['a', 'b', 'c']);
    assert.deepEqual(await tasksOf(6), { a: 2, b: 2, c: 2 });
    at.configure(['a', 'b', 'c'], { Canaries: { TaskIDs: ['c'], Percent: 10 } });
    assert.deepEqual(await tasksOf(100), { a: 45, b: 45, c: 10 });
    at.configure(['a', 'b', 'c'], { Canaries: { TaskIDs: ['c'], Percent: 0 } });
    assert.deepEqual(await tasksOf(20), { a: 10, b: 10 });
    assert.equal(at.accepted, 1);
  });

  it('keeps a client with its task by a cookie that names nothing, and gives it another when the task has left', async () => {
    at.backend = { Sticky: { Name: 'seat', Attributes: 'Path=/; HttpOnly' } };
    at.configure(['b']);
    const [cookie] = (await at.ask()).headers['set-cookie']!;
    assert.match(cookie!, /^seat=[0-9a-f]{16}; Path=\/; HttpOnly$/);
    const headers = { cookie: `x=1; ${cookie!.split(';')[0]}` };
    at.configure(['b', 'c']);
    assert.deepEqual(await tasksOf(4, { headers }), { b: 4 });
    assert.equal((await at.ask('/', { headers })).headers['set-cookie'], undefined);
    at.configure(['c']);
    assert.notEqual((await at.ask('/', { headers })).headers['set-cookie']![0], cookie);
  });

  for (const Protocol of ['http', 'h2c']) {
    it(`takes a request with a body to another task of ${Protocol} when the connection is refused`, async () => {
      at.backend = { Protocol };
      await at.serve(await freePort());
      assert.equal((await at.ask()).status, 502);
      await at.task('d', Protocol === 'http' ? telling('d') : createHttp2Server(telling('d') as () => void));
      await at.pass(3000);
      at.configure(['a', 'd']);
      for (let count = 0; count < 4; count++) assert.equal((await at.told('/', upload)).body, 'order');
      assert.deepEqual(
        at.proxy.takeTraffic().tasks.map(({ Requests, Failed }) => [Requests, Failed]),
        [
          [2, 2],
          [4, 0],
        ],
      );
      at.configure([]);
      assert.equal((await at.ask()).status, 503);
    });
  }

  it('sends a request again that a kept connection has dropped, unless it may have had an effect', async () => {
    const used = new WeakSet();
    const methods: unknown[] = [];
    await at.serve(({ socket, method }, response) => {
      methods.push(method);
      if (used.has(socket)) socket.destroy();
      else response.end();
      used.add(socket);
    });
    const statuses = [await at.ask(), await at.ask(), await at.ask('/', upload), await at.ask()].map(
      ({ status }) => status,
    );
    assert.deepEqual(
      [statuses, methods],
      [
        [200, 200, 502, 200],
        ['GET', 'GET', 'GET', 'POST', 'GET'],
      ],
    );
    await at.pass(1000);
    assert.equal((await at.ask('/', upload)).status, 200); // not on a connection that the task may be about to close
  });

  it('sends a request that breaks every task to three at most', async () => {
    let sendings = 0;
    const ids = ['t1', 't2', 't3', 't4', 't5'];
    for (const id of ids) await at.task(id, ({ socket }) => socket.destroy(void sendings++));
    at.configure(ids);
    assert.deepEqual([(await at.ask()).status, sendings], [502, 3]);
  });

  it('goes to another task when one takes no connection in 1.5 s, or leaves meanwhile', async () => {
    await (await mortalTask())();
    for (const leaves of [false, true]) {
      at.configure(['a']);
      const answer = at.told('/', upload);
      await eventually(() => openRequests() === 1);
      at.configure(leaves ? ['b'] : ['a', 'b']);
      at.clock.skip(leaves ? 0 : 1500);
      await at.clock.advance(0);
      assert.equal((await answer).task, 'b');
    }
  });

  it('moves a request that hangs on a dead machine', async () => {
    const cutPower = await mortalTask();
    await at.ask();
    await cutPower();
    const answer = at.told();
    await eventually(() => openRequests() === 1);
    at.configure(['a', 'b']);
    await at.clock.advanceUntil(() => at.messages.length > 0, 3500);
    assert.equal((await answer).task, 'b');
    assert.match(at.messages[0]!, /^task a at .* its host does not respond$/);
  });

  it('fails a request that cannot be moved from a dead machine once the task has left', async () => {
    const cutPower = await mortalTask();
    await at.ask();
    await cutPower();
    const answer = at.ask('/', upload);
    await eventually(() => openRequests() === 1);
    at.configure(['a', 'b']);
    await at.clock.advance(10_000);
    at.configure(['b']);
    assert.deepEqual(at.proxy.drainingTasks(), ['a']);
    await at.clock.advance(2500);
    assert.equal((await answer).status, 502);
    assert.deepEqual(at.proxy.drainingTasks(), []);
  });

  it('names a task that has left until its slow request has ended', async () => {
    const held: ServerResponse[] = [];
    let drained = 0;
    at.proxy.onDrained = () => drained++;
    await at.serve((_, response) => held.push(response));
    const answer = at.ask();
    await eventually(() => held.length === 1);
    at.configure(['b']);
    assert.deepEqual(await tasksOf(2), { b: 2 });
    for (let count = 0; count < 3; count++) {
      await at.pass(60_000);
      await at.ask();
    }
    assert.deepEqual([at.proxy.drainingTasks(), drained], [['a'], 0]);
    const { socket } = held[0]!;
    held[0]!.end('late');
    assert.equal((await answer).body, 'late');
    assert.deepEqual([at.proxy.drainingTasks(), drained], [[], 1]);
    await eventually(() => socket!.destroyed);
  });

  it('holds requests for a service that starts on demand, and reports them, for two minutes', async () => {
    const asleep = () => at.configure([], { StartsOnDemand: true });
    const reported = () => eventually(() => at.proxy.takeTraffic().awaited.includes('s1'));
    asleep();
    const answer = at.told('/', upload);
    await reported();
    await at.pass(5000);
    await reported();
    at.configure(['b']);
    assert.equal((await answer).body, 'order');
    asleep();
    const late = at.ask();
    await reported();
    await at.pass(120_000);
    assert.equal((await late).status, 504);
  });

  it('takes a request that no task has got yet to the new port of its route', async () => {
    at.configure([], { StartsOnDemand: true });
    const answer = at.told('/', upload);
    await eventually(() => at.proxy.takeTraffic().awaited.includes('s1'));
    at.configure(['b'], { ID: 'http/s1/81' });
    assert.equal((await answer).body, 'order');
  });

  it('counts by task and by host, and logs each request without its query', async () => {
    at.settings = { LogsAccess: true };
    await at.serve(({ url }, response) => {
      at.clock.skip(20);
      response.writeHead(Number(url!.slice(1, 4))).end('hello');
    });
    for (const path of ['/200?token=secret', '/404', '/500']) await at.ask(path);
    await at.ask('/', { headers: { host: 'invented.test' } });
    assert.deepEqual(at.proxy.takeTraffic(), {
      tasks: [{ ServiceID: 's1', TaskID: 'a', Requests: 3, Failed: 1, OpenConnections: 0 }],
      awaited: [],
      hosts: [
        { host: 'shop.test', serviceID: 's1', answers: [0, 1, 0, 1, 1], duration_s: 0.06 },
        { host: '', serviceID: '', answers: [0, 0, 0, 1, 0], duration_s: 0 },
      ],
    });
    assert.deepEqual(at.proxy.takeTraffic().hosts, []);
    assert.equal(at.accessLines.length, 4);
    assert.deepEqual(JSON.parse(at.accessLines[0]!), {
      ...{
        time: '2030-01-01T00:00:00.020Z',
        client: '192.0.2.1',
        method: 'GET',
        scheme: 'http',
        host: 'shop.test',
        path: '/200',
      },
      ...{ protocol: 'HTTP/1.1', status: 200, bytes: 5, duration_ms: 20, service: 'shop', task: 'a' },
      service_id: 's1',
    });
  });

  for (const flags of [['--h1'], ['-m', '10']]) {
    it(`loses no request of h2load ${flags.join(' ')} while tasks are replaced, and sends none to one that has drained`, async () => {
      let served = 0;
      let current = 0;
      for (let id = 0; id <= 10; id++) {
        await at.task(`t${id}`, (_, response) => {
          const isStopped = id !== current && !at.proxy.drainingTasks().includes(`t${id}`);
          if (++served % 200 === 0) at.configure([`t${++current}`]);
          response.writeHead(isStopped ? 500 : 200).end('x');
        });
      }
      at.configure(['t0']);
      const target = [`--connect-to=127.0.0.1:${at.securePort}`, 'https://shop.test/'];
      const { stdout } = await promisify(execFile)('h2load', ['-n', '2000', '-c', '4', ...flags, ...target]);
      assert.match(stdout, /status codes: 2000 2xx/);
      assert.deepEqual([current, at.accepted], [10, 4]);
    });
  }

  it('retires by ending connections with their next answer, and idle ones after five seconds', async () => {
    const held: ServerResponse[] = [];
    await at.serve(({ url }, response) => (url === '/slow' ? held.push(response) : response.end('ok')));
    const session = at.http2();
    const slow = session.request({ ':authority': 'shop.test', ':path': '/slow' });
    const idle = at.raw('GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n');
    await at.ask();
    await eventually(() => held.length === 1 && idle.text.endsWith('ok'));
    let isRetired = false;
    const retired = at.proxy.retire().then(() => {
      isRetired = true;
    });
    assert.equal((await at.ask()).headers.connection, 'close');
    const goneAway = once(session, 'goaway');
    assert.equal(await text(session.request({ ':authority': 'shop.test' })), 'ok');
    assert.equal((await goneAway)[0], 0);
    await at.pass(5000);
    await idle.rest();
    assert.equal(isRetired, false);
    held[0]!.end('late');
    assert.equal(await text(slow), 'late');
    await retired;
    assert.equal(at.accepted, 3);
  });
});
