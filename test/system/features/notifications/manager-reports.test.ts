import assert from 'node:assert/strict';
import { reportOwnProblems } from '../../../../src/features/notifications/delivery/manager-reports.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { Daemons, initRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { NotifyingCluster } from '../../../helpers/notifications/notifying-cluster.js';
import { RaftGroup } from '../../../helpers/raft/raft-group.js';

describe("a manager's failed backup of the cluster", () => {
  let cluster: NotifyingCluster;
  beforeEach(() => {
    cluster = new NotifyingCluster();
    cluster.world.setNode('node2', { Role: 'manager' });
  });
  afterEach(() => cluster.manager.runner.stop());

  function report(failure: string): Promise<void> {
    const { now, store, proposer } = cluster.world;
    const facts = { managers: new Map(), backup: { since_ms: now, interval_ms: 86_400_000, failure } };
    return reportOwnProblems({ view: store, propose: (one) => proposer.propose(one) }, 'node2', facts, now);
  }
  const reports = () => cluster.world.store.count('ManagerReport');

  it('is not stored without receivers', async () => {
    await report('no space left');
    assert.equal(reports(), 0);
  });

  it('is told by whoever leads, with the name of that manager, and so is its end', async () => {
    const chat = cluster.addReceiver('chat');
    await report('no space left');
    await cluster.pass(15);
    cluster.changeLeader();
    await cluster.pass(60, 60);
    const { index } = cluster.world.store;
    await report('no space left');
    assert.equal(cluster.world.store.index, index);
    await report('');
    await cluster.pass(35, 35);
    assert.deepEqual([chat.story, reports()], [['+backup-failed:node2', '-backup-failed:node2'], 0]);
    const { Message, Details } = chat.taken[0]!.Begun[0]!;
    assert.deepEqual([Message, Details], ['node2: The last backup failed', 'no space left']);
  });

  it('lasts while the manager renews it or is down, and an hour longer', async () => {
    // A heartbeat wakes the leader less often than a chat, which makes this test faster.
    cluster.addReceiver('monitor', { Format: 'heartbeat', Interval: 300e9 });
    for (let round = 0; round < 4; round++) {
      await report('no space left');
      await cluster.pass(1_800, 1_800);
      assert.equal(reports(), 1);
    }
    cluster.world.setNodeState('node2', 'down');
    await cluster.pass(7_200, 7_200);
    cluster.world.setNodeState('node2', 'ready');
    await cluster.pass(3_000, 3_000);
    assert.equal(reports(), 1);
    await cluster.pass(1_200, 1_200);
    assert.equal(reports(), 0);
  });

  it('is forgotten when the node is no longer a manager', async () => {
    cluster.addReceiver('chat');
    await report('no space left');
    cluster.world.setNode('node2', { Role: 'worker' });
    await cluster.pass(3);
    assert.equal(reports(), 0);
  });
});

describe('a daemon whose backups fail', () => {
  it('stores that for the leader', async () => {
    const daemons = new Daemons(new RaftGroup());
    // It looks at its backups once a minute.
    daemons.clock = {
      ...systemClock,
      after: (delay_ms, call) => systemClock.after(delay_ms === 60_000 ? 20 : delay_ms, call),
    };
    try {
      const options = await daemons.options();
      const [directory, passphraseFile] = [`${options.stateDirectory}/backups`, `${options.stateDirectory}/missing`];
      const backups = { directory, passphraseFile, interval_ms: 3_600_000, keep: 1, command: '' };
      const daemon = await daemons.start({ ...options, backups });
      const id = await daemon.init(initRequest());
      const manager = daemon.manager()!;
      await manager.propose({ Operations: [{ Action: 'create', Receiver: { ID: 'chat', Spec: { Name: 'chat' } } }] });
      await eventually(() => manager.view.count('ManagerReport') > 0, 'there is a report');
      assert.match(manager.view.get('ManagerReport', id)!.Problems[0]!.Details, /no such file/);
    } finally {
      await daemons.close();
    }
  });
});
