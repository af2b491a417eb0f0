import assert from 'node:assert/strict';
import { RaftCoreGroup } from '../../helpers/raft/core-harness.js';

describe('an idle leader', () => {
  it('wakes only for its heartbeats, whenever the last entry was proposed', () => {
    for (let phase = 0; phase < 10; phase++) {
      const group = new RaftCoreGroup([1, 2, 3], { heartbeatTicks: 2, idleHeartbeatTicks: 5 }).elect(1).tick(phase);
      const leader = group.at(1);
      leader.propose('last');
      group.tick(50).tick(leader.core.ticksUntilDue);
      for (let round = 0; round < 4; round++) {
        assert.equal(leader.core.ticksUntilDue, 5, `phase ${phase}`);
        group.tick(5);
      }
      assert.deepEqual(group.leaders, [1]);
    }
  });
});
