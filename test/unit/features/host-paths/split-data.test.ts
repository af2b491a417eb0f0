import assert from 'node:assert/strict';
import { hostPathsStatus } from '../../../../src/features/host-paths/status.js';
import { storeReport } from '../../../../src/features/host-paths/stored-paths.js';
import type { HostPath, MountInit, ServiceSpecInit } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { MountHarness } from '../../../helpers/manager/mount-harness.js';
import { mounting, volumeMount } from '../../../helpers/manager/volume-harness.js';

const Path = '/srv/db';
const bind: MountInit = { Type: 'bind', Source: Path, Target: '/data' };

describe('data on several nodes', () => {
  let cluster: MountHarness;
  beforeEach(() => {
    cluster = new MountHarness();
    cluster.addNode('node1');
  });

  /** On node1. Then node2 joins. */
  function start(mount = bind, spec: ServiceSpecInit = {}, replicas = 1): void {
    cluster.create('db', replicas, mounting([mount], spec));
    cluster.settle();
    cluster.addNode('node2');
    cluster.settle();
  }
  function put(nodeID: string, Kind: HostPath['Kind'], Fingerprint = nodeID): void {
    cluster.hostFiles.set(nodeID, Path, Kind, Fingerprint);
    cluster.commit(storeReport(cluster.store, nodeID, [{ Path, Kind, Fingerprint }], [Path]));
  }
  function problems() {
    cluster.settle();
    return hostPathsStatus.problems!(cluster.store, cluster.now);
  }
  function problemsOfTwoCopies() {
    for (const id of ['node1', 'node2']) put(id, 'directory');
    return problems();
  }
  const constrain = (name: string, nodeID: string) =>
    cluster.update(name, (spec) => (spec.TaskTemplate!.Placement = { Constraints: [`node.id==${nodeID}`] }));
  function choose(name: string, nodeID: string): void {
    constrain(name, nodeID);
    cluster.startEmpty(name);
  }

  for (const kind of ['directory', 'empty'] as const)
    it(`is named although no task of the other node is on record, if the one in use is reported as ${kind}`, () => {
      start();
      put('node1', kind);
      put('node2', 'directory');
      assert.deepEqual(
        problems().map(({ Details }) => Details),
        ['/srv/db is in use on node1, and unused on node2'],
      );
    });

  it('is no longer named once a constraint chooses the copy in use, which restarts nothing', () => {
    start();
    const { ID } = cluster.running('db')[0]!;
    assert.equal(problemsOfTwoCopies().length, 1);
    constrain('db', 'node1');
    assert.deepEqual([problems(), cluster.running('db')[0]!.ID], [[], ID]);
  });

  it('lets services that share the directory change to the other copy', () => {
    cluster.create('reader', 1, mounting([{ ...bind, ReadOnly: true }]));
    start();
    assert.equal(problemsOfTwoCopies().length, 2);
    for (const name of ['db', 'reader']) {
      choose(name, 'node2');
      cluster.settle();
    }
    assert.deepEqual([problems(), cluster.nodesOf('db'), cluster.nodesOf('reader')], [[], ['node2'], ['node2']]);
  });

  it('is named for a volume too, until the owner chooses the other copy', () => {
    start(volumeMount('data'));
    cluster.createVolume('node2', 'data');
    assert.equal(problems()[0]!.Details, 'the volume data is in use on node1, and unused on node2');
    choose('db', 'node2');
    assert.deepEqual([problems(), cluster.nodesOf('db')], [[], ['node2']]);
  });

  describe('is no problem', () => {
    const cases: Record<string, [MountInit, ServiceSpecInit, number?]> = {
      'for a read-only mount': [{ ...bind, ReadOnly: true }, {}],
      'for a global service': [bind, { Mode: { Global: {} } }],
      'for an unpinned mount': [bind, { Labels: { 'shoal.volume.unpinned': Path } }],
      'for a service that ignores its data': [bind, { Labels: { 'shoal.volume.placement': 'ignore' } }],
      'for replicas that are kept apart': [bind, { TaskTemplate: { Placement: { MaxReplicas: 1 } } }, 2],
    };
    for (const [name, settings] of Object.entries(cases))
      it(name, () => {
        start(...settings);
        assert.deepEqual(problemsOfTwoCopies(), []);
      });

    it('if the other directory is empty, or has the same files', () => {
      start();
      put('node1', 'directory', 'same');
      for (const kind of ['empty', 'directory'] as const) {
        put('node2', kind, 'same');
        assert.deepEqual(problems(), []);
      }
    });

    it('if constraints give the other directory to another service', () => {
      start();
      cluster.create(
        'other',
        1,
        mounting([bind], { TaskTemplate: { Placement: { Constraints: ['node.id==node2'] } } }),
      );
      assert.deepEqual(problemsOfTwoCopies(), []);
    });

    it('for the directory that a move has left', () => {
      start();
      const volume = cluster.store.volumeOn('node1', directoryVolumeName(Path))!;
      cluster.commit([{ Action: 'update', Volume: { ...volume, FormerNodeIDs: ['node2'] } }]);
      assert.deepEqual(problemsOfTwoCopies(), []);
    });

    it('for the volumes of several replicas, also after a scale-down', () => {
      start(volumeMount('data'));
      for (const replicas of [2, 1]) {
        cluster.scale('db', replicas);
        assert.deepEqual(problems(), []);
      }
      assert.ok(cluster.store.volumeOn('node2', 'data'));
    });
  });
});
