import assert from 'node:assert/strict';
import type { Message } from '../../../../src/raft/core/types.js';
import { CommitNotices } from '../../../../src/raft/driver/commit-notices.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const to = (member: number) => ({ from: 1, to: member, term: 1 });
const commit = (member: number, index: number): Message => ({ ...to(member), type: 'commit', commit: index });
const append = (member: number, index: number): Message => ({
  ...to(member),
  type: 'append',
  prevIndex: index,
  prevTerm: 1,
  entries: [],
  commit: index,
});

describe("the leader's commit messages", () => {
  function setUp() {
    const clock = new ManualClock();
    const sent: Message[] = [];
    return { clock, sent, notices: new CommitNotices(clock, (messages) => sent.push(...messages)) };
  }

  it('are left out when an append follows at once, and else sent within 2 ms', async () => {
    const { clock, sent, notices } = setUp();
    notices.send([commit(2, 5), commit(3, 5)]);
    notices.send([append(2, 5)]);
    assert.deepEqual(sent, [append(2, 5)]);
    await clock.advance(2);
    assert.deepEqual(sent, [append(2, 5), commit(3, 5)]);
    assert.equal(clock.waiting, 0);
  });

  it('come before any later message that does not tell as much', () => {
    const { sent, notices } = setUp();
    const handOver: Message = { ...to(2), type: 'timeout-now' };
    notices.send([commit(2, 5), handOver]);
    assert.deepEqual(sent, [commit(2, 5), handOver]);
  });

  const requests: Message[] = [
    { from: 2, to: 1, term: 1, type: 'read', request: 1 },
    { from: 2, to: 1, term: 1, type: 'propose', session: 1, sequence: 1, lowest: 1, data: Buffer.from('x') },
  ];
  for (const request of requests) {
    it(`go at once to a member that waits after its ${request.type}, until it has what it waits for`, () => {
      const { sent, notices } = setUp();
      notices.received([request], 6);
      for (const index of [5, 6, 7]) notices.send([commit(2, index), commit(3, index)]);
      assert.deepEqual(sent, [commit(2, 5), commit(2, 6)]);
    });
  }
});
