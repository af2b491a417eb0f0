import assert from 'node:assert/strict';
import { waitingReason } from '../../../../src/api/metrics/waiting-reasons.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { placementFilters } from '../../../../src/scheduler/filters.js';

describe('the reason for which a task waits', () => {
  it('is known for every filter of the scheduler', () => {
    const spec = complete('TaskSpec', {
      ContainerSpec: {
        Mounts: [{ Type: 'volume', VolumeOptions: { DriverConfig: { Name: 'nfs' } } }],
        OptionLabels: { 'shoal.privileged': 'true', 'shoal.gpus': 'all' },
      },
      Networks: [{ Target: 'secret' }],
      Placement: { Constraints: ['node.role==worker'], MaxReplicas: 1, Platforms: [{ OS: 'linux' }] },
      Resources: { Reservations: { NanoCPUs: 1 } },
    });
    const filters = placementFilters(spec, {
      encryptedNetworks: new Set(['secret']),
      perNodeNetworks: new Set(),
      announcesGPUs: true,
    });
    assert.ok(filters.length >= 9);
    for (const filter of filters) {
      for (const nodes of [1, 2]) assert.notEqual(waitingReason(filter.reason(nodes)), 'other', filter.reason(nodes));
    }
  });

  it('is the one that most nodes have', () => {
    assert.equal(
      waitingReason(
        'no suitable node (host-mode port already in use on 3 nodes; scheduling constraints not satisfied on 1 node)',
      ),
      'port',
    );
    assert.equal(waitingReason("no available IPv4 addresses on this network's address pools: a (b)"), 'address');
    assert.equal(waitingReason('no suitable node'), 'other');
  });
});
