import assert from 'node:assert/strict';
import { volumesController } from '../../../../src/manager/controllers/volumes.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { TransactionInit } from '../../../../src/model/types.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

const day_ms = 24 * 3_600_000;

describe('where the volumes of services are', () => {
  it('is forgotten 90 days after the service was removed', () => {
    const local = new LocalProposer();
    const location = (ServiceName: string) => ({ ID: `data/${ServiceName}.1`, Volume: 'data', ServiceName, Slot: 1 });
    const Operations = [
      { Action: 'create', Cluster: { ID: 'c', ...newClusterFields() } },
      { Action: 'create', Service: { ID: 's', Spec: { Name: 'kept' } } },
      { Action: 'create', VolumeLocation: location('kept') },
      { Action: 'create', VolumeLocation: location('removed') },
    ];
    const began = Date.parse('2026-01-01T00:00:00Z');
    local.commit({ Operations, Time: new Date(began).toISOString() } as TransactionInit);
    const plan = (after_ms: number) => volumesController.plan(local.store, began + after_ms, seededRandom(1));
    assert.deepEqual(plan(89 * day_ms), { transactions: [], wakeAt: began + 90 * day_ms });
    local.commit(plan(90 * day_ms).transactions[0] as TransactionInit);
    assert.deepEqual(
      [...local.store.list('VolumeLocation')].map(({ ServiceName }) => ServiceName),
      ['kept'],
    );
  });
});
