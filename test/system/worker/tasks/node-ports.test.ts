import assert from 'node:assert/strict';
import type { PortConfigInit, Route } from '../../../../src/model/types.js';
import { parseEngineInfo } from '../../../../src/worker/engine/docker-responses.js';
import { longestGap, PortNumbers } from '../../../../src/worker/tasks/port-numbers.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { route } from '../../../helpers/network/data-plane-contract.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

const numbers = (first: number, count: number) => Array.from({ length: count }, (_, at) => first + at);
const range = (first: number, count: number) =>
  numbers(first, count).map((port) => ({ TargetPort: port, PublishedPort: port }));
const web = [{ TargetPort: 80, PublishedPort: 8080 }];

describe('the ports that lead to tasks', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;

  async function start({ hasKernel }: { hasKernel: boolean }) {
    await node.stop();
    node.acceptsTunnelTraffic = hasKernel;
    node.start();
    node.assignAll();
    await clock.advance(1_000);
  }
  /** Ports are chosen after a look at the machine's sockets, which takes real time. */
  const passUntil = (done: () => boolean) => eventually(() => clock.advance(100).then(done), String(done));
  async function run(number: number, EndpointPorts: PortConfigInit[], state = 'running') {
    const id = node.assign(assignedTask(number, node.id, {}, { Spec: { EndpointPorts } }));
    await passUntil(() => ['running', 'failed', 'rejected'].includes(node.state(id)));
    assert.equal(node.state(id), state, node.status(id).Err);
    return id;
  }
  const portsOf = (id: string) => node.status(id).Addresses.map(({ Port }) => Port);
  const bindings = () => [...engine.containers.values()].flatMap((container) => container.bindings);
  const publish = (ports: readonly number[], init: Partial<Route> = {}) =>
    node.agent!.ports.setRoutes(new Map(ports.map((port) => [`tcp/${port}`, route(port, [], init)])));

  beforeEach(() => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    const inspect = engine.inspect.bind(engine);
    engine.inspect = (id) => inspect(id).then((found) => found && { ...found, address: '172.17.0.2' });
    node = new WorkerNode(engine, clock);
  });
  afterEach(() => node.stop());

  describe('on a node with the tunnel', () => {
    beforeEach(() => start({ hasKernel: true }));

    /** Started while the node had no tunnel. */
    async function runBound() {
      await start({ hasKernel: false });
      const id = await run(1, web);
      await start({ hasKernel: true });
      return id;
    }

    it('are closed to outside clients where the engine has bound them, from the assignment until the task ends', async () => {
      const id = await runBound();
      const expected = [[`tcp/${portsOf(id)[0]}`, node.address]];
      await run(2, web);
      await node.stop();
      node.start();
      let closed: [string, string][] = [];
      node.agent!.ports.onBoundChange = (ports) => {
        closed = [...ports];
      };
      node.assignAll();
      assert.equal(closed.length, 2, 'the containers have not been inspected yet');
      await passUntil(() => closed.length === 1);
      assert.deepEqual([closed, node.state(id)], [expected, 'running']);
      node.setDesiredState(id, 'shutdown');
      await passUntil(() => closed.length === 0);
    });

    it('are not bound by the engine, and local-only ones have a range of their own', async () => {
      const id = await run(1, [...web, { TargetPort: 81, PublishedPort: 8081, HostIPs: ['127.0.0.1'] }]);
      const kinds = node.status(id).Addresses.map(({ Port, LocalOnly }) => [Port > 60_999, LocalOnly]);
      assert.deepEqual(
        [bindings(), kinds],
        [
          [],
          [
            [false, false],
            [true, true],
          ],
        ],
      );
    });

    it('are chosen again when the engine’s choice is in use, unlike a port that is asked for', async () => {
      const startContainer = engine.start.bind(engine);
      const inUse: number[] = [];
      engine.start = async (id) => {
        if (inUse.length === 0) return startContainer(id);
        throw new Error(
          `Error starting userland proxy: listen tcp4 0.0.0.0:${inUse.shift()}: bind: address already in use`,
        );
      };
      inUse.push(32_769, 32_770);
      await run(1, web);
      inUse.push(8081);
      await run(2, [{ TargetPort: 80, PublishedPort: 8081, PublishMode: 'host' }], 'failed');
      inUse.push(...numbers(32_771, 10));
      await run(3, web, 'failed');
    });

    it('differ from each other and from published ones, and stay through a restart of the daemon', async () => {
      const published = numbers(55_000, 10_000);
      publish(published);
      const ids = [await run(1, range(55_000, 10_000)), await run(2, range(55_000, 10_000))];
      const before = ids.map(portsOf);
      await start({ hasKernel: true });
      publish(published);
      ids.push(await run(3, range(100, 20)));
      assert.deepEqual(ids.slice(0, 2).map(portsOf), before);
      assert.equal(new Set([...published, ...ids.flatMap(portsOf)]).size, 30_020);
    });

    it('are refused with the reason when too few are left, and are free again once a task has ended', async () => {
      const first = await run(1, range(1, 40_000));
      const second = await run(2, range(1, 40_000), 'failed');
      assert.match(node.status(second).Err, /fewer than 40000 free tcp ports/);
      node.setDesiredState(first, 'shutdown');
      await passUntil(() => node.state(first) === 'shutdown');
      await run(3, range(1, 40_000));
    });

    for (const kind of ['bound', 'forwarded']) {
      it(`give way to a service that publishes one that is ${kind}, and the task goes on`, async () => {
        const id = await (kind === 'bound' ? runBound() : run(1, range(100, 9)));
        const [taken, ...others] = portsOf(id);
        const shadowed = kind === 'bound' ? [[`tcp/${taken}`, node.address]] : [];
        assert.deepEqual([...publish([taken!])], shadowed);
        await passUntil(() => portsOf(id)[0] !== taken);
        const moved = portsOf(id);
        assert.deepEqual([node.state(id), moved.slice(1)], ['running', others]);
        await start({ hasKernel: true });
        assert.deepEqual([portsOf(id), [...publish([taken!])]], [moved, shadowed]);
      });
    }

    it('stay bound for a service that publishes the same port at another address', async () => {
      const id = await runBound();
      const before = portsOf(id);
      assert.equal(publish(before, { HostIPs: ['127.0.0.1'] }).size, 0);
      await clock.advance(2_000);
      assert.deepEqual(portsOf(id), before);
    });

    it('are forwarded for a task that is not public while services publish all that the engine would bind', async () => {
      publish(numbers(49_152, 16_384));
      const id = await run(1, [{ TargetPort: 80, PublishedPort: 8080, HostIPs: ['127.0.0.1'] }]);
      assert.deepEqual([bindings(), node.status(id).Addresses[0]?.LocalOnly], [[], true]);
    });

    it('end their task if the engine holds one that another task wants in host mode', async () => {
      const id = await runBound();
      const [taken] = portsOf(id);
      const EndpointPorts = [{ TargetPort: 80, PublishedPort: taken, PublishMode: 'host' }];
      node.assign(assignedTask(2, node.id, {}, { DesiredState: 'ready', Spec: { EndpointPorts } }));
      await passUntil(() => node.state(id) === 'failed');
      assert.equal(node.status(id).Err, `task: its node's port tcp/${taken} is published by a service`);
    });

    it('in host mode without a number avoid published ones, and end their task if a service publishes one later', async () => {
      publish(numbers(32_768, 100));
      const id = await run(1, [{ TargetPort: 80, PublishMode: 'host' }]);
      assert.equal(node.status(id).PortStatus?.Ports[0]?.PublishedPort, 32_868);
      publish([32_868]);
      await passUntil(() => node.state(id) === 'failed');
      assert.match(node.status(id).Err, /tcp\/32868 is published by a service/);
    });

    it('are bound by an engine that filters by nftables for a task on its own bridge, up to 512', async () => {
      engine.info = async () => parseEngineInfo({ FirewallBackend: { Driver: 'nftables+firewalld' } });
      await start({ hasKernel: true });
      const id = await run(1, range(100, 40));
      assert.deepEqual([bindings()[0]?.hostAddress, node.status(id).Addresses[0]?.LocalOnly], ['127.0.0.1', false]);
      await run(2, range(1_000, 513));
      assert.equal(bindings().length, 40);
    });

    it('end their task if they are forwarded and the daemon comes back without the kernel', async () => {
      const id = await run(1, range(100, 9));
      await start({ hasKernel: false });
      await passUntil(() => node.state(id) === 'failed');
      assert.match(node.status(id).Err, /need the kernel's data path/);
    });
  });

  describe('on a node without the tunnel', () => {
    beforeEach(() => start({ hasKernel: false }));

    it('are bound by the engine, beside those that are published', async () => {
      publish(numbers(32_768, 10_000));
      const id = await run(1, range(100, 40));
      assert.deepEqual([bindings().length, Math.min(...portsOf(id))], [40, 42_768]);
    });

    it('end their task if a service publishes one', async () => {
      const id = await run(1, web);
      assert.equal(publish(portsOf(id)).size, 0);
      await passUntil(() => node.state(id) === 'failed');
      assert.match(node.status(id).Err, /is published by a service/);
    });

    it('are refused by the thousand, since each would be a process', async () => {
      const id = await run(1, range(100, 1_000), 'rejected');
      assert.match(node.status(id).Err, /1000 target ports need a node with the VXLAN tunnel/);
    });

    it('stay those of the engine when the daemon comes back with the kernel, however many they are', async () => {
      const id = await run(1, range(100, 40));
      const before = portsOf(id);
      await start({ hasKernel: true });
      await passUntil(() => node.status(id).Addresses[0]?.ContainerAddress !== '');
      assert.deepEqual(portsOf(id), before);
    });
  });

  it('are taken from the longest gap, if that is long enough', () => {
    const within = { first: 1_000, last: 1_999 };
    assert.deepEqual(longestGap(within, [5, 1_900, 1_100, 3_000]), { first: 1_101, last: 1_899 });
    assert.deepEqual(longestGap(within, []), within);
    assert.equal(longestGap(within, numbers(1_000, 990)), undefined);
  });

  it('are below 32768 only when no higher one is free', () => {
    const chosen = new PortNumbers().take((port) => port < 32_770, 3);
    assert.deepEqual(chosen, [32_767, 32_768, 32_769]);
  });
});
