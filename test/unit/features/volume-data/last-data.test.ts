import assert from 'node:assert/strict';
import { advanceChange } from '../../../../src/features/volume-data/changes/advance.js';
import { tendCopy } from '../../../../src/features/volume-data/changes/old-copies.js';
import { buildLabels } from '../../../../src/model/feature-level.js';
import { trash_ms } from '../../../../src/model/trash.js';
import type {
  ChangePhase,
  NodeState,
  OperationInit,
  VolumeChangeInit,
  VolumeCopyInit,
  WorkState,
} from '../../../../src/model/types.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

const now = Date.parse('2027-01-01T00:00:00Z');
const Time = new Date(now).toISOString();
const Volumes = [{ Name: 'data', Driver: 'local' }];

const node = (ID: string, State: NodeState, Hostname = ID) => ({
  Node: { ID, Description: { Hostname, Engine: { Labels: buildLabels() } }, Status: { State } },
});
const volume = (NodeID: string, fields = {}) => ({
  Volume: { ID: NodeID, NodeID, Description: Volumes[0], ...fields },
});
const work = (action: string, State: WorkState) => ({ VolumeWork: { ID: `move.${action}`, Status: { State } } });
const move = (Phase: ChangePhase, fields: VolumeChangeInit = {}) => ({
  VolumeChange: { ID: 'move', CopyID: 'copy', Volumes, FromNodeID: 'a', ToNodeID: 'b', Phase, ...fields },
});
const oldCopy = (fields: VolumeCopyInit = {}) => ({
  VolumeCopy: { ID: 'old', Purpose: 'moved' as const, NodeID: 'a', Volumes, ExpiresAt: Time, ...fields },
});

function clusterWith(...objects: OperationInit[]) {
  const local = new LocalProposer();
  const { store } = local;
  const all = [{ Cluster: { ID: 'c', ...newClusterFields() } }, ...objects];
  const commit = (Operations: OperationInit[]) => local.commit({ Operations, Time });
  commit(all.map((object) => ({ Action: 'create', ...object })));
  return {
    store,
    commit,
    advance(after_ms = 0) {
      commit(advanceChange(store, store.get('VolumeChange', 'move')!, now + after_ms));
      return store.get('VolumeChange', 'move')!;
    },
    tend() {
      commit(tendCopy(store, store.get('VolumeCopy', 'old')!, () => true));
      return store.get('VolumeCopy', 'old')!;
    },
  };
}

describe('a move of volumes', () => {
  const installed = [
    node('b', 'ready'),
    volume('b'),
    move('installing'),
    work('send', 'done'),
    work('install', 'done'),
  ];

  it('is completed when its source is down or removed after the last pass, as the target may have the only data', () => {
    assert.equal(clusterWith(node('a', 'down'), volume('a'), ...installed).advance().Phase, 'done');
    assert.equal(clusterWith(...installed).advance().Phase, 'done');
  });

  const nodes = [node('a', 'ready'), node('b', 'ready'), volume('a')];

  it('never removes by itself what the target had before it said that the volumes are new', () => {
    const cluster = clusterWith(...nodes, move('filling', { IsCancelled: true }), work('create', 'working'));
    cluster.advance();
    assert.equal(cluster.store.get('VolumeCopy', 'move-left')!.ExpiresAt, '');
  });

  it('waits for a minute only if a former volume stays on the target, or the new one is gone', () => {
    const cases = [
      [[volume('b', { IsGivenUp: true }), move('waiting')], /b still has a previous volume data/],
      [[move('filling'), work('create', 'done'), work('send', 'settled')], /the new volume data was removed from b/],
    ] as const;
    for (const [objects, message] of cases) {
      const cluster = clusterWith(...nodes, ...objects);
      cluster.advance();
      assert.equal(cluster.advance(59_000).Error, '');
      assert.match(cluster.advance(60_000).Error, message);
    }
  });
});

describe('the old copy of a volume', () => {
  it('expires only while a node that is up has the volume', () => {
    const isDiscardedWith = (...objects: OperationInit[]) =>
      clusterWith(node('a', 'ready'), oldCopy(), ...objects).tend().IsDiscarded;
    assert.equal(isDiscardedWith(node('b', 'ready'), volume('b')), true);
    assert.equal(isDiscardedWith(node('b', 'down'), volume('b')), false);
    assert.equal(isDiscardedWith(node('b', 'ready'), volume('b', { IsMissing: true })), false);
    assert.equal(isDiscardedWith(), false);
  });

  it('expires only while its own node is ready, since the volume may be lost before that node removes it', () => {
    const isDiscardedOn = (state: NodeState) =>
      clusterWith(node('a', state), oldCopy(), node('b', 'ready'), volume('b')).tend().IsDiscarded;
    assert.deepEqual((['ready', 'down', 'unknown'] as const).map(isDiscardedOn), [true, false, false]);
  });

  it('is kept if the node that has the volume is reported down before the plan is committed', () => {
    const { store, commit } = clusterWith(node('a', 'ready'), oldCopy(), node('b', 'ready'), volume('b'));
    const discard = tendCopy(store, store.get('VolumeCopy', 'old')!, () => true);
    commit([{ Action: 'observe', ...node('b', 'down') }]);
    assert.throws(() => commit(discard), /state of node b changed/);
  });

  it('expires after a promotion only if the owner has asked for that', () => {
    const expiries = [0, 60_000].map((MaxLossMilliseconds) => {
      const promotion = move('installing', { Kind: 'promotion', MaxLossMilliseconds });
      const objects = [node('a', 'down'), volume('a'), node('b', 'ready'), volume('b')];
      const cluster = clusterWith(...objects, promotion, work('install', 'done'));
      cluster.advance();
      return cluster.store.get('VolumeCopy', 'move-old')!.ExpiresAt;
    });
    assert.deepEqual(expiries, [new Date(now + trash_ms).toISOString(), '']);
  });

  it('does not take the volume of another replica for that of its heir', () => {
    const others = [node('a', 'ready'), oldCopy({ HeirNodeID: 'b' }), node('c', 'ready'), volume('c')];
    const isDiscardedWith = (...objects: OperationInit[]) => clusterWith(...others, ...objects).tend().IsDiscarded;
    assert.equal(isDiscardedWith(node('b', 'down'), volume('b')), false);
    assert.equal(isDiscardedWith(), false);
    assert.equal(isDiscardedWith(node('b', 'ready'), volume('b', { IsGivenUp: true })), true);
  });

  it('is set aside by its machine also when that has joined again as another node', () => {
    const cluster = clusterWith(node('a', 'down'), node('again', 'ready', 'a'), oldCopy({ IsInPlace: true }));
    cluster.tend();
    cluster.tend();
    assert.equal(cluster.store.get('VolumeWork', 'old.set-aside')!.NodeID, 'again');
  });
});

describe('the old copy of a project directory', () => {
  it('is kept for its full time after a process on its node has delayed it', () => {
    const Alias = { Directory: '/srv/shoal/shop/project/data', ProjectPath: './data' };
    const StateAt = new Date(now - 1_000).toISOString();
    const { tend } = clusterWith(
      node('a', 'ready'),
      oldCopy({ IsInPlace: true, Error: 'in use', StateAt, Volumes: [{ Name: 'data', Alias }] }),
      {
        VolumeWork: { ID: 'old.set-aside', Status: { State: 'done', HadData: true } },
      },
    );
    assert.equal(Date.parse(tend().ExpiresAt), now + trash_ms);
  });
});
