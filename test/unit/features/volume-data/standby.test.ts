import assert from 'node:assert/strict';
import { tendCopy } from '../../../../src/features/volume-data/changes/old-copies.js';
import { standbyRules } from '../../../../src/features/volume-data/standby/service-writes.js';
import { replacesTasks } from '../../../../src/manager/reconcile/updates/replaces-tasks.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { copyVolumeName } from '../../../../src/model/volume/copies.js';
import { Store } from '../../../../src/store/store.js';
import { StandbyCluster, volumeOn } from '../../../helpers/standby-cluster.js';

const minute_ms = 60_000;
const asking = (copies: number, interval = '1m') => ({
  'shoal.volume.copies': String(copies),
  'shoal.volume.interval': interval,
});

/** The service db runs on a, and its copies are complete. */
function protectedCluster(copies = 1, nodeIDs?: string[]): StandbyCluster {
  const cluster = new StandbyCluster(nodeIDs);
  cluster.addService('db', asking(copies));
  cluster.endRounds();
  return cluster;
}

const change = (cluster: StandbyCluster, fields: object) => ({
  VolumeChange: { ID: 'change', Volumes: cluster.copies[0]!.Volumes, FromNodeID: 'a', ...fields },
});

function clusterWithReplacedCopy(): StandbyCluster {
  const cluster = protectedCluster();
  cluster.setState('b', 'down');
  cluster.wait(5 * minute_ms);
  cluster.endRounds();
  return cluster;
}

/** Of the node b, which is down. */
function keepsCopyOnReturn(cluster: StandbyCluster): boolean {
  const isKept = () => {
    const copy = cluster.copies.find(({ NodeID }) => NodeID === 'b')!;
    return tendCopy(cluster.store, copy, (at_ms) => at_ms <= cluster.now).length === 0;
  };
  assert.equal(isKept(), true);
  cluster.setState('b', 'ready');
  return isKept();
}

describe('the labels of standby copies', () => {
  it('replace no task, and warn where they have no effect', () => {
    const service = protectedCluster().store.get('Service', 'db')!;
    const spec = service.Spec!;
    assert.equal(
      replacesTasks(service, { ...spec, Labels: { ...asking(3, '9s'), 'shoal.volume.max-pause': '1s' } }),
      false,
    );
    assert.deepEqual(standbyRules.specWarnings!(spec, new Store()), []);
    assert.match(
      standbyRules.specWarnings!({ ...spec, TaskTemplate: null }, new Store())[0]!,
      /mounts no named local volume/,
    );
    const Labels = { 'shoal.volume.interval': '1m' };
    assert.match(standbyRules.specWarnings!({ ...spec, Labels }, new Store())[0]!, /without shoal.volume.copies/);
  });

  it('warn of an interval that leaves no time for the health check', () => {
    const warningsWith = (Healthcheck: object) =>
      standbyRules.specWarnings!(
        complete('ServiceSpec', {
          Labels: asking(2),
          TaskTemplate: { ContainerSpec: { Mounts: [{ Type: 'volume', Source: 'data' }], Healthcheck } },
        }),
        new Store(),
      );
    assert.match(warningsWith({ Test: ['CMD', 'true'] })[0]!, /may never run.* longer than 1m0s/);
    assert.deepEqual([warningsWith({ Interval: 29e9 }), warningsWith({ Test: ['NONE'] })], [[], []]);
  });

  it('give services that share a volume the most copies, the shortest interval and the pause that one names', () => {
    const cluster = new StandbyCluster();
    cluster.addService('db', asking(1, '10s'), 'data');
    cluster.addService('indexer', { ...asking(2, '1h'), 'shoal.volume.max-pause': '2m' }, 'data');
    assert.deepEqual(
      cluster.works.map((work) => [work.PeerNodeID, work.IntervalMilliseconds, work.MaxPauseMilliseconds, work.Rate]),
      ['b', 'c'].map((node) => [node, 10_000, 120_000, 80 * 2 ** 20]),
    );
  });
});

