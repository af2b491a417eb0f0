import assert from 'node:assert/strict';
import { notificationsStatus } from '../../../../src/features/notifications/status.js';
import { type FakeReceiver, NotifyingCluster } from '../../../helpers/notifications/notifying-cluster.js';

const gaps_s = ({ requests }: FakeReceiver) =>
  requests.slice(1).map(({ at_s }, before) => Math.round(at_s - requests[before]!.at_s));

describe('requests to receivers', () => {
  let cluster: NotifyingCluster;
  beforeEach(() => {
    cluster = new NotifyingCluster();
  });
  afterEach(() => cluster.manager.runner.stop());

  const problems = () => notificationsStatus.problems!(cluster.world.store, cluster.world.now);

  describe('that are down', () => {
    let chat: FakeReceiver;
    beforeEach(() => {
      chat = cluster.addReceiver('chat');
      chat.answer = { status: 503 };
      cluster.world.setNodeState('node1', 'down');
    });

    it('are repeated at growing intervals, with the same message and without writes', async () => {
      await cluster.pass(15);
      const { index } = cluster.world.store;
      await cluster.pass(920, 920);
      assert.deepEqual(gaps_s(chat), [5, 10, 20, 40, 80, 160, 300, 300]);
      assert.equal(new Set(chat.requests.map(({ body }) => body)).size, 1);
      assert.equal(cluster.world.store.index, index);
    });

    it('obey Retry-After, also under the next leader', async () => {
      chat.answer = { status: 429, headers: { 'retry-after': '120' } };
      await cluster.pass(20);
      chat.answer = {};
      cluster.changeLeader();
      await cluster.pass(130, 130);
      assert.deepEqual(gaps_s(chat), [120]);
    });

    it('wait an hour at most, and not at all once the receiver is changed', async () => {
      chat.answer = { status: 429, headers: { 'retry-after': '999999' } };
      await cluster.pass(20);
      const { NotBefore, FailingSince } = cluster.delivery('chat');
      assert.equal(Date.parse(NotBefore) - Date.parse(FailingSince), 3_600_000);
      chat.answer = {};
      cluster.changeReceiver('chat', { URL: 'https://chat.test/other' });
      await cluster.pass(1);
      assert.deepEqual(chat.story, ['+node-down:node1']);
    });

    it('delay neither other receivers nor tasks, however many hang', async () => {
      const hanging = Array.from({ length: 12 }, (_, at) => cluster.addReceiver(`hanging${at}`));
      for (const receiver of hanging) receiver.answer = 'hangs';
      const pager = cluster.addReceiver('pager');
      await cluster.manager.clock.advanceUntil(() => hanging[0]!.requests.length > 0);
      assert.deepEqual(pager.story, ['+node-down:node1']);
      cluster.world.create('web', 2);
      await cluster.pass(0.1);
      assert.equal(cluster.world.tasks('web').length, 2);
    });

    it('are a problem after a minute, of which only the other receivers are told', async () => {
      const pager = cluster.addReceiver('pager');
      await cluster.pass(65, 5);
      assert.deepEqual(problems(), []);
      const gauges = notificationsStatus.metrics!.shoal_receiver_failing!.read(cluster.world.store, cluster.world.now);
      assert.deepEqual(gauges, [
        [1, { receiver: cluster.world.store.byName('Receiver', 'chat')!.ID }],
        [0, { receiver: cluster.world.store.byName('Receiver', 'pager')!.ID }],
      ]);
      await cluster.pass(25, 5);
      assert.deepEqual(
        problems().map(({ Message, Details, Command }) => [Message, Details.split(': ')[1], Command]),
        [['Notifications do not reach chat', 'HTTP 503', 'shoal notify test chat']],
      );
      chat.answer = {};
      await cluster.pass(180, 60);
      assert.deepEqual(problems(), []);
      assert.deepEqual(chat.story, ['+node-down:node1']);
      assert.deepEqual(pager.story, ['+node-down:node1', '+receiver-failing:chat', '-receiver-failing:chat']);
    });

    it('bring what has happened meanwhile in one more message', async () => {
      await cluster.pass(20, 20);
      cluster.world.setNodeState('node2', 'down');
      await cluster.pass(20, 20);
      for (const node of ['node1', 'node2']) cluster.world.setNodeState(node, 'ready');
      cluster.world.setNodeState('node3', 'down');
      await cluster.pass(60, 60);
      chat.answer = {};
      await cluster.pass(200, 200);
      assert.deepEqual(chat.story, ['+node-down:node1', '+node-down:node3 -node-down:node1 -node-down:node2']);
    });

    it('leave a bounded state, and a true count', async () => {
      await cluster.pass(20, 20);
      const names = Array.from({ length: 600 }, (_, at) => `lost${at}`);
      for (const name of names) cluster.world.addNode(name, { Status: { State: 'down' } });
      await cluster.pass(14, 14);
      for (const name of names) cluster.world.removeNode(name);
      await cluster.pass(34, 34);
      assert.equal(cluster.delivery('chat').Problems.length, 501);
      chat.answer = {};
      await cluster.pass(60, 60);
      const { Over, MoreOver, Open } = chat.taken[1]!;
      assert.deepEqual([Over.length, MoreOver, Open, chat.taken.length], [20, 580, 1, 2]);
    });
  });

  describe('of heartbeats', () => {
    let monitor: FakeReceiver;
    beforeEach(async () => {
      monitor = cluster.addReceiver('monitor', { Format: 'heartbeat', Interval: 30e9 });
      await cluster.pass(1);
    });

    it('come at once and then at the interval, whatever the problems, and only the first is stored', async () => {
      cluster.world.setNodeState('node1', 'down');
      await cluster.pass(1);
      const { index } = cluster.world.store;
      await cluster.pass(100, 100);
      assert.deepEqual([gaps_s(monitor), cluster.world.store.index], [[30, 30, 30], index]);
    });

    it('come only from the leader, and from a new one at once', async () => {
      cluster.manager.follow();
      await cluster.pass(100, 100);
      assert.equal(monitor.requests.length, 1);
      cluster.changeLeader();
      await cluster.pass(0.1);
      assert.equal(monitor.requests.length, 2);
    });

    it('are repeated sooner after a failure, never later, and are a problem until one succeeds', async () => {
      monitor.answer = { status: 500 };
      await cluster.pass(130, 130);
      assert.deepEqual(gaps_s(monitor), [30, 5, 10, 20, 30, 30]);
      assert.equal(problems()[0]?.Message, 'Heartbeats do not reach monitor');
      monitor.answer = {};
      await cluster.pass(30, 30);
      assert.deepEqual(problems(), []);
    });
  });
});
