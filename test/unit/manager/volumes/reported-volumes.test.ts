import assert from 'node:assert/strict';
import { validateVolumeReport } from '../../../../src/manager/dispatcher/sessions/node-input.js';
import { applyVolumeReport } from '../../../../src/manager/volumes/reported-volumes.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import { storageOf } from '../../../../src/model/volume/storage.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const description = (Name: string, init = {}) => complete('VolumeDescription', { Name, Driver: 'local', ...init });

describe('the volumes that a node reports', () => {
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(1);
  });
  const ownerOf = (name: string) => {
    cluster.settle();
    return cluster.store.volumeOn('node1', name)?.Owner;
  };

  it('belong to the stack of their label, or else to the first replica that mounts them', () => {
    cluster.createVolume('node1', 'labelled', { Labels: { [stackLabel]: 'shop_prod' } });
    cluster.createVolume('node1', 'shop_data');
    assert.deepEqual(ownerOf('shop_data'), { Stack: '', ServiceName: '', Slot: 0 });
    const mounts = [volumeMount('labelled'), volumeMount('shop_data')];
    cluster.create('first', 1, mounting(mounts, { Labels: { [stackLabel]: 'blog' } }));
    cluster.settle();
    cluster.removeService('first');
    cluster.create('second', 1, mounting(mounts, { Labels: { [stackLabel]: 'shop' } }));
    assert.deepEqual(ownerOf('labelled'), { Stack: 'shop_prod', ServiceName: 'first', Slot: 1 });
    assert.deepEqual(ownerOf('shop_data'), { Stack: 'blog', ServiceName: 'first', Slot: 1 });
  });

  it('are not taken for missing when the report had no room for them', () => {
    cluster.create('db', 1, mounting([volumeMount('data')]));
    cluster.settle();
    const report = (IsIncomplete: boolean) =>
      applyVolumeReport(cluster.store, 'node1', { Volumes: [], Removed: [], IsIncomplete }, () => 'id');
    assert.deepEqual(report(true), []);
    assert.equal(report(false)[0]?.Volume?.IsMissing, true);
  });

  it('are forgotten with their node', () => {
    cluster.createVolume('node1', 'data');
    cluster.settle();
    cluster.removeNode('node1');
    cluster.settle();
    assert.equal(cluster.store.count('Volume'), 0);
  });

  it('are stored once each, without control characters, and up to a limit', () => {
    const validated = (Volumes: ReturnType<typeof description>[]) =>
      validateVolumeReport({ Volumes, Removed: [], IsIncomplete: false });
    const huge = description('huge', { Labels: { a: 'x'.repeat(40_000) } });
    const few = validated([description('a\x1b'), description('a '), description(''), huge]);
    assert.deepEqual([few.Volumes.map(({ Name }) => Name), few.IsIncomplete], [['a '], true]);
    const many = validated(Array.from({ length: 5_001 }, (_, at) => description(`v${at}`)));
    assert.deepEqual([many.Volumes.length, many.IsIncomplete], [5_000, true]);
  });

  it('have their data where their options say', () => {
    const storages = [
      ['local', {}],
      ['local', { size: '1G' }],
      ['local', { type: 'ext4', device: '/dev/sdb1' }],
      ['folder', { type: 'none', o: 'rw,bind', device: '/dev/shm/cache' }],
      ['folder', { type: 'none', o: 'bind', device: '/mnt/share' }],
      ['memory', { type: 'tmpfs', device: 'tmpfs' }],
      ['shared', { type: 'nfs4', device: ':/export' }],
      ['shared', { type: 'cifs', device: '//server/share' }],
    ] as const;
    for (const [storage, Options] of storages) assert.equal(storageOf({ Driver: 'local', Options }), storage);
    assert.equal(storageOf({ Driver: 'rexray/ebs', Options: {} }), 'shared');
  });
});