describe('the node of a standby copy', () => {
  it('is up, active, new enough, could run the task and has no volume of that name', () => {
    const cluster = new StandbyCluster(['a', 'down', 'paused', 'barred', 'taken', 'small']);
    cluster.addNode('old', {});
    cluster.setState('down', 'down');
    cluster.update('Node', 'paused', { Spec: { Availability: 'pause' } });
    cluster.create(volumeOn('taken', 'db-data'));
    const [Placement, Resources] = [{ Constraints: ['node.hostname!=barred'] }, { Reservations: { MemoryBytes: 1e9 } }];
    cluster.addService('db', asking(1), 'db-data', { Placement, Resources });
    assert.deepEqual(cluster.shown, []);
    assert.match(
      cluster.problems.join(),
      /^No node can keep a required standby copy .*barred does not meet.*taken has a volume.*small: /,
    );
    const entries = cluster.entries;
    cluster.wait(10 * minute_ms);
    assert.equal(cluster.entries, entries);
    cluster.addNode('fit');
    const Description = { ...cluster.store.get('Node', 'fit')!.Description, Resources: { MemoryBytes: 2e9 } };
    cluster.commit({ Action: 'observe', Node: { ID: 'fit', Description } });
    cluster.wait(10_000);
    assert.deepEqual([cluster.shown, cluster.problems], [['incomplete standby on fit'], []]);
  });

  it('is another for each copy, and a lack of nodes is a problem', () => {
    const cluster = protectedCluster(3);
    assert.deepEqual(cluster.shown, ['standby on b', 'standby on c']);
    cluster.wait(10_000);
    assert.match(cluster.problems.join(), /every other node already has a copy$/);
  });

  it('has the fewest copies, and no node has more than two first fills at once', () => {
    const cluster = new StandbyCluster();
    for (const name of ['one', 'two', 'three', 'four']) cluster.addService(name, asking(1));
    assert.equal(cluster.works.length, 2);
    cluster.endRounds();
    assert.deepEqual(cluster.copies.map(({ NodeID }) => NodeID).sort(), ['b', 'b', 'c', 'c']);
  });

  it('is the one that a move has left the data on, if that sets it aside soon', () => {
    const afterMove = () => {
      const cluster = new StandbyCluster();
      const left = { ID: 'old', Purpose: 'moved' as const, NodeID: 'c', HeirNodeID: 'a', IsInPlace: true };
      cluster.create(
        { VolumeCopy: { ...left, Volumes: [{ Name: 'db-data' }] } },
        { VolumeWork: { ID: 'old.set-aside', Action: 'set-aside' } },
      );
      cluster.addService('db', asking(1));
      return cluster;
    };
    const [quick, stuck] = [afterMove(), afterMove()];
    quick.update('VolumeCopy', 'old', { IsInPlace: false });
    quick.remove('VolumeWork', 'old.set-aside');
    stuck.wait(15_000);
    const ordered = ({ works }: StandbyCluster) => [works.at(-1)!.PeerNodeID, works.at(-1)!.BaseCopyID];
    assert.deepEqual(ordered(quick), ['c', 'old']);
    assert.deepEqual(ordered(stuck), ['b', '']);
  });

  it('keeps its copy fresh after a drain, until another node has a complete one', () => {
    const cluster = protectedCluster();
    cluster.update('Node', 'b', { Spec: { Availability: 'drain' } });
    assert.deepEqual([cluster.shown, cluster.works.length], [['standby on b', 'incomplete standby on c'], 2]);
    cluster.endRounds();
    assert.deepEqual([cluster.shown, cluster.works.length], [['standby on c'], 1]);
  });

  it('is replaced once it has been paused for long, as no task could start there', () => {
    const cluster = protectedCluster();
    cluster.update('Node', 'b', { Spec: { Availability: 'pause' } });
    cluster.wait(5 * minute_ms - 1);
    assert.deepEqual(cluster.shown, ['standby on b']);
    cluster.wait(1);
    cluster.endRounds();
    assert.deepEqual(cluster.shown, ['standby on c']);
  });

  it('is waited for through a short outage, and replaced after a long one', () => {
    const cluster = protectedCluster();
    cluster.setState('b', 'down');
    cluster.wait(4 * minute_ms);
    assert.deepEqual(cluster.shown, ['standby on b']);
    assert.match(cluster.problems.join(), /^b cannot get a new copy of db-data from a; .* 4 min old: b is down$/);
    cluster.setState('b', 'ready');
    cluster.endRounds();
    assert.deepEqual([cluster.shown, cluster.problems], [['standby on b'], []]);
    cluster.setState('b', 'down');
    cluster.wait(5 * minute_ms - 1);
    assert.deepEqual(cluster.shown, ['standby on b']);
    cluster.wait(1);
    assert.deepEqual(cluster.shown, ['standby on b', 'incomplete standby on c']);
    cluster.endRounds();
    assert.deepEqual([cluster.shown, cluster.problems], [['replaced on b', 'standby on c'], []]);
  });

  it('is not waited for again once its copy has been replaced', () => {
    const cluster = clusterWithReplacedCopy();
    cluster.fail(cluster.works[0]!);
    cluster.wait(minute_ms);
    assert.deepEqual(cluster.shown, ['replaced on b', 'standby on c', 'incomplete standby on c']);
  });

  it('removes its replaced copy on its return, unless the volume has been lost meanwhile', () => {
    const [intact, lost] = [clusterWithReplacedCopy(), clusterWithReplacedCopy()];
    for (const node of ['a', 'c']) lost.setState(node, 'down');
    assert.deepEqual([intact, lost].map(keepsCopyOnReturn), [false, true]);
  });
});

