import assert from 'node:assert/strict';
import { TestCluster } from '../../../../helpers/manager/dispatcher-cluster.js';

describe('overloaded managers', () => {
  let cluster: TestCluster;
  beforeEach(async () => {
    cluster = await TestCluster.start(2);
  });
  afterEach(() => cluster.stop());

  it('tell each other, keep the session of a node that is silent for 10 s, and still find a lost one', async () => {
    const manager = cluster.managers[0]!;
    const node = await cluster.connected(manager);
    await cluster.commit(Array.from({ length: 64 }, (_, at) => ({ Action: 'create', Node: { ID: `other${at}` } })));
    for (const _ of [1, 2]) {
      cluster.clock.skip(600);
      await cluster.pass(100);
    }
    await cluster.until(() => manager.reports.at(-1)?.HeartbeatMilliseconds === 8_000);
    await cluster.pass(5_000);
    node.isMute = true;
    await cluster.pass(10_000);
    const state = () => manager.store.get('Node', node.id)?.Status?.State;
    assert.deepEqual([state(), node.states.length], ['ready', 1]);
    await cluster.pass(20_000);
    await cluster.until(() => state() === 'down');
  });

  it('get longer to register a node that follows a long heartbeat period', async () => {
    const manager = cluster.managers[0]!;
    const Spec = { Dispatcher: { HeartbeatPeriod: 8e9 } };
    await cluster.commit([{ Action: 'update', Cluster: { ...manager.store.cluster(), Spec } }]);
    const node = await cluster.connected(manager);
    let isRegistering = false;
    cluster.managers[1]!.member.proposer.propose = () => new Promise(() => (isRegistering = true));
    manager.kill();
    await cluster.until(() => isRegistering);
    const states = node.states.length;
    await cluster.pass(19_000);
    assert.equal(node.states.length, states);
    await cluster.pass(3_000);
    assert.equal(node.states[states]?.reason, 'the manager did not answer the registration');
  });

  it('send large assignments in several batches, until every node has its tasks', async () => {
    const manager = cluster.managers[0]!;
    const nodes = [await cluster.connected(manager), await cluster.connected(manager)];
    const taskOf = (at: number) => ({ ID: `task${at}`, NodeID: nodes[at % 2]!.id, DesiredState: 'running' });
    await cluster.commit(Array.from({ length: 2_000 }, (_, at) => ({ Action: 'create', Task: taskOf(at) })));
    await cluster.until(() => nodes.every(({ desired }) => Object.keys(desired).length === 1_000));
  });
});
