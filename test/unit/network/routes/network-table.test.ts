import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { RoutePublisher } from '../../../../src/manager/dispatcher/publishing/route-publisher.js';
import { complete, encode } from '../../../../src/model/encoding/codec.js';
import type { NetworkService, Task } from '../../../../src/model/types.js';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { DesiredRoutes } from '../../../../src/network/routes/desired-routes.js';
import { HoldLimits } from '../../../../src/network/routes/hold-limits.js';
import { NetworkTable } from '../../../../src/network/routes/network-table.js';
import type { View } from '../../../../src/store/view.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { scaled } from '../../../helpers/seeds.js';

describe('peers in the network table', () => {
  it('have their data path address, or else the node’s own', () => {
    const nodes = [
      complete('Node', { ID: 'a', Number: 1, Status: { Addr: '10.0.0.1', DataPathAddr: '172.16.0.1' } }),
      complete('Node', {
        ID: 'b',
        Number: 2,
        Status: { Addr: '10.0.0.2', ClusterAddr: '10.0.0.2:2378' },
        Description: {
          HostNetwork: { Addresses: ['10.0.0.2', '100.101.0.2', '1.2.3.4 } drop'] },
        },
      }),
      complete('Node', { ID: 'c', Number: 3, Status: { Addr: 'name.example' } }),
    ];
    const view = {
      list: (kind: string) => (kind === 'Node' ? nodes : []),
      cluster: () => undefined,
    } as unknown as View;
    const { peers } = new NetworkTable(view);
    assert.deepEqual(
      [peers.get('a')?.AcceptsOnlyNodes, peers.get('a')?.FirewallMatchesPublishedPort],
      [true, true],
      'for 0.5.0',
    );
    assert.equal(peers.get('b')?.ClusterAddress, '10.0.0.2:2378');
    assert.deepEqual(peers.get('b')?.OtherAddresses, ['100.101.0.2'], 'nothing else gets into rules');
    assert.deepEqual(
      [...peers.values()].map(({ ID, Address }) => [ID, Address]),
      [
        ['a', '172.16.0.1'],
        ['b', '10.0.0.2'],
      ],
    );
  });
});

const network = {
  ID: 'net',
  Spec: { Name: 'net' },
  IPAMOptions: { Configs: [{ Subnet: '10.0.0.0/16', Gateway: '10.0.0.1' }] },
};
const onNetwork = { TaskTemplate: { Networks: [{ Target: 'net' }] } };
/** As a node says that a task runs. */
const run = (world: ReconcileHarness, task: Task) => {
  const Host = task.NetworksAttachments[0]!.Addresses[0]!.split('/')[0]!;
  world.report(task, 'running', { Addresses: [{ Protocol: 'ip', Host }] });
};

describe('updates of services on networks', () => {
  it('are as small as what changed, however many tasks a service has', () => {
    const sizes = [10, 1000].map((replicas) => {
      const world = new ReconcileHarness();
      world.addNodes(3);
      for (const at of [1, 2, 3]) world.unresponsiveNodes.add(`node${at}`);
      world.commit([{ Action: 'create', Network: network }]);
      const news = new RoutePublisher(world.store);
      world.store.watch((commit) => news.recordCommit(commit));
      world.create('web', replicas, onNetwork);
      world.planAll();
      for (const task of world.tasks()) run(world, task);
      news.takeChanges();
      const node = new DesiredRoutes();
      node.applyMessage(complete('Routes', { Full: true, ...news.all() }));
      const [first, second] = world.tasks();
      assert.equal(news.takeChanges(), undefined, 'nothing has changed since');

      world.report(first!, 'failed');
      const failed = complete('Routes', news.takeChanges()!);
      node.applyMessage(failed);
      const [gone] = failed.NetworkServiceChanges;
      assert.deepEqual([failed.NetworkServices, gone?.Endpoints, gone?.RemovedTaskIDs], [[], [], [first!.ID]]);
      world.report(second!, 'running', { Message: 'still here' });
      assert.deepEqual(
        news.takeChanges()?.NetworkServiceChanges?.[0]?.Endpoints?.[0]?.Serving,
        false,
        'its address is not there',
      );
      run(world, second!);
      const ran = complete('Routes', news.takeChanges()!);
      node.applyMessage(ran);
      assert.deepEqual([ran.NetworkServices, ran.NetworkServiceChanges[0]?.Endpoints.length], [[], 1]);
      const has = [...node.topology().services.values()];
      assert.deepEqual(has, [...new NetworkTable(world.store, new HoldLimits(world.store)).services.values()]);
      assert.equal(has[0]?.Endpoints.length, replicas - 1);
      return [encode('Routes', failed).length, encode('Routes', ran).length];
    });
    assert.deepEqual(sizes[0], sizes[1], 'bytes');
    assert.ok(sizes[0]!.every((bytes) => bytes < 400));
  });
});