describe('the rounds of a standby copy', () => {
  it('date it by their order and what the node has measured, also with another leader, in two entries of the leader', () => {
    const cluster = protectedCluster();
    const { entries } = cluster;
    cluster.wait(minute_ms - 1);
    assert.equal(cluster.works[0]!.Round, 1);
    cluster.wait(7_001);
    cluster.elect();
    cluster.endRounds({ StateAfterMilliseconds: 2_000, PauseMilliseconds: 250 });
    assert.equal(cluster.copies[0]!.StateAt, '2027-01-01T00:01:02.000Z');
    assert.equal(cluster.entries - entries, 2);
    assert.deepEqual(cluster.gaugesOf('db'), [1, 5, 0.25]);
  });

  it('leave it as it is when their freeze fails, say why, and are repeated ever more seldom', () => {
    const cluster = protectedCluster();
    const { StateAt } = cluster.copies[0]!;
    cluster.wait(minute_ms);
    for (const [at, wait_ms] of [5_000, 10_000, 20_000].entries()) {
      cluster.endRounds({ SkippedRounds: at + 1, Err: 'too long' });
      cluster.wait(wait_ms - 1);
      assert.equal(cluster.works[0]!.Round, at + 2);
      cluster.wait(1);
      assert.equal(cluster.works[0]!.Round, at + 3);
    }
    assert.equal(cluster.copies[0]!.StateAt, StateAt);
    assert.match(cluster.problems.join(), /cannot get a new copy.*: too long$/);
  });

  it('let tasks run for as long as they were paused', () => {
    const cluster = protectedCluster();
    cluster.setLabels('db', asking(1, '5s'));
    cluster.wait(25_000);
    cluster.endRounds({ PauseMilliseconds: 20_000 });
    cluster.wait(19_999);
    assert.equal(cluster.works[0]!.Round, 2);
    cluster.wait(1);
    assert.equal(cluster.works[0]!.Round, 3);
  });

  it('are a problem once the copy is older than two intervals and the time of a round', () => {
    const cluster = new StandbyCluster();
    cluster.addService('db', asking(1));
    assert.deepEqual(cluster.gaugesOf('db'), [0, undefined, undefined]);
    cluster.endRounds({ RoundMilliseconds: 3_000 });
    cluster.wait(2 * minute_ms + 3_000);
    assert.deepEqual(cluster.problems, []);
    cluster.wait(1);
    assert.match(cluster.problems.join(), /^The copy of db-data on b is 3 min old/);
  });

  it('wait for a task that is starting, for five minutes at most', () => {
    const cluster = protectedCluster();
    const Task = { ...cluster.store.get('Task', 'db.1')!, ID: 'next', Status: { State: 'starting' as const } };
    cluster.create({ Task });
    cluster.wait(5 * minute_ms - 1);
    assert.equal(cluster.works[0]!.Round, 1);
    cluster.wait(1);
    cluster.endRounds();
    cluster.wait(2 * minute_ms);
    assert.equal(cluster.works[0]!.Round, 2);
    cluster.commit({ Action: 'observe', Task: { ID: 'next', Status: { State: 'running' } } });
    assert.equal(cluster.works[0]!.Round, 3);
  });

  it("follow the cluster's rate without a new copy", () => {
    const cluster = protectedCluster();
    const { ID } = cluster.works[0]!;
    cluster.update('Cluster', 'cluster', { Spec: { Labels: { 'shoal.volume.rate': '1M' } } });
    assert.deepEqual(
      cluster.works.map((work) => [work.ID, work.Rate]),
      [[ID, 2 ** 20]],
    );
  });

  it('go on for a service without tasks', () => {
    const cluster = protectedCluster();
    const VolumeLocation = { ID: 'db-data/db.1', Volume: 'db-data', ServiceName: 'db', Slot: 1, NodeID: 'a' };
    cluster.commit({ Action: 'remove', Kind: 'Task', ID: 'db.1' }, { Action: 'create', VolumeLocation });
    cluster.wait(minute_ms);
    assert.deepEqual([cluster.shown, cluster.works[0]!.Round], [['standby on b'], 2]);
  });
});

