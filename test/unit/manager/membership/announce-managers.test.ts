import assert from 'node:assert/strict';
import { ManagerAnnouncer } from '../../../../src/manager/membership/announce-managers.js';
import type { RaftStatus } from '../../../../src/raft/node.js';
import type { View } from '../../../../src/store/view.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('a leader that calls hundreds of lost nodes', () => {
  it('calls twelve at a time, and all of them before it calls one again', async () => {
    const Status = { State: 'down', ClusterAddr: '192.0.2.2:2377' };
    const nodes = Array.from({ length: 240 }, (_, at) => ({ ID: `node${at}`, Status }));
    const clock = new ManualClock();
    const called: string[] = [];
    const announcer = new ManagerAnnouncer({
      store: { list: () => nodes, get: () => undefined } as unknown as View,
      raftStatus: () => ({ role: 'leader', id: 1, members: [{ id: 1, nodeID: 'leader' }] }) as unknown as RaftStatus,
      announce: async ({ nodeID }) => void called.push(nodeID),
      clock,
    });
    for (let round = 1; round <= 20; round++) {
      await clock.advance(round === 1 ? 2_000 : 500);
      assert.equal(called.length, 12 * round);
    }
    announcer.stop();
    assert.equal(new Set(called).size, nodes.length);
  });
});