describe('DNS names', () => {
  it('include a container’s host name, also when a template makes it', () => {
    const world = new ReconcileHarness();
    world.addNodes(2);
    world.commit([{ Action: 'create', Network: network }]);
    const news = new NetworkTable(world.store);
    world.store.watch((commit) => news.applyCommit(commit));
    const create = (name: string, Hostname: string) =>
      world.create(name, 2, {
        TaskTemplate: { ContainerSpec: { Image: 'web:1', Hostname }, ...onNetwork.TaskTemplate },
      });
    create('kafka', '{{.Service.Name}}-{{.Task.Slot}}.{{.Node.ID}}');
    create('broken', '{{.Nothing}}');
    world.planAll();
    const tasks = world.tasks('kafka');
    for (const task of world.tasks()) run(world, task);
    const book = new DnsRecords({ peers: new Map(), networks: news.networks, services: news.services });
    for (const { Slot, NodeID, NetworksAttachments } of tasks) {
      const found = book.resolve({ networkID: 'net', address: '10.0.255.99' }, `kafka-${Slot}.${NodeID}`);
      assert.deepEqual(found?.addresses, [NetworksAttachments[0]!.Addresses[0]!.split('/')[0]]);
    }
    assert.deepEqual(news.services, new NetworkTable(world.store).services);
  });

  it('include every name of a service for as long as it exists, with its stack', () => {
    const world = new ReconcileHarness();
    world.addNodes(1);
    world.commit([{ Action: 'create', Network: network }]);
    const table = new NetworkTable(world.store);
    world.store.watch((commit) => table.applyCommit(commit));
    const Labels = { 'com.docker.stack.namespace': 'shop' };
    const TaskTemplate = (alias: string) => ({ Networks: [{ Target: 'net', Aliases: [alias] }] });
    world.create('shop_web', 0, { Labels, TaskTemplate: TaskTemplate('web') });
    world.create('shop_db', 0, { Labels, TaskTemplate: TaskTemplate('db'), EndpointSpec: { Mode: 'dnsrr' } });
    world.planAll();
    const counts = (...names: string[]) =>
      names.map((name) => new DnsRecords(table).resolve({ networkID: 'net', address: '' }, name)?.addresses.length);
    assert.deepEqual(counts('shop_web', 'web', 'tasks.shop_web', 'tasks.web'), [1, 1, 0, 0]);
    assert.deepEqual(counts('shop_db', 'db', 'tasks.shop_db', 'tasks.db'), [0, 0, 0, 0]);
    assert.deepEqual(
      [...table.services.values()].map(({ Stack }) => Stack),
      ['shop', 'shop'],
    );
    world.removeService('shop_db');
    world.planAll();
    assert.deepEqual(counts('shop_db', 'db', 'web'), [undefined, undefined, 1]);
  });

  it('say that a task waits for its health check once its container runs', () => {
    const world = new ReconcileHarness();
    world.addNodes(1);
    world.unresponsiveNodes.add('node1');
    world.commit([{ Action: 'create', Network: network }]);
    world.create('web', 1, onNetwork);
    world.planAll();
    const awaitsHealth = () => [...new NetworkTable(world.store).services.values()][0]?.Endpoints[0]?.AwaitsHealth;
    world.report(world.tasks()[0]!, 'starting');
    assert.equal(awaitsHealth(), undefined);
    world.report(world.tasks()[0]!, 'starting', { ContainerStatus: { ContainerID: 'c', PID: 7 } });
    assert.equal(awaitsHealth(), true);
    run(world, world.tasks()[0]!);
    assert.equal(awaitsHealth(), undefined);
  });

  it('lead after every log entry to the tasks that run and are to keep running, and to no others', async () => {
    const kind = fc.constantFrom('scale', 'image', 'fail', 'run', 'drain', 'plan', 'remove');
    const told = fc.array(fc.boolean(), { minLength: 1 });
    const byID = (a: NetworkService, b: NetworkService) => (a.ID < b.ID ? -1 : 1);
    await fc.assert(
      fc.property(fc.array(fc.record({ kind, size: fc.nat(5) }), { maxLength: 40 }), told, (steps, isTold) => {
        const world = new ReconcileHarness();
        world.addNodes(3);
        for (const at of [1, 2, 3]) world.unresponsiveNodes.add(`node${at}`); // what tasks report is said below
        world.commit([{ Action: 'create', Network: network }]);
        const table = new NetworkTable(world.store);
        const news = new RoutePublisher(world.store);
        const node = new DesiredRoutes();
        let at = 0;
        const book = new DnsRecords(table);
        const asker = { networkID: 'net', address: '10.0.255.99' };
        world.store.watch((commit) => {
          table.applyCommit(commit);
          news.recordCommit(commit);
          book.update({ peers: new Map(), networks: table.networks, services: new Map(table.services) });
          assert.deepEqual(table.services, new NetworkTable(world.store).services);
          if (isTold[at++ % isTold.length]) {
            node.applyMessage(complete('Routes', news.takeChanges() ?? {}));
            assert.deepEqual(
              [...node.topology().services.values()].sort(byID),
              [...table.services.values()].sort(byID),
            );
          } else if (isTold[at % isTold.length]) {
            node.applyMessage(complete('Routes', { Full: true, ...news.all() })); // a new session
          }
          const serving = [...world.store.list('Task')].filter(
            ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
          );
          const expected = serving.map((task) => task.NetworksAttachments[0]!.Addresses[0]!.split('/')[0]!).sort();
          assert.deepEqual([...(book.resolve(asker, 'tasks.web')?.addresses ?? [])].sort(), expected);
          for (const task of world.store.list('Task')) {
            const found = book.resolve(asker, `${task.Name}.${task.ID}`)?.addresses.length ?? 0;
            assert.equal(found, serving.includes(task) ? 1 : 0, task.Name);
          }
        });
        world.create('web', 3, onNetwork);
        for (const { kind: what, size } of steps) {
          const tasks = world.tasks();
          const one = tasks[size % Math.max(1, tasks.length)];
          const known = world.store.byName('Service', 'web') !== undefined;
          if (what === 'scale' && known) world.scale('web', size);
          else if (what === 'image' && known) world.setImage('web', `web:${size}`);
          else if (what === 'remove' && known && size === 0) world.removeService('web');
          else if (what === 'drain')
            world.setNode(`node${(size % 3) + 1}`, { Availability: size > 2 ? 'drain' : 'active' });
          else if (what === 'fail' && one?.NodeID) world.report(one, 'failed');
          else if (what === 'run' && one !== undefined && one.NodeID !== '') {
            run(world, one);
          }
          world.plan();
        }
      }),
      { numRuns: scaled(100) },
    );
  });
});
