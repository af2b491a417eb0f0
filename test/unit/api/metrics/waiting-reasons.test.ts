import assert from 'node:assert/strict';
import { waitingReason } from '../../../../src/api/metrics/waiting-reasons.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { Reason } from '../../../../src/model/types.js';
import { placementFilters } from '../../../../src/scheduler/filters.js';

const labelOf = (...Reasons: Reason[]) => waitingReason(complete('TaskStatus', { Reasons }));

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
      announcesGPUs: true,
    });
    assert.ok(filters.length >= 9);
    for (const filter of filters)
      assert.notEqual(labelOf(...filter.reasons([complete('Node', {})])), 'other', filter.text(1));
  });

  it('is the one that most nodes have', () => {
    assert.equal(
      labelOf(reason('host-port', { ports: 'tcp/80' }), reason('constraint', { constraint: 'a==b' })),
      'port',
    );
    assert.equal(labelOf(reason('addresses-exhausted', { network: 'a' })), 'address');
    assert.equal(labelOf(reason('no-node', {})), 'other');
    assert.equal(labelOf(), 'other');
  });

  it('is what the node with its data lacks, if that takes tasks', () => {
    const data = reason('volume-node', { volumes: 'data' });
    assert.equal(labelOf(data, reason('gpu', {})), 'gpu');
    assert.equal(labelOf(data, reason('node-unavailable', {})), 'other');
  });
});
