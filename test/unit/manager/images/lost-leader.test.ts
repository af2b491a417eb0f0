import assert from 'node:assert/strict';
import { LostLeader } from '../../../../src/manager/images/lost-leader.js';
import type { RaftStatus } from '../../../../src/raft/node.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('a former leader', () => {
  /** Member 1 was last heard 1.5 s ago, and another is elected now. */
  function replaced(role: 'leader' | 'follower') {
    const clock = new ManualClock();
    const members = [1, 2, 3].map((id) => ({ id, nodeID: `node${id}` }));
    const known = { silence_ms: 1_500 };
    let state: object = { role: 'follower', leader: 1 };
    const silence_ms = () => new Map(role === 'leader' ? [[1, known.silence_ms]] : []);
    const status = () => ({ members, silence_ms: silence_ms(), ...state }) as unknown as RaftStatus;
    const lost = new LostLeader(status, () => (role === 'follower' ? known.silence_ms : undefined), clock);
    for (state of [
      { leader: 0, lostLeaderSilence_ms: 1_500 },
      { role, leader: 2 },
    ])
      lost.statusChanged();
    return { clock, known, gone: () => members.filter(({ nodeID }) => lost.isGone(nodeID)).map(({ id }) => id) };
  }

  for (const role of ['leader', 'follower'] as const) {
    it(`is gone for a ${role} after 2.5 s of silence, until it is heard again`, async () => {
      const { clock, known, gone } = replaced(role);
      await clock.advance(900);
      assert.deepEqual(gone(), []);
      await clock.advance(100);
      assert.deepEqual(gone(), [1]);
      known.silence_ms = 100;
      assert.deepEqual(gone(), []);
    });
  }

  it('is not gone when it answers as seldom as an idle member does', async () => {
    const { clock, known, gone } = replaced('leader');
    await clock.advance(60_000);
    assert.deepEqual(gone(), []);
    known.silence_ms = 2_500;
    assert.deepEqual(gone(), [1]);
  });
});
