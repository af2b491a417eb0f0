import assert from 'node:assert/strict';
import { nodeState } from '../../../../src/manager/dispatcher/reports/node-state.js';
import { diskTroubleOf } from '../../../../src/model/node/disks.js';
import { reasonCodeOf } from '../../../../src/model/reasons/reasons.js';

describe('a node whose engine does not start', () => {
  it('still shows that its disk is full', () => {
    const Status = nodeState('refused', [{ Use: 'state', Directory: '/state', Lacks: 'space' }]);
    assert.equal(Status.Message, 'engine: refused; the disk of the state directory (/state) is nearly full');
    assert.deepEqual(
      [reasonCodeOf(Status), diskTroubleOf({ Status }, 'state-disk-low')],
      ['engine-failed', 'low on disk'],
    );
  });
});
