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

  it('include those of a service that is scaled to 0 while it is idle', () => {
    const cluster = clusterWith();
    cluster.scale('db', 0);
    cluster.commit([{ Action: 'update', Service: { ...cluster.service('db'), ScaleStatus: { State: 'idle' } } }]);
    assert.deepEqual(protectedOn(cluster), ['data']);
  });

  it('include none that the owner may want to remove', () => {
    const actions: ((cluster: VolumeHarness) => void)[] = [
      (cluster) => cluster.scale('db', 0),
      (cluster) => cluster.removeService('db'),
      (cluster) => {
        cluster.setNode('node1', { Availability: 'drain' });
        cluster.settle();
        cluster.startEmpty('db');
      },
    ];
    for (const act of actions) {
      const cluster = clusterWith();
      cluster.createVolume('node2', 'data');
      assert.deepEqual(protectedOn(cluster, 'node2'), []);
      act(cluster);
      assert.deepEqual(protectedOn(cluster), []);
    }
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
