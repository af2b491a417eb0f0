import assert from 'node:assert/strict';
import { protectedVolumes } from '../../../../src/features/volume-data/protection/protected-volumes.js';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

function clusterWith(spec: ServiceSpecInit = {}): VolumeHarness {
  const cluster = new VolumeHarness();
  cluster.setOnLoss('wait');
  cluster.addNode('node1');
  cluster.create('db', 1, mounting([volumeMount('data')], spec));
  cluster.settle();
  cluster.addNode('node2');
  return cluster;
}

function protectedOn(cluster: VolumeHarness, nodeID = 'node1'): string[] {
  cluster.settle();
  return protectedVolumes(cluster.store).get(nodeID)?.Names ?? [];
}

describe('the volumes that are protected from pruning', () => {
  it('include those of running tasks and on drained nodes, also of global services', () => {
    for (const cluster of [clusterWith(), clusterWith({ Mode: { Global: {} } })]) {
      assert.deepEqual(protectedOn(cluster), ['data']);
      cluster.setNode('node1', { Availability: 'drain' });
      assert.deepEqual(protectedOn(cluster), ['data']);
    }
  });

  it('include those of a job between its runs', () => {
    const cluster = clusterWith({ Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } } });
    for (const task of cluster.running('db')) cluster.report(task, 'complete');
    assert.deepEqual(protectedOn(cluster), ['data']);
  });

  const endings: Record<string, (cluster: VolumeHarness) => void> = {
    'is scaled to 0': (cluster) => cluster.scale('db', 0),
    'is removed': (cluster) => cluster.removeService('db'),
    'has started empty elsewhere': (cluster) => {
      cluster.setNode('node1', { Availability: 'drain' });
      cluster.settle();
      cluster.startEmpty('db');
    },
  };
  for (const [what, end] of Object.entries(endings)) {
    it(`include those of a service that ${what}`, () => {
      const cluster = clusterWith();
      end(cluster);
      assert.deepEqual(protectedOn(cluster), ['data']);
    });
  }

  it('include those of a removed service that ignored where its volumes are', () => {
    const cluster = clusterWith({ Labels: { 'shoal.volume.placement': 'ignore' } });
    cluster.removeService('db');
    assert.deepEqual(protectedOn(cluster), ['data']);
  });

  it('include those that a service or a stack has yet to use, but no others', () => {
    const cluster = clusterWith();
    cluster.create('later', 0, mounting([volumeMount('seed')]));
    for (const name of ['seed', 'other']) cluster.createVolume('node2', name);
    cluster.createVolume('node2', 'shop_files', { Labels: { 'com.docker.stack.namespace': 'shop' } });
    assert.deepEqual(protectedOn(cluster, 'node2'), ['seed', 'shop_files']);
  });

  it('include one with a generated name that a service mounts, while its node does not report it', () => {
    const name = 'a'.repeat(64);
    const cluster = clusterWith();
    cluster.create('old', 1, mounting([volumeMount(name)]));
    cluster.settle();
    const [nodeID = ''] = cluster.nodesOf('old');
    cluster.scale('old', 0);
    cluster.settle();
    cluster.engine(nodeID).delete(name);
    assert.ok(protectedOn(cluster, nodeID).includes(name));
  });

  it('include those of tasks with --volume-on-loss start-empty too', () => {
    const cluster = clusterWith();
    cluster.setOnLoss('start-empty');
    assert.deepEqual(protectedOn(cluster), ['data']);
  });

  it('include every kept copy until it is discarded', () => {
    for (const Purpose of ['standby', 'moved', 'replaced', 'outdated'] as const) {
      const cluster = clusterWith();
      cluster.setOnLoss('start-empty');
      const VolumeCopy = { ID: 'c', Purpose, NodeID: 'node2', Volumes: [{ Name: 'data' }] };
      cluster.commit([{ Action: 'create', VolumeCopy }]);
      assert.deepEqual(protectedOn(cluster, 'node2'), ['shoal-copy-c', 'shoal-copy-c-data']);
      cluster.commit([{ Action: 'update', VolumeCopy: { ...VolumeCopy, IsDiscarded: true } }]);
      assert.deepEqual(protectedOn(cluster, 'node2'), []);
    }
  });
});