describe('a complete standby copy', () => {
  it('outlasts failed work, which is ordered again with backoff, and on another node if it keeps failing', () => {
    const cluster = protectedCluster();
    const { ID } = cluster.copies[0]!;
    for (const [wait_ms, node] of [
      [5_000, 'b'],
      [10_000, 'b'],
      [20_000, 'b'],
      [40_000, 'b'],
      [80_000, 'c'],
      [160_000, 'b'],
    ] as const) {
      cluster.fail(cluster.works[0]!);
      cluster.wait(wait_ms - 1);
      assert.deepEqual([cluster.copies.map((copy) => copy.ID), cluster.works], [[ID], []]);
      assert.match(cluster.problems.join(), /the connection broke$/);
      cluster.wait(1);
      assert.deepEqual(cluster.shown, ['standby on b', `incomplete standby on ${node}`]);
      assert.equal(cluster.works[0]!.BaseCopyID, node === 'b' ? ID : '');
    }
    cluster.endRounds();
    assert.deepEqual([cluster.shown, cluster.problems], [['standby on b'], []]);
    assert.notEqual(cluster.copies[0]!.ID, ID);
  });

  it('is discarded when fewer are asked for, but not while its source is down', () => {
    const cluster = protectedCluster(2);
    cluster.setLabels('db', asking(1));
    assert.deepEqual([cluster.shown, cluster.works.length], [['standby on b'], 1]);
    cluster.setState('a', 'down');
    assert.equal(cluster.store.count('VolumeWork'), 0);
    cluster.setLabels('db', {});
    cluster.wait(60 * minute_ms);
    assert.deepEqual(cluster.shown, ['standby on b']);
    cluster.setState('a', 'ready');
    assert.deepEqual(cluster.shown, []);
  });

  it('is kept after its expiry if a node is reported down before the plan is committed', () => {
    for (const failing of ['a', 'b']) {
      const cluster = clusterWithReplacedCopy();
      cluster.setState('b', 'ready');
      const discard = tendCopy(cluster.store, cluster.copies.find(({ NodeID }) => NodeID === 'b')!, () => true);
      cluster.setState(failing, 'down');
      assert.throws(() => cluster.commit(...discard), new RegExp(`state of node ${failing} changed`));
    }
  });

  it('is discarded only once its own node is up, and so is still there if its volume is lost meanwhile', () => {
    const [intact, lost] = [protectedCluster(), protectedCluster()];
    for (const cluster of [intact, lost]) {
      cluster.setState('b', 'down');
      cluster.setLabels('db', {});
      assert.deepEqual([cluster.shown, cluster.problems], [['standby on b'], []]);
    }
    lost.remove('Volume', 'db-data@a');
    for (const cluster of [intact, lost]) cluster.setState('b', 'ready');
    assert.deepEqual([intact.shown, lost.shown], [[], ['outdated on b']]);
  });

  const losses: Record<string, (cluster: StandbyCluster) => void> = {
    'is missing': (cluster) => cluster.update('Volume', 'db-data@a', { IsMissing: true }),
    'is given up': (cluster) => cluster.update('Volume', 'db-data@a', { IsGivenUp: true }),
    'is removed': (cluster) => cluster.remove('Volume', 'db-data@a'),
    'is created anew': (cluster) =>
      cluster.commit(
        { Action: 'remove', Kind: 'Volume', ID: 'db-data@a' },
        { Action: 'create', ...volumeOn('a', 'db-data', {}, 'new') },
      ),
    'is on a node that is removed': (cluster) => cluster.remove('Node', 'a'),
  };
  for (const [what, lose] of Object.entries(losses)) {
    it(`is kept as outdated, and fed no more, when its volume ${what}`, () => {
      const cluster = protectedCluster();
      const { ID, StateAt } = cluster.copies[0]!;
      lose(cluster);
      assert.ok(cluster.works.every(({ CopyID }) => CopyID !== ID));
      cluster.endRounds();
      cluster.setLabels('db', {});
      assert.deepEqual(
        cluster.copies.map((copy) => [copy.ID, copy.Purpose, copy.StateAt, copy.ExpiresAt]),
        [[ID, 'outdated', StateAt, '']],
      );
    });
  }

  it('is kept as outdated when the next copy is empty', () => {
    const cluster = protectedCluster();
    cluster.fail(cluster.works[0]!);
    cluster.wait(5_000);
    cluster.endRounds({ TotalBytes: 0 });
    assert.deepEqual(cluster.shown, ['outdated on b', 'standby on b']);
  });

  function joinSourceAgain(SuccessorID: string, onLoss = 'wait') {
    const cluster = protectedCluster();
    cluster.update('Cluster', 'cluster', { Spec: { Labels: { 'shoal.volume.on-loss': onLoss } } });
    cluster.setState('a', 'down');
    cluster.addNode('again');
    cluster.update('Node', 'a', { SuccessorID });
    const location = { ID: 'db-data/db.1', Volume: 'db-data', ServiceName: 'db', Slot: 1, TaskIndex: 1_000 };
    cluster.commit(cluster.updateOf('Volume', 'db-data@a', { NodeID: 'again' }), {
      Action: 'create',
      VolumeLocation: { ...location, NodeID: 'again' },
    });
    cluster.remove('Node', 'a');
    return cluster;
  }

  it('follows a source that joins again as another node with proof, or without it under --volume-on-loss start-empty', () => {
    for (const cluster of [joinSourceAgain('again'), joinSourceAgain('', 'start-empty')]) {
      assert.deepEqual(cluster.shown, ['standby on b', 'incomplete standby on b']);
      assert.ok(cluster.copies.every(({ SourceNodeID }) => SourceNodeID === 'again'));
    }
  });

  it('is kept as outdated when its source joins again without proof', () => {
    assert.deepEqual(joinSourceAgain('').shown, ['outdated on b', 'incomplete standby on b']);
  });

  it('does not count while its own volumes are gone, and is not discarded for that', () => {
    const cluster = protectedCluster();
    const { ID, StateAt } = cluster.copies[0]!;
    const name = copyVolumeName(ID, 'db-data');
    cluster.setState('a', 'down');
    cluster.remove('Volume', `${name}@b`);
    assert.deepEqual([cluster.shown, cluster.gaugesOf('db')[0]], [['incomplete standby on b'], 0]);
    assert.match(cluster.copies[0]!.Error, /have disappeared from b/);
    cluster.create(volumeOn('b', name));
    assert.deepEqual([cluster.copies[0]!.StateAt, cluster.copies[0]!.Error], [StateAt, '']);
  });

  it('is fed during a move until its tasks are held, and made anew if the move fails', () => {
    const cluster = protectedCluster();
    cluster.create(change(cluster, { Kind: 'move', ToNodeID: 'c', Phase: 'filling' }));
    assert.equal(cluster.works.length, 1);
    cluster.update('VolumeChange', 'change', { Phase: 'preparing' });
    cluster.wait(minute_ms);
    assert.deepEqual([cluster.shown, cluster.store.count('VolumeWork')], [['standby on b'], 0]);
    cluster.update('VolumeChange', 'change', { Phase: 'failed' });
    assert.deepEqual(cluster.shown, ['standby on b', 'incomplete standby on b']);
  });

  it('is left alone while it is being promoted, whatever happens to its source', () => {
    const cluster = protectedCluster();
    const [copy] = cluster.copies;
    cluster.create(change(cluster, { Kind: 'promotion', ToNodeID: 'b', CopyID: copy!.ID, Phase: 'waiting' }));
    cluster.setLabels('db', {});
    cluster.remove('Node', 'a');
    assert.deepEqual([cluster.copies, cluster.works], [[copy], []]);
  });

  it('is made again when its owner discards it', () => {
    const cluster = protectedCluster(1, ['a', 'b']);
    cluster.update('VolumeCopy', cluster.copies[0]!.ID, { IsDiscarded: true });
    assert.deepEqual([cluster.shown, cluster.works.length], [['incomplete standby on b'], 1]);
  });
});

