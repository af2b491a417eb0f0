import assert from 'node:assert/strict';
import { createNotificationController } from '../../../../src/features/notifications/controller.js';
import { describeNotifications } from '../../../../src/features/notifications/inspect.js';
import type { Service } from '../../../../src/model/api-types.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { NodeAvailability } from '../../../../src/model/types.js';
import { type FakeReceiver, NotifyingCluster } from '../../../helpers/notifications/notifying-cluster.js';

describe('what receivers are told', () => {
  let cluster: NotifyingCluster;
  let chat: FakeReceiver;
  beforeEach(async () => {
    cluster = new NotifyingCluster();
    chat = cluster.addReceiver('chat');
    await cluster.pass(1);
  });
  afterEach(() => cluster.manager.runner.stop());

  const down = (node = 'node1') => cluster.world.setNodeState(node, 'down');
  const up = (node = 'node1') => cluster.world.setNodeState(node, 'ready');
  const never = { RestartPolicy: { Condition: 'none' } };
  const nowhere = { Placement: { Constraints: ['node.labels.none==x'] } };
  const off = { 'shoal.notify': 'off' };

  /** A warning in the last ten days, and an error in the last. */
  function endCertificateIn(days: number): void {
    const CertificateExpiry = new Date(cluster.world.now + days * 86_400_000).toISOString();
    cluster.world.commit([{ Action: 'update', Node: { ...cluster.world.node('node2'), CertificateExpiry } }]);
  }

  it('is nothing while all is well, and nothing is written', async () => {
    const { index } = cluster.world.store;
    await cluster.pass(120, 30);
    assert.deepEqual([chat.requests, cluster.world.store.index], [[], index]);
  });

  it('is a problem once it has lasted ten seconds, and its end once it has stayed away for thirty', async () => {
    down();
    await cluster.pass(9);
    assert.deepEqual(chat.story, []);
    await cluster.pass(4);
    assert.deepEqual(chat.story, ['+node-down:node1']);
    await cluster.pass(47);
    up();
    await cluster.pass(27);
    assert.equal(chat.story.length, 1);
    await cluster.pass(4);
    assert.deepEqual(chat.story, ['+node-down:node1', '-node-down:node1']);

    const [begun, over] = chat.taken;
    const { Message, Command, Facts } = begun!.Begun[0]!;
    assert.deepEqual([Message, Command, Facts.node], ['node1 is down', 'systemctl status shoal', 'node1']);
    const { Since, Until } = over!.Over[0]!;
    assert.ok(Math.abs(Date.parse(Until) - Date.parse(Since) - 60_000) <= 2_000, `${Since} to ${Until}`);
    assert.deepEqual([begun!.Open, over!.Open], [1, 0]);
  });

  it('is not what lasts only a moment', async () => {
    down();
    await cluster.pass(6);
    up();
    await cluster.pass(90, 10);
    assert.deepEqual(chat.requests, []);
  });

  it('is a second writer on the data of a task, even if it lasts only a moment', async () => {
    const { world } = cluster;
    const Mounts = [{ Type: 'volume', Source: 'data', Target: '/data' }];
    world.create('db', 1, { TaskTemplate: { ContainerSpec: { Image: 'db', Mounts } } });
    await cluster.pass(5);
    const { ID, NodeID } = world.running()[0]!;
    for (const Limitations of [[{ Code: 'second-writer', Subjects: [`${ID} old-db-1 data`] }], []]) {
      const Description = { ...world.node(NodeID).Description, Limitations };
      world.commit([{ Action: 'observe', Node: { ID: NodeID, Description } }]);
      await cluster.pass(3);
    }
    assert.match(chat.story.join(), /^\+second-writer/);
  });

  it('is one message for a lost node with 200 tasks, and one for its return', async () => {
    const TaskTemplate = { Placement: { Constraints: ['node.hostname==node1'] } };
    for (let at = 0; at < 20; at++) cluster.world.create(`web${at}`, 10, { TaskTemplate });
    await cluster.pass(5);
    assert.equal(cluster.world.running().length, 200);
    down();
    await cluster.pass(120, 10);
    assert.equal(chat.taken.length, 1);
    assert.deepEqual(
      chat.taken[0]!.Begun.map(({ Code, Facts }) => [Code, Facts.tasks]),
      [
        ['node-down', undefined],
        ['tasks-waiting', '200'],
      ],
    );
    up();
    await cluster.pass(120, 5);
    assert.deepEqual([chat.taken.length, chat.taken[1]!.Over.length, chat.taken[1]!.Open], [2, 2, 0]);
  });

  it('counts most of 200 services that have failed with their node, and names the node first', async () => {
    const TaskTemplate = { ...never, Placement: { Constraints: ['node.hostname==node1'] } };
    for (let at = 0; at < 200; at++) cluster.world.create(`web${at}`, 1, { TaskTemplate });
    await cluster.pass(3);
    down();
    await cluster.pass(180, 30); // they are given up after two minutes
    const late = cluster.addReceiver('late');
    await cluster.pass(3);
    const counts = ({ taken }: FakeReceiver) =>
      taken.map(({ Begun, MoreBegun, Open }) => `${Begun[0]!.Code}, ${Begun.length}+${MoreBegun} of ${Open}`);
    assert.deepEqual(counts(chat), ['node-down, 1+0 of 1', 'service-failed, 20+180 of 201']);
    assert.deepEqual(counts(late), ['node-down, 20+181 of 201']);
  });

  it('gathers what begins within ten seconds, and leaves half a minute between messages', async () => {
    down('node1');
    await cluster.pass(8);
    down('node2');
    await cluster.pass(14);
    down('node3');
    await cluster.pass(60);
    assert.deepEqual(chat.story, ['+node-down:node1 +node-down:node2', '+node-down:node3']);
    assert.ok(chat.requests[1]!.at_s - chat.requests[0]!.at_s >= 30);
  });

  it('is one message for a problem that comes and goes, although it never lasts ten seconds', async () => {
    for (let round = 0; round < 30; round++) {
      endCertificateIn(5);
      await cluster.pass(5, 5);
      endCertificateIn(50);
      await cluster.pass(15, 15);
    }
    assert.deepEqual(chat.story, ['+node-certificate-ends:node2']);
    await cluster.pass(30, 30);
    assert.deepEqual(chat.story.slice(1), ['-node-certificate-ends:node2']);
  });

  it('waits longer for the end each time that a problem comes back, whoever leads', async () => {
    for (let round = 0; round < 10; round++) {
      endCertificateIn(5);
      await cluster.pass(60, 60);
      endCertificateIn(50);
      await cluster.pass(70, 70);
      cluster.changeLeader();
    }
    const signs = () => chat.story.map((line) => line[0]).join('');
    assert.equal(signs(), '+-+');
    await cluster.pass(125, 125);
    assert.equal(signs(), '+-+-');
  });

  it('has a warning again when it becomes an error, but not the way back', async () => {
    for (const days of [5, 0.5, 5, 0.5]) {
      endCertificateIn(days);
      await cluster.pass(60, 60);
    }
    assert.deepEqual(
      chat.taken.map(({ Begun }) => Begun[0]!.Severity),
      ['warning', 'error'],
    );
  });

  it('is only errors for a receiver that wants no warnings', async () => {
    const pager = cluster.addReceiver('pager', { Severity: 'error' });
    endCertificateIn(5);
    down();
    await cluster.pass(60, 60);
    assert.deepEqual(pager.story, ['+node-down:node1']);
    assert.deepEqual(chat.story, ['+node-down:node1 +node-certificate-ends:node2']);
  });

  it('is what is open, for a receiver that is added later', async () => {
    down();
    await cluster.pass(60, 60);
    const late = cluster.addReceiver('late');
    await cluster.pass(3);
    assert.deepEqual([late.story, chat.story], [['+node-down:node1'], ['+node-down:node1']]);
  });

  it('has a shared problem again when it spreads to another service, once for each, whoever leads', async () => {
    cluster.world.create('stuck', 1, { TaskTemplate: nowhere });
    await cluster.pass(60, 10);
    cluster.world.create('quiet', 1, { Labels: off, TaskTemplate: nowhere });
    cluster.world.create('brief', 1, { TaskTemplate: nowhere });
    await cluster.pass(6);
    cluster.world.removeService('brief');
    await cluster.pass(60, 10);
    for (let round = 0; round < 3; round++) {
      cluster.world.create('web', 1, { TaskTemplate: nowhere });
      await cluster.pass(60, 10);
      cluster.world.removeService('web');
      cluster.changeLeader();
      await cluster.pass(60, 10);
    }
    const named = () => chat.taken.flatMap(({ Begun }) => Begun.map(({ Facts }) => Facts.services));
    assert.deepEqual(named(), ['stuck', 'quiet,stuck,web']);
    await cluster.pass(33 * 60, 33 * 60);
    cluster.world.create('web', 1, { TaskTemplate: nowhere });
    await cluster.pass(20, 10);
    assert.equal(named().length, 3);
  });

  it('is not that tasks wait no longer while they wait for another reason', async () => {
    cluster.world.create('web', 1, { TaskTemplate: nowhere });
    await cluster.pass(60, 10);
    for (const node of ['node1', 'node2', 'node3']) cluster.world.setNode(node, { Availability: 'pause' });
    await cluster.pass(90, 10);
    cluster.changeLeader();
    await cluster.pass(90, 10);
    const signs = () => chat.story.map((line) => line.replace(/tasks-waiting:\S+/g, ''));
    assert.deepEqual(signs(), ['+', '+']);
    cluster.world.removeService('web');
    await cluster.pass(60, 10);
    assert.deepEqual(signs(), ['+', '+', '- -']);
  });

  it('is the end of a shared problem although one of its services waits as it did before', async () => {
    const setAll = (Availability: NodeAvailability) => {
      for (const node of ['node1', 'node2', 'node3']) cluster.world.setNode(node, { Availability });
    };
    cluster.world.create('stuck', 1, { TaskTemplate: nowhere });
    await cluster.pass(60, 10);
    setAll('pause');
    cluster.world.create('web', 1);
    await cluster.pass(90, 10);
    setAll('active');
    await cluster.pass(60, 10);
    const named = chat.taken.map(({ Begun, Over }) => [...Begun, ...Over].map(({ Facts }) => Facts.services).join(' '));
    assert.deepEqual([named, chat.taken[2]!.Open], [['stuck', 'stuck,web', 'stuck,web'], 1]);
  });

  it('is not that tasks fail no longer once their service is given up', async () => {
    cluster.world.taskOutcome = () => 'failed';
    cluster.world.create('web', 1, { TaskTemplate: { RestartPolicy: { Delay: 20e9, MaxAttempts: 2 } } });
    await cluster.pass(240, 2);
    const codes = () => chat.story.map((line) => line.replace(/:\S+/g, ''));
    assert.deepEqual(codes(), ['+tasks-failing', '+service-failed']);
    cluster.world.removeService('web');
    await cluster.pass(60, 10);
    assert.deepEqual(codes().slice(2), ['-service-failed -tasks-failing']);
  });

  it('has long texts cut', async () => {
    cluster.world.unresponsiveNodes.add('node1').add('node2').add('node3');
    cluster.world.create('web', 1, { TaskTemplate: never });
    await cluster.pass(1);
    cluster.world.report(cluster.world.tasks()[0]!, 'failed', { Err: 'ü'.repeat(3_000) });
    await cluster.pass(15);
    assert.match(chat.taken[0]!.Begun[0]!.Details, /^ü{400,500}…$/);
  });

  describe('of a service with shoal.notify=off', () => {
    it('is none of its own problems, but those that it shares', async () => {
      cluster.world.taskOutcome = () => 'failed';
      cluster.world.create('quiet', 1, { Labels: off, TaskTemplate: never });
      cluster.world.create('stuck', 1, { Labels: off, TaskTemplate: nowhere });
      await cluster.pass(60, 5);
      assert.deepEqual(chat.story, []);
      cluster.world.create('web', 1, { TaskTemplate: nowhere });
      await cluster.pass(15);
      assert.deepEqual(
        chat.taken.flatMap(({ Begun }) => Begun.map(({ Facts }) => Facts.services)),
        ['stuck,web'],
      );
    });

    it('is not a shared problem that has become its own while it waited for a message', async () => {
      down();
      await cluster.pass(13);
      cluster.world.create('stuck', 1, { Labels: off, TaskTemplate: nowhere });
      cluster.world.create('web', 1, { TaskTemplate: nowhere });
      await cluster.pass(18);
      cluster.world.removeService('web');
      await cluster.pass(60, 10);
      assert.deepEqual(chat.story, ['+node-down:node1']);
    });

    it('is the true end of what was told before', async () => {
      cluster.world.create('web', 1, { TaskTemplate: nowhere });
      await cluster.pass(15);
      cluster.world.update('web', (spec) => Object.assign(spec, { Labels: off }));
      await cluster.pass(90, 30);
      assert.equal(chat.taken.length, 1);
      cluster.world.removeService('web');
      await cluster.pass(40, 5);
      assert.equal(chat.taken[1]?.Over[0]?.Code, 'tasks-waiting');
    });

    it('shows in service inspect', () => {
      const lines = (Labels: object) => describeNotifications({ Spec: { Labels } } as Service);
      assert.deepEqual([lines(off), lines({})], [['Notifications:\toff'], []]);
    });
  });

  describe('when the leader changes', () => {
    it('is nothing twice, and nothing as over that lasts', async () => {
      down();
      for (let round = 0; round < 5; round++) {
        await cluster.pass(45, 45);
        cluster.changeLeader();
      }
      up();
      await cluster.pass(20, 20);
      cluster.changeLeader();
      await cluster.pass(60, 60);
      assert.deepEqual(chat.story, ['+node-down:node1', '-node-down:node1']);
      assert.equal(chat.requests.length, 2);
    });

    it('is the same message again if its outcome was not stored', async () => {
      chat.answer = 'hangs';
      down();
      await cluster.manager.clock.advanceUntil(() => chat.requests.length === 1);
      chat.answer = {};
      cluster.changeLeader();
      await cluster.pass(90, 30);
      const [first, second, ...more] = chat.requests;
      assert.ok(first!.message?.ID);
      assert.deepEqual([second!.message, second!.body, more], [first!.message, first!.body, []]);
      assert.equal(cluster.delivery('chat').FailingSince, '');
    });
  });

  it('is not sent before it is stored, nor again because its outcome could not be stored at once', async () => {
    const refuse = () =>
      cluster.manager.failures.push(...Array.from({ length: 20 }, () => new ShoalError('unavailable', 'no quorum')));
    down();
    await cluster.pass(9);
    refuse();
    await cluster.manager.clock.advanceUntil(() => cluster.manager.failures.length === 1);
    assert.equal(chat.requests.length, 0);
    await cluster.manager.clock.advanceUntil(() => chat.requests.length === 1);
    refuse();
    await cluster.pass(60, 60);
    assert.deepEqual([chat.story, cluster.delivery('chat').Pending], [['+node-down:node1'], null]);
  });

  it('is not early because the clock jumps', async () => {
    down();
    await cluster.pass(4);
    cluster.manager.setClock(3_600_000);
    await cluster.pass(3);
    assert.deepEqual(chat.story, []);
    await cluster.pass(10);
    up();
    cluster.manager.setClock(0);
    await cluster.pass(35);
    assert.deepEqual(chat.story, ['+node-down:node1', '-node-down:node1']);
  });

  it('leaves nothing behind of a receiver that is removed, and no timer', async () => {
    cluster.world.commit([{ Action: 'remove', Kind: 'Receiver', ID: 'chat' }]);
    await cluster.pass(1);
    assert.equal(cluster.world.store.count('Delivery'), 0);
    const controller = createNotificationController({ askWeb: () => assert.fail(), raftStatus: () => assert.fail() })!;
    const plan = controller.plan(cluster.world.store, cluster.world.now, { below: () => assert.fail() });
    assert.deepEqual([plan.transactions, plan.wakeAt], [[], undefined]);
  });
});
