import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { createLogger } from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import type { Route } from '../../../src/model/types.js';
import type { DataPlane } from '../../../src/network/data-plane.js';
import { KernelDataPlane } from '../../../src/network/ingress/kernel-data-plane.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { UserSpaceDataPlane } from '../../../src/network/user-space/user-space-data-plane.js';
import { TestClient, TestServer } from '../net.js';
import { route } from './data-plane-contract.js';
import { singleNodeKernel } from './single-node-kernel.js';

const log = createLogger({ silent: true });
const [first, count] = [3_000, 400];
const last = first + count - 1;
/** Enough for the listeners of 300 ports of a range. */
const descriptors = 500;

/** Takes 400 fixed ports: only for a network namespace that the test has made. */
export function portRangeContract({ asked, servers }: { asked: string; servers: string }): void {
  let plane: DataPlane;
  const started: TestServer[] = [];
  const ask = (port: number, address = asked) => new TestClient(port, address).rest();

  /** Tasks a and b answer with their names; at the last port in capitals. */
  async function range(init: Partial<Route> = {}): Promise<Route[]> {
    for (const name of 'abAB') started.push(await TestServer.start((socket) => socket.end(name), servers));
    return Array.from({ length: count }, (_, at) => {
      const serving = ['a', 'b'].map((task, one) => ({
        task,
        port: started[one + (first + at === last ? 2 : 0)]!.port,
      }));
      return route(first + at, serving, init, servers);
    });
  }
  async function inKernel() {
    const kernel = await singleNodeKernel('node', asked, log);
    const loopbackAccess = { nodeID: 'node', tunnelAddressOf: (id: string) => kernel.tunnelAddressOf(id) };
    const userSpace = new UserSpaceDataPlane({
      log,
      clock: systemClock,
      descriptors,
      loopbackAccess,
      isBehindKernel: true,
    });
    plane = new KernelDataPlane({ userSpace, kernel, ownRoutes: () => [] });
    return kernel;
  }
  afterEach(async () => {
    await plane.close();
    for (const server of started.splice(0)) server.end();
  });

  it('share their chains, take turns, and are served by the kernel alone where descriptors end', async () => {
    const kernel = await inKernel();
    assert.deepEqual(await plane.apply(await range()), { failed: [] });
    assert.deepEqual([await ask(first), await ask(first)].sort(), ['a', 'b']);
    assert.deepEqual([await ask(last), await ask(last)].sort(), ['A', 'B']);
    for (const address of ['127.0.0.1', '::1']) assert.match(await ask(first, address), /^[ab]$/);
    await assert.rejects(ask(last, '127.0.0.1'), /ECONNREFUSED/);
    const chains = (await systemTools.run('nft', ['list', 'chains'])).match(/pub_\w+/g);
    assert.deepEqual(chains, ['pub_tcp_3000_3399', 'pub_tcp_3000_3399_a', 'pub_tcp_3000_3399_b']);
    assert.deepEqual(await kernel.verify(), []);
  });

  it('keep sticky clients, give canaries their share, and drop a task that leaves', async () => {
    const kernel = await inKernel();
    const routes = await range({ Sticky: true });
    const ports = [first, first + 1, last];
    const askAll = async () =>
      new Set((await Promise.all(ports.map((port) => ask(port)))).map((one) => one.toLowerCase()));
    await plane.apply(routes);
    assert.equal((await askAll()).size, 1);
    await plane.apply(routes.map((one) => ({ ...one, Sticky: false, Canaries: { TaskIDs: ['b'], Percent: 50 } })));
    const answers = await Promise.all(Array.from({ length: 40 }, () => ask(last)));
    assert.deepEqual([...new Set(answers)].sort(), ['A', 'B']);
    await plane.apply(routes.map((one) => ({ ...one, Endpoints: one.Endpoints.slice(1) })));
    assert.deepEqual(await askAll(), new Set('b'));
    assert.deepEqual(await kernel.verify(), []);
  });

  it('get their rules back when these are flushed, also with a table too large to compare every time', async () => {
    const kernel = await inKernel();
    const [model] = await range();
    await kernel.publish(
      Array.from({ length: 6_000 }, (_, at) => ({ ...model!, ID: `tcp/${first + at}`, PublishedPort: first + at })),
    );
    await systemTools.run('nft', ['flush', 'table', 'ip', 'shoal']);
    await kernel.refresh();
    assert.match(await ask(first + 5_999), /^[ab]$/);
  });

  it('leave one of them to the program that has it', async () => {
    await inKernel();
    const other = createServer((socket) => socket.end('other')).listen(last);
    try {
      const { failed } = await plane.apply(await range());
      assert.deepEqual([failed.map(({ routeID }) => routeID), await ask(last)], [[`tcp/${last}`], 'other']);
    } finally {
      other.close();
    }
  });

  it('are served in user space as far as descriptors allow, which are free again afterwards', async () => {
    plane = new UserSpaceDataPlane({ log, clock: systemClock, descriptors });
    const routes = await range();
    const single = { ...routes[0]!, ID: 'tcp/2999', PublishedPort: 2_999, ServiceID: 'single' };
    const { failed } = await plane.apply([...routes, single]);
    assert.equal(failed.length, 100);
    assert.equal(failed[0]!.reason, 'the limit of 500 open files is too low for so many ports');
    for (const port of [first, 2_999]) assert.match(await ask(port), /^[ab]$/);
    assert.deepEqual(await plane.apply(routes.slice(100)), { failed: [] });
    assert.match(await ask(last), /^[AB]$/);
  });
}
