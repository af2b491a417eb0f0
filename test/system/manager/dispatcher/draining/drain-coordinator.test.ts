import assert from 'node:assert/strict';
import { formerTasks } from '../../../../../src/model/node/restart-window.js';
import { TestCluster, type TestManager, type TestNode } from '../../../../helpers/manager/dispatcher-cluster.js';

describe('a task with a published port that is to stop', () => {
  let cluster: TestCluster;
  let one: TestManager;
  let two: TestManager;
  let owner: TestNode;
  let other: TestNode;

  beforeEach(async () => {
    cluster = await TestCluster.start(2);
    [one, two] = cluster.managers as [TestManager, TestManager];
    owner = await cluster.connected(one);
    other = await cluster.connected(two);
    await cluster.runWeb('a', owner.id);
    await cluster.runWeb('b', other.id);
    await cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: a b'));
    await cluster.pass(4_000); // the managers know of each other by now
    for (const node of [owner, other]) node.acknowledges = false;
  });
  afterEach(() => cluster.stop());

  /** Waits until everything that the managers had to say so far has arrived at the owner, and gives what it was told of the task. */
  const told = async (): Promise<string | undefined> => {
    const marker = `marker ${owner.assignments.length}`;
    await cluster.pass(1_000);
    await cluster.commit([
      { Action: 'create', Task: { ID: marker, ServiceID: 's', NodeID: owner.id, DesiredState: 'running' } },
    ]);
    await cluster.until(() => marker in owner.desired);
    return owner.desired.a;
  };
  const routedAway = () => cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: b'));

  it('is told to stop only when no node of any manager sends it new connections', async () => {
    await cluster.shutDown('a');
    await routedAway();
    assert.equal(await told(), 'running');
    owner.acknowledge();
    assert.equal(await told(), 'running');
    other.acknowledge();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('is not told to stop in a new session of its node before the node has applied its routes', async () => {
    two.member.hold(); // its nodes lag, so the task waits
    await cluster.shutDown('a');
    await cluster.until(() => owner.routed[0] === 'tcp/8080: b');
    owner.acknowledge();
    two.member.release();
    owner.session.stop();
    await cluster.until(() => other.routed[0] === 'tcp/8080: b');
    other.acknowledge();
    await cluster.pass(1_000);
    const again = cluster.addTwin(owner, one);
    again.acknowledges = false;
    await cluster.until(() => again.assignments.length > 0);
    assert.equal(again.desired.a, 'running');
    again.acknowledge();
    await cluster.until(() => again.desired.a === 'shutdown');
  });

  it('waits for connections that are open on any node', async () => {
    await cluster.shutDown('a');
    await routedAway();
    owner.acknowledge(['a']);
    other.acknowledge(['a']);
    assert.equal(await told(), 'running');
    owner.acknowledge();
    assert.equal(await told(), 'running');
    other.acknowledge();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('waits for a restarted node that is back at another manager, whose report of it has not arrived', async () => {
    const restarts = await cluster.connected(one);
    restarts.session.stop();
    await cluster.shutDown('a');
    await routedAway();
    owner.acknowledge();
    other.acknowledge();
    assert.equal(await told(), 'running');
    two.deliverReport = () => undefined;
    const back = cluster.addTwin(restarts, two);
    back.acknowledges = false;
    await cluster.until(() => back.routes.length > 0);
    assert.equal(await told(), 'running');
    two.deliverReport = (report) => report;
    back.acknowledges = true;
    back.acknowledge();
    await cluster.pass(1_500);
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('waits for connections that a node has from its former daemon; tasks that leave rotation later do not', async () => {
    await cluster.runWeb('c', owner.id);
    await cluster.shutDown('a');
    await cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: b c'));
    owner.acknowledge();
    other.acknowledge([formerTasks]);
    assert.equal(await told(), 'running');
    await cluster.shutDown('c');
    await routedAway();
    owner.acknowledge();
    other.acknowledge([formerTasks]);
    await cluster.until(() => owner.desired.c === 'shutdown');
    assert.equal(await told(), 'running');
    other.acknowledge();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('waits no longer than its stop grace period', async () => {
    await cluster.runWeb('c', owner.id, { StopGracePeriod: 20e9 });
    await cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: a b c'));
    await cluster.shutDown('c');
    await cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: a b'));
    await cluster.pass(18_000);
    await told();
    assert.equal(owner.desired.c, 'running');
    await cluster.pass(3_000);
    await cluster.until(() => owner.desired.c === 'shutdown');
  });

  it('waits for a manager that is behind, whose nodes have outdated routes', async () => {
    two.member.hold();
    await cluster.shutDown('a');
    await cluster.until(() => owner.routed[0] === 'tcp/8080: b');
    owner.acknowledge();
    assert.equal(await told(), 'running');
    two.member.release();
    await cluster.until(() => other.routed[0] === 'tcp/8080: b');
    other.acknowledge();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('does not wait for nodes whose session is lost', async () => {
    await cluster.shutDown('a');
    await routedAway();
    owner.acknowledge();
    assert.equal(await told(), 'running');
    other.isMute = true;
    for (let tries = 0; owner.desired.a !== 'shutdown'; tries++) {
      assert.ok(tries < 8, 'the task waits for a node that is gone');
      await cluster.pass(1_000);
    }
  });

  it('does not wait for a lost manager, whose nodes have connected elsewhere', async () => {
    two.kill();
    other.acknowledges = true;
    await cluster.until(() => other.manager === one.nodeID);
    await cluster.shutDown('a');
    await routedAway();
    owner.acknowledge();
    for (let tries = 0; owner.desired.a !== 'shutdown'; tries++) {
      assert.ok(tries < 8, 'the task waits for a manager that is gone');
      await cluster.pass(1_000);
    }
  });

  it('is sent as running to a node that reconnects while it drains', async () => {
    await cluster.shutDown('a');
    await routedAway();
    one.setLeader(false);
    await cluster.pass(2_000);
    await cluster.until(() => owner.manager === two.nodeID && owner.assignments.at(-1)?.Full === true);
    const desired = () => owner.desired.a;
    assert.equal(desired(), 'running');
    owner.acknowledge();
    other.acknowledge();
    for (let tries = 0; desired() !== 'shutdown'; tries++) {
      assert.ok(tries < 30, 'the task is never told to stop');
      await cluster.pass(500);
    }
  });

  it('is told to stop at once when it has no published port', async () => {
    await cluster.commit([
      {
        Action: 'create',
        Task: { ID: 'quiet', ServiceID: 's', NodeID: owner.id, DesiredState: 'running', Status: { State: 'running' } },
      },
    ]);
    await cluster.until(() => owner.desired.quiet === 'running');
    await cluster.shutDown('quiet');
    await cluster.until(() => owner.desired.quiet === 'shutdown');
  });

  it('gets no connections from any node once it is reported as failed', async () => {
    owner.session.report([
      {
        taskID: 'a',
        status: { ...one.store.get('Task', 'a')!.Status!, State: 'failed', Addresses: [] },
      },
    ]);
    await cluster.until(() => other.routed[0] === 'tcp/8080: b');
  });
});