describe('a standby copy whose first round is not reported', () => {
  function fillingCluster(): StandbyCluster {
    const cluster = new StandbyCluster();
    cluster.addService('db', asking(1));
    return cluster;
  }
  const addParts = (cluster: StandbyCluster) =>
    cluster.create(volumeOn('b', copyVolumeName(cluster.copies[0]!.ID, 'db-data')));

  it('is kept when its volume is lost, since the round may have ended', () => {
    const cluster = fillingCluster();
    addParts(cluster);
    cluster.remove('Node', 'a');
    assert.deepEqual([cluster.shown, cluster.copies[0]?.MayBeNewer], [['incomplete outdated on b'], true]);
  });

  it('is discarded if its node has got nothing, or another node has the data', () => {
    const [empty, moved] = [fillingCluster(), fillingCluster()];
    addParts(moved);
    moved.create(volumeOn('c', 'db-data'));
    for (const cluster of [empty, moved]) cluster.remove('Node', 'a');
    assert.deepEqual([empty.shown, moved.shown], [[], []]);
  });
});

describe('the controller of standby copies', () => {
  it('makes no plan in a cluster without its labels', () => {
    const cluster = new StandbyCluster();
    const { plans } = cluster;
    cluster.addService('db', {});
    cluster.setState('b', 'down');
    cluster.wait(60 * minute_ms);
    assert.equal(cluster.plans, plans);
  });

  it('looks at no task for a round, nor when a task of another service changes', () => {
    const cluster = protectedCluster();
    cluster.addService('other', {});
    const list = cluster.store.list.bind(cluster.store);
    const kinds = new Set<string>();
    Object.assign(cluster.store, { list: (kind: 'Task') => kinds.add(kind) && list(kind) });
    cluster.update('Task', 'other.1', { DesiredState: 'shutdown' });
    cluster.wait(minute_ms);
    cluster.endRounds();
    assert.deepEqual([kinds.has('VolumeCopy'), kinds.has('Task')], [true, false]);
  });
});
