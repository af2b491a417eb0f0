import assert from 'node:assert/strict';
import winston from 'winston';
import { AssignmentLedger } from '../../../src/manager/dispatcher/publishing/assignments.js';
import { RoutePublisher } from '../../../src/manager/dispatcher/publishing/route-publisher.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { valueProblem } from '../../../src/model/labels/label-row.js';
import { holdLabels } from '../../../src/model/service/connection-hold.js';
import type { Route, ServiceSpecInit, TaskSpecInit, TaskState } from '../../../src/model/types.js';
import { DataPlaneSync } from '../../../src/network/data-plane-sync.js';
import { directTaskAddress, type NetworkTopology } from '../../../src/network/routes/network-table.js';
import { ReconcileHarness } from '../../helpers/manager/reconcile-harness.js';
import { ManualClock, settled } from '../../helpers/manual-clock.js';

describe('the clients of a service with one replica', () => {
  let world: ReconcileHarness;
  let clock: ManualClock;
  let sync: DataPlaneSync;
  let routes: readonly Route[];
  let topology: NetworkTopology;
  /** The manager's, one for each commit, that the node has not got yet. */
  let messages: object[];

  beforeEach(() => {
    world = new ReconcileHarness();
    clock = new ManualClock();
    world.addNodes(2);
    const IPAMOptions = { Configs: [{ Subnet: '10.0.1.0/24', Gateway: '10.0.1.1' }] };
    world.commit([{ Action: 'create', Network: { ID: 'net', Number: 1, Spec: { Name: 'net' }, IPAMOptions } }]);
    const publisher = new RoutePublisher(world.store);
    messages = [];
    world.store.watch((commit) => {
      publisher.recordCommit(commit);
      messages.push(publisher.takeChanges() ?? {});
    });
    const apply = async (given: readonly Route[]) => {
      routes = given;
      return { failed: [] };
    };
    sync = new DataPlaneSync({
      plane: { apply, drainingTasks: () => [], onDrained: () => () => {}, close: async () => {} },
      networks: {
        updateNames: () => {},
        apply: async (given) => {
          topology = given;
        },
      },
      clock,
      log: winston.createLogger({ silent: true }),
      applied: () => {},
    });
  });
  afterEach(() => sync.close());

  const setCluster = (fields: object) =>
    world.commit([{ Action: 'update', Cluster: { ...world.store.cluster(), ...fields } }]);

  /** What has become of new clients since the last call; the same at the published port and the virtual IP. */
  async function fates(): Promise<string> {
    const seen: string[] = [];
    const fate = (isServed: unknown, isHeld: unknown) => (isServed ? 'served' : isHeld ? 'held' : 'refused');
    do {
      if (messages.length > 0) sync.receive(complete('Routes', messages.shift()!));
      await settled();
      const [[route], [service]] = [routes, topology.services.values()];
      const now = fate(route?.Endpoints.length, route?.HoldsClients);
      assert.equal(
        fate(service?.VirtualIP && service.Endpoints.some(({ Serving }) => Serving), service?.HoldsClients),
        now,
      );
      if (now !== seen.at(-1)) seen.push(now);
    } while (messages.length > 0);
    return seen.join(' ');
  }

  /** Goes on until the newest task may start. */
  function prepare(): void {
    world.planAll();
    while (world.desiredUp().some(({ DesiredState }) => DesiredState === 'ready')) {
      if (!world.runWorkers()) world.advanceClock(1000);
      world.planAll();
    }
  }

  function start(): void {
    prepare();
    const [task] = world.desiredUp();
    const own = directTaskAddress(task!.NetworksAttachments[0]!.Addresses[0]!.split('/')[0]!);
    world.report(task!, 'running', {
      Addresses: [own, { Protocol: 'tcp', TargetPort: 80, Host: '10.0.0.1', Port: 60_000 }],
    });
  }

  async function serve(template: TaskSpecInit = {}, spec: ServiceSpecInit = {}): Promise<void> {
    const EndpointSpec = {
      Mode: 'vip',
      Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }],
    };
    world.create('web', 1, { EndpointSpec, TaskTemplate: { Networks: [{ Target: 'net' }], ...template }, ...spec });
    start();
    assert.equal(await fates(), 'refused served');
  }

  function end(state: TaskState = 'failed'): void {
    world.report(world.desiredUp()[0]!, state);
    world.planAll();
  }

  function beginUpdate(): Promise<string> {
    world.setImage('web', 'web:2');
    prepare();
    return fates();
  }

  for (const [name, replace] of Object.entries({
    'an update': () => world.setImage('web', 'web:2'),
    'a drain': () => world.setNode(world.running()[0]!.NodeID, { Availability: 'drain' }),
    'the loss of its node': () => world.setNodeState(world.running()[0]!.NodeID, 'down'),
    'a crash': () => end(),
  })) {
    it(`wait for the successor after ${name}`, async () => {
      await serve();
      replace();
      start();
      assert.match(await fates(), /^(served )?held served$/);
      await clock.advance(10_000);
      assert.deepEqual([routes[0]!.HoldsClients, clock.waiting], [undefined, 0]);
    });
  }

  it('wait while a release crashes and is rolled back', async () => {
    await serve({}, { UpdateConfig: { Parallelism: 1, FailureAction: 'rollback' } });
    await beginUpdate();
    end();
    start();
    assert.deepEqual([await fates(), world.images(world.running())], ['held served', ['web:1']]);
  });

  for (const [Labels, limit_ms] of [
    [{}, 120_000],
    [{ 'shoal.lb.hold': '7s' }, 7000],
  ] as const) {
    it(`are refused after a limit of ${limit_ms} ms, which needs no manager and which a new one does not extend`, async () => {
      await serve({}, { Labels });
      await beginUpdate();
      await clock.advance(limit_ms - 1);
      messages.push({ ...new RoutePublisher(world.store).all(), Full: true });
      assert.equal(await fates(), 'held');
      await clock.advance(1);
      assert.equal(await fates(), 'refused');
    });
  }

  for (const [name, stop] of Object.entries({
    'scaled to zero': () => world.scale('web', 0),
    removed: () => world.removeService('web'),
    'left without a node': () => {
      for (const node of ['node1', 'node2']) world.setNodeState(node, 'down');
    },
  })) {
    it(`stop waiting when it is ${name}`, async () => {
      await serve();
      await beginUpdate();
      stop();
      world.planAll();
      assert.match(await fates(), /^(held )?refused$/);
    });
  }

  for (const state of ['failed', 'complete'] as const) {
    it(`are refused when the third task in five minutes has ended as ${state}, and wait again later`, async () => {
      await serve();
      const restart = () => {
        end(state);
        start();
        return fates();
      };
      assert.deepEqual(
        [await restart(), await restart(), await restart()],
        ['held served', 'held served', 'held refused served'],
      );
      world.advanceClock(600_000);
      assert.match(await restart(), /held served$/);
    });
  }

  for (const RestartPolicy of [{ Condition: 'none' }, { Condition: 'any', Delay: 3600e9 }]) {
    it(`do not wait after a crash with the restart policy ${JSON.stringify(RestartPolicy)}`, async () => {
      await serve({ RestartPolicy });
      end();
      assert.equal(await fates(), 'held refused');
    });
  }

  const checksEarly = () => {
    const { ID, NodeID } = world.desiredUp()[0]!;
    return new AssignmentLedger(NodeID, () => false).changes(world.store, [ID]).Tasks![0]!.ChecksHealthEarly === true;
  };

  it('are refused if the cluster’s setting is 0s, and health is checked early only with a hold', async () => {
    setCluster({ Spec: { Name: 'default', Labels: { 'shoal.lb.default-hold': '0s' } } });
    await serve();
    assert.deepEqual([await beginUpdate(), checksEarly()], ['served refused', false]);
    setCluster({ Spec: { Name: 'default', Labels: { 'shoal.lb.default-hold': '1m' } } });
    assert.deepEqual([await fates(), checksEarly()], ['held', true]);
  });

  it('are refused if its label says 0s', async () => {
    await serve({}, { Labels: { 'shoal.lb.hold': '0s' } });
    assert.deepEqual([await beginUpdate(), checksEarly()], ['served refused', false]);
  });

  it('cannot be told to wait for more than two minutes', () => {
    for (const text of ['121s', '-1s', 'off']) assert.match(valueProblem(holdLabels.service, text)!, /from 0s to 2m/);
  });
});
