import assert from 'node:assert/strict';
import { TestCluster } from '../../../../helpers/manager/dispatcher-cluster.js';

describe('overloaded managers', () => {
  let cluster: TestCluster;
  beforeEach(async () => {
    cluster = await TestCluster.start(2);
  });
  afterEach(() => cluster.stop());

  async function overload() {
    const manager = cluster.managers[0]!;
    const node = await cluster.connected(manager);
    await cluster.commit(Array.from({ length: 64 }, (_, at) => ({ Action: 'create', Node: { ID: `other${at}` } })));
    for (const _ of [1, 2]) {
      cluster.clock.skip(600);
      await cluster.pass(100);
    }
    await cluster.until(() => manager.reports.at(-1)?.HeartbeatMilliseconds === 8_000);
    await cluster.pass(5_000);
    return { manager, node };
  }

  it('keep the session of a node that is silent for 10 s, and still find a lost one', async () => {
    const { manager, node } = await overload();
    node.isMute = true;
    await cluster.pass(10_000);
    const state = () => manager.store.get('Node', node.id)?.Status?.State;
    assert.deepEqual([state(), node.states.length], ['ready', 1]);
    await cluster.pass(20_000);
    await cluster.until(() => state() === 'down');
  });

  for (const fault of ['is silent', 'has no leader']) {
    it(`are left as soon as ever by a node with leases, when its own ${fault}`, async () => {
      const { manager, node } = await overload();
      const answered = node.beatsAnswered;
      node.session.send({ LeaseRequest: {} });
      await cluster.until(() => node.beatsAnswered > answered);
      if (fault === 'is silent') node.isMute = true;
      else manager.setLeader(false);
      await cluster.pass(3_200);
      await cluster.until(() => node.states.some(({ connected }) => !connected));
    });
  }

  it('wait for the nodes of a lost manager by the period that those follow, though it has shrunk since', async () => {
    const lost = cluster.managers[1]!;
    const node = await cluster.connected(lost);
    const { manager } = await overload();
    await cluster.pass(10_000);
    node.isMute = true;
    lost.kill();
    manager.silence_ms.set(lost.nodeID, 60_000);
    const state = () => manager.store.get('Node', node.id)?.Status?.State;
    await cluster.pass(30_000);
    assert.equal(state(), 'ready');
    await cluster.pass(10_000);
    await cluster.until(() => state() === 'down');
  });

  it('send large assignments in several batches, until every node has its tasks', async () => {
    const manager = cluster.managers[0]!;
    const nodes = [await cluster.connected(manager), await cluster.connected(manager)];
    const taskOf = (at: number) => ({ ID: `task${at}`, NodeID: nodes[at % 2]!.id, DesiredState: 'running' as const });
    await cluster.commit(Array.from({ length: 2_000 }, (_, at) => ({ Action: 'create', Task: taskOf(at) })));
    await cluster.until(() => nodes.every(({ desired }) => Object.keys(desired).length === 1_000));
  });
});
