import assert from 'node:assert/strict';
import { ReadBarriers } from '../../../../src/raft/driver/read-barriers.js';
import { RaftCoreHarness } from '../../../helpers/raft/core-harness.js';

describe('a read that the leader has not answered', () => {
  it('goes to the next leader as soon as that is known, and once', () => {
    const follower = new RaftCoreHarness(1, { voters: [1, 2, 3] });
    const barriers = new ReadBarriers(follower.core, 0);
    const askedUnder = (leader: number, term: number) => {
      follower.append(leader, term, [1, 1], []);
      barriers.dispatch();
      follower.pump();
      return follower.sent('read').map(({ to }) => to);
    };
    void barriers.add(5_000);
    assert.deepEqual(askedUnder(2, 1), [2]);
    assert.deepEqual(askedUnder(3, 2), [3]);
    assert.deepEqual(askedUnder(3, 2), []);
  });
});
