import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { ExternalServers } from '../../../../src/worker/usage/external-servers.js';

const database = { address: '192.0.2.7', port: 5432 };

function watchedService(connected = [database]) {
  const world = { connected, isUp: true, tests: 0, now_ms: 0 };
  const probe = {
    readServers: async () => world.connected,
    isServing: async ({ address }: typeof database) =>
      ++world.tests > 0 && (world.isUp || address !== database.address),
  };
  const servers = new ExternalServers(probe, { monotonic: () => world.now_ms });
  const watch = {
    Subnets: ['10.0.1.5/24'],
    PublishedPorts: [8080],
  };
  async function hasOutageAfter(seconds: number, IsFailing = true): Promise<boolean> {
    let found: string[] = [];
    for (const end_ms = world.now_ms + seconds * 1000; world.now_ms < end_ms; world.now_ms += 2_000) {
      found = servers.watch(
        ['web', 'worker'].map((ID) => ({ ...watch, ServiceID: ID, Containers: [{ ID, PID: 7 }], IsFailing })),
      );
      await setImmediate();
    }
    return found.includes('web');
  }
  return { world, hasOutageAfter };
}

describe('a server outside the cluster', () => {
  it('has an outage from a failed test until a minute after its return', async () => {
    const { world, hasOutageAfter } = watchedService();
    assert.equal(await hasOutageAfter(20), false);
    Object.assign(world, { connected: [], isUp: false });
    assert.equal(await hasOutageAfter(8), true);
    assert.equal(await hasOutageAfter(120, false), true);
    world.isUp = true;
    assert.deepEqual([await hasOutageAfter(50), await hasOutageAfter(12)], [true, false]);
  });

  it('gets one connection during a good release, and too few for MySQL to block the node during a bad one', async () => {
    const { world, hasOutageAfter } = watchedService();
    await hasOutageAfter(300, false);
    assert.equal(world.tests, 1);
    await hasOutageAfter(300);
    assert.ok(world.tests < 100);
  });

  it('excuses nothing until the node has reached it', async () => {
    const { world, hasOutageAfter } = watchedService();
    world.isUp = false;
    assert.equal(await hasOutageAfter(30), false);
    world.isUp = true;
    await hasOutageAfter(20, false);
    world.isUp = false;
    assert.equal(await hasOutageAfter(8), true);
  });

  it('excuses only seconds after one failed test', async () => {
    const { world, hasOutageAfter } = watchedService();
    await hasOutageAfter(10, false);
    world.isUp = false;
    assert.equal(await hasOutageAfter(4), true);
    world.isUp = true;
    assert.equal(await hasOutageAfter(10), false);
  });

  it('excuses nothing once the tasks use it at a new address', async () => {
    const { world, hasOutageAfter } = watchedService();
    await hasOutageAfter(10);
    Object.assign(world, { connected: [{ ...database, address: '192.0.2.8' }], isUp: false });
    assert.equal(await hasOutageAfter(10), false);
  });

  it('is forgotten when no task has used it for longer than a watch', async () => {
    const { world, hasOutageAfter } = watchedService();
    await hasOutageAfter(4);
    Object.assign(world, { connected: [], isUp: false });
    assert.deepEqual([await hasOutageAfter(300), await hasOutageAfter(70)], [true, false]);
  });

  it("is not one on loopback, on a link, in the service's networks, or at its own published port", async () => {
    const inside = ['127.0.0.1', '[::1]', '169.254.0.9', '10.0.1.9'].map((address) => ({ address, port: 80 }));
    const { world, hasOutageAfter } = watchedService([...inside, { ...database, port: 8080 }]);
    await hasOutageAfter(10);
    assert.equal(world.tests, 0);
  });

  it('is ignored beyond the first 32 of a service', async () => {
    const { world, hasOutageAfter } = watchedService(Array.from({ length: 99 }, (_, port) => ({ ...database, port })));
    await hasOutageAfter(10, false);
    assert.equal(world.tests, 32);
  });
});
