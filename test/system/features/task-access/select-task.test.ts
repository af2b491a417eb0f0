import assert from 'node:assert/strict';
import { cli } from '../../../helpers/cli.js';
import { containerOf, ExecCluster } from '../../../helpers/exec-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('the task that shoal exec chooses', () => {
  let cluster: ExecCluster;
  before(async () => {
    cluster = await new ExecCluster().start();
    const { backend } = cluster.api;
    backend.addNode({ ID: 'lost', Status: { State: 'down' } }, 'node3').addNode({ ID: 'dotted' }, 'db.example.com');
    backend.engines.set('dotted', cluster.engine.path);
    await cluster.addService('web', {
      ondownnode: { NodeID: 'lost' },
      nothealthy: { Slot: 2, State: 'starting' },
      stopping: { Slot: 3, DesiredState: 'shutdown' },
      replica10: { Slot: 10 },
      replica3: { Slot: 3 },
    });
    await cluster.addService('agent', { onnode2: { Slot: 0 }, dbhost: { Slot: 0, NodeID: 'dotted' } });
    await cluster.addService('shop_db', {
      replaced: { NodeID: 'lost', DesiredState: 'shutdown' },
      crashed: { State: 'failed', DesiredState: 'shutdown' },
    });
    const Status = { State: 'running' as const, ContainerStatus: { ContainerID: containerOf('own') } };
    backend.addTask({ ID: 'attachment', NodeID: 'far', Spec: { Runtime: 'attachment' }, Status });
  });
  after(() => cluster.api.stop());

  for (const [what, reference, task] of [
    ['the healthy one in the lowest slot, on a node that is up', 'web', 'replica3'],
    ['that of a slot', 'web.10', 'replica10'],
    ['the successor while a slot has two', 'web.3', 'replica3'],
    ['one that is not healthy yet, if it is asked for', 'web.2', 'nothealthy'],
    ['that of a global service on a node', 'agent.node2', 'onnode2'],
    ['that on a node whose name has dots', 'agent.db.example.com', 'dbhost'],
    ['that on a node by ID, as service ps shows it', 'agent.far', 'onnode2'],
    ['that with an ID', 'stopping', 'stopping'],
    ['that with the beginning of an ID', 'nothea', 'nothealthy'],
    ['that with the name of a container', 'web.3.stopping', 'stopping'],
  ] as const) {
    it(`is ${what}`, async () => {
      assert.deepEqual(await cluster.exec([reference, 'true']), { code: 0, out: '', err: '' });
      assert.equal(cluster.created.at(-1).container, containerOf(task));
    });
  }

  for (const [what, reference, message] of [
    ['a slot on a node that is down', 'web.1', /web.1 is on node node3, which is down/],
    ['a slot that does not exist', 'web.7', /web.7 has no running task. Running: web.3, web.10, web.2\n/],
    ['a name without its stack, although an ID begins so', 'db', /no such service or task: db. Did you mean shop_db\?/],
    ['a task that has ended', 'crashed', /its state is failed/],
    ['the beginning of several IDs', 'replica', /ambiguous/],
    ['a container that is only attached to a network', 'attachment', /no such service or task/],
    ['a service without a running task', 'shop_db', /no running task.*"shoal run shop_db sh"/],
  ] as const) {
    it(`is none for ${what}`, async () => {
      const { code, err } = await cluster.exec([reference, 'true']);
      assert.match(err, message);
      assert.equal(code, 1);
    });
  }

  it('can be looked for with the command that the error suggests', async () => {
    const { err } = await cluster.exec(['shop_db']);
    assert.match((await cli(cluster, argumentsIn(err, 'service ps'))).out, /shop_db.1 .*Failed/);
  });

  it('is completed by slot or node where a service has several', async () => {
    const names = 'agent agent.db.example.com agent.node2 shop_db web web.1 web.10 web.2 web.3 ';
    assert.equal((await cli(cluster, ['__names', 'replica'])).out, names.replaceAll(' ', '\n'));
  });
});
