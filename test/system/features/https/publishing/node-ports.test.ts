import assert from 'node:assert/strict';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { TaskInit } from '../../../../../src/model/types.js';
import { LocalDnat } from '../../../../../src/network/ingress/local-dnat.js';
import { eventually } from '../../../../helpers/eventually.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../../helpers/worker/worker-node.js';

const http = (Port: number, FormerPort = 0) => ({ Ports: [{ Label: 'shoal.http.port', Port, FormerPort }] });

/** Its containers have an address on the default bridge. */
class BridgedEngine extends SimulatedEngine {
  override async inspect(id: string) {
    const container = await super.inspect(id);
    return container && { ...container, address: '172.17.0.2' };
  }
}

describe("the ports of HTTP routes on a task's node", () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;

  async function run(forwards: boolean, init: TaskInit): Promise<string> {
    clock = new ManualClock();
    engine = new BridgedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    node.acceptsTunnelTraffic = forwards;
    node.start();
    node.assignAll();
    const id = node.assign(assignedTask(1, node.id, {}, init));
    await clock.advanceUntil(() => node.state(id) === 'running');
    return id;
  }
  afterEach(() => node?.stop());

  const addresses = (id: string) =>
    node.status(id).Addresses.map(({ TargetPort, LocalOnly }) => [TargetPort, LocalOnly]);
  const boundAt = () =>
    Object.values([...engine.containers.values()][0]!.config.HostConfig.PortBindings ?? {})
      .flat()
      .map(({ HostIp }) => HostIp);

  it('are bound to loopback alone, and are no published port of the task', async () => {
    const id = await run(false, { Http: http(80) });
    assert.deepEqual([addresses(id), boundAt(), node.status(id).PortStatus], [[[80, true]], ['127.0.0.1'], null]);
  });

  it('share the binding of a port that is published anyway, but not one in host mode', async () => {
    const EndpointPorts = [
      { Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' },
      { Protocol: 'tcp', TargetPort: 81, PublishedPort: 8081, PublishMode: 'host', HostIPs: ['10.0.0.1'] },
    ];
    const id = await run(false, { Spec: { EndpointPorts }, Http: http(80, 81) });
    assert.deepEqual(addresses(id), [
      [80, false],
      [81, true],
    ]);
    assert.deepEqual(boundAt(), ['10.0.0.1', '10.0.0.1', '127.0.0.1']);
    assert.deepEqual(
      node.status(id).PortStatus?.Ports.map(({ PublishedPort }) => PublishedPort),
      [8081],
    );
  });

  it('are forwarded to a running container, and keep their numbers when the daemon restarts', async () => {
    const id = await run(true, {});
    node.assign({ ...node.tasks.get(id)!, Http: http(80) });
    await eventually(() => clock.advance(100).then(() => addresses(id).length > 0), 'the task has an address'); // the node reads which ports are in use
    const { Addresses } = node.status(id);
    assert.deepEqual([addresses(id), node.status(id).Lacking], [[[80, true]], undefined]);
    await node.stop();
    node.start();
    node.assignAll();
    await clock.advanceUntil(() => node.agent!.taskAdoption?.adopted === 1);
    await clock.advance(2_000);
    assert.deepEqual([node.status(id).Addresses, engine.counts.get('start')], [Addresses, 1]);
    node.assign({ ...node.tasks.get(id)!, Http: undefined });
    await clock.advanceUntil(() => addresses(id).length === 0);
    assert.equal(node.state(id), 'running');
  });

  it('are reported as lacking where the kernel forwards none, while the former port serves on', async () => {
    const id = await run(false, { Http: http(80) });
    node.assign({ ...node.tasks.get(id)!, Http: http(81, 80) });
    await clock.advanceUntil(() => node.status(id).Lacking !== undefined);
    assert.deepEqual(
      [node.state(id), addresses(id), node.status(id).Lacking],
      ['running', [[80, true]], { Ports: [81] }],
    );
  });

  it('are not bound for a container without a network', async () => {
    const id = await run(false, { Spec: { Networks: [{ Target: 'none' }] }, Http: http(80) });
    assert.deepEqual([boundAt(), addresses(id), node.status(id).Lacking], [[], [], undefined]);
  });

  it("lead from the tunnel alone to the task's own port", () => {
    const dnat = new LocalDnat('here', new ManualClock());
    const endpoint = { NodeID: 'here', Host: '10.0.0.1', ContainerAddress: '172.17.0.2', LocalOnly: true };
    const Endpoints = [
      { ...endpoint, Port: 61_000 },
      { ...endpoint, Port: 61_001, TargetPort: 80 },
    ];
    dnat.update([complete('Route', { ID: 'http/web/81', Protocol: 'tcp', TargetPort: 81, Endpoints })]);
    assert.deepEqual(dnat.current, {
      localDnat: new Map(),
      tunnelOnlyDnat: new Map([
        ['tcp . 61000', '172.17.0.2 . 81'],
        ['tcp . 61001', '172.17.0.2 . 80'],
      ]),
      containerPorts: [],
    });
  });
});
