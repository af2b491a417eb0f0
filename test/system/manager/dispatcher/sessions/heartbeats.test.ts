import assert from 'node:assert/strict';
import { Session } from '../../../../../src/manager/dispatcher/sessions/session.js';
import { TestCluster, type TestManager, TestNode } from '../../../../helpers/manager/dispatcher-cluster.js';
import { newClusterFields } from '../../../../helpers/new-cluster.js';

// How fast faults are noticed with a real Raft is in test/simulation/cluster/idle.ts.
describe('heartbeats', () => {
  let cluster: TestCluster;
  let leader: TestManager;
  let follower: TestManager;

  beforeEach(async () => {
    cluster = await TestCluster.start(2);
    [leader, follower] = cluster.managers as [TestManager, TestManager];
    leader.silence_ms.set(follower.nodeID, 0);
  });
  afterEach(() => cluster.stop());

  const fallIdle = () => cluster.pass(15_000);
  const statusOf = ({ id }: TestNode) => leader.store.get('Node', id)?.Status;

  async function beatsWithin(time_ms: number, node: TestNode) {
    const { beatsSent, beatsRequested } = node;
    await cluster.pass(time_ms);
    return { own: node.beatsSent - beatsSent, requested: node.beatsRequested - beatsRequested };
  }

  /** The leader's own node, which has its session with the follower. */
  const leadersNode = () => cluster.connected(follower, { id: leader.nodeID });
  const followersNode = () => cluster.connected(leader, { id: follower.nodeID });

  it('of a worker come when its manager asks, once a second, idle or not', async () => {
    const worker = await cluster.connected(leader);
    await cluster.pass(2_000);
    assert.deepEqual(await beatsWithin(30_000, worker), { own: 0, requested: 30 });
  });

  it("of a manager's node come once in ten seconds while all managers are idle, and every second after a change", async () => {
    const node = await leadersNode();
    await fallIdle();
    assert.deepEqual(await beatsWithin(60_000, node), { own: 6, requested: 0 });
    const { beatsRequested } = node;
    await cluster.runWeb('a', node.id);
    await cluster.until(() => node.beatsRequested > beatsRequested);
    await cluster.pass(2_000);
    assert.deepEqual(await beatsWithin(5_000, node), { own: 0, requested: 5 });
    assert.equal(node.states.length, 1);
  });

  it('do not pause under a leader that does not watch the managers', async () => {
    leader.deliverReport = (report) => ({ ...report, Silence: {} });
    const node = await leadersNode();
    await fallIdle();
    assert.deepEqual(await beatsWithin(10_000, node), { own: 0, requested: 10 });
  });

  it('do not pause if their period is shorter than that of Raft', async () => {
    const Dispatcher = { HeartbeatPeriod: 500e6 };
    await cluster.commit([
      { Action: 'update', Cluster: { ID: 'cluster', ...newClusterFields(), Spec: { Name: 'default', Dispatcher } } },
    ]);
    const node = await leadersNode();
    await fallIdle();
    assert.deepEqual(await beatsWithin(10_000, node), { own: 0, requested: 20 });
  });

  it('are asked for again when the leader misses a manager, whose node stays up if it answers', async () => {
    const node = await followersNode();
    await fallIdle();
    const before = statusOf(node);
    for (let silence_ms = 0; silence_ms <= 6_000; silence_ms += 100) {
      leader.silence_ms.set(follower.nodeID, silence_ms);
      await cluster.pass(100);
    }
    assert.deepEqual([statusOf(node), node.states.length], [before, 1]);
  });

  it('are missed after half a minute if Raft hears a manager whose node is silent', async () => {
    const { clock } = cluster;
    const options = { call: undefined as never, clock, heartbeat_ms: 1_000 };
    const session = new Session('node', 1, { ...options, raftSilence_ms: () => 0 });
    clock.skip(32_999);
    assert.equal(session.hasExpired(1_000), false);
    clock.skip(1);
    assert.equal(session.hasExpired(1_000), true);
  });

  it('of Raft are no answer to a node that is opening a session', async () => {
    await fallIdle();
    const node = new TestNode(cluster, leader.nodeID);
    node.isMute = true;
    cluster.nodes.push(node.start([follower]));
    await cluster.pass(5_100);
    assert.equal(node.states[0]?.connected, false);
  });

  it('count by a shorter period only once the node has answered it', () => {
    const { clock } = cluster;
    const call = { write: () => true } as never;
    const options = { call, clock, heartbeat_ms: 5_000 };
    const session = new Session('node', 1, { ...options, raftSilence_ms: () => undefined });
    clock.skip(5_000);
    session.requestHeartbeat(1_000);
    assert.equal(session.hasExpired(1_000), false);
    session.recordActivity();
    clock.skip(3_000);
    assert.equal(session.hasExpired(1_000), true);
  });

  it('count from the last message of a lost leader on a node that hears nothing more', async () => {
    const node = await followersNode();
    await fallIdle();
    const { beatsSent } = node;
    while (node.beatsSent === beatsSent) await cluster.pass(100);
    await cluster.pass(5_000);
    node.isMute = true;
    follower.lostLeaderSilence_ms = 1_900;
    follower.setLeader(false);
    await cluster.pass(1_200);
    assert.equal(node.states[1]?.reason, 'no heartbeat from the manager');
  });

  it('pause no longer on a node whose report gets no answer', async () => {
    const node = await leadersNode();
    await fallIdle();
    node.isMute = true;
    node.acknowledge();
    await cluster.pass(3_100);
    assert.equal(node.states[1]?.reason, 'no heartbeat from the manager');
  });
});
