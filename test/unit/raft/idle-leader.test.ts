import assert from 'node:assert/strict';
import type { Message } from '../../../src/raft/core/types.js';
import { RaftCoreGroup, RaftCoreHarness } from '../../helpers/raft/core-harness.js';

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

  /** Its next tick but four is the one that checks the quorum. `exchanged`: the messages from and to member 2. */
  function idleGroup() {
    const group = new RaftCoreGroup([1, 2, 3], { heartbeatTicks: 2, idleHeartbeatTicks: 5 }).elect(1).tick(55);
    const exchanged: string[] = [];
    const network = { isLost: (_message: Message) => false };
    group.passes = (message) => {
      if (message.from === 2 || message.to === 2) exchanged.push(message.type);
      return !network.isLost(message);
    };
    return { group, exchanged, network };
  }

  it('sends one heartbeat in an election timeout, and its followers wait for it', () => {
    const { group, exchanged } = idleGroup();
    const { term } = group.at(1).core;
    group.tick(10);
    assert.deepEqual(exchanged, ['heartbeat', 'heartbeat-response']);
    group.tick(200);
    assert.deepEqual([group.leaders, group.at(1).core.term, exchanged.length], [[1], term, 42]);
  });

  it('does not leave its followers waiting after a stall', () => {
    const { group, exchanged } = idleGroup();
    group.tick(5).at(1).core.stalled();
    group.tick(15);
    assert.deepEqual(exchanged, ['heartbeat', 'heartbeat-response', 'commit', 'heartbeat', 'heartbeat-response']);
  });

  it('keeps a follower of 0.1.0 from elections with a message in between', () => {
    const { group, exchanged, network } = idleGroup();
    network.isLost = (message) => {
      if (message.to === 2) delete (message as { idle?: true }).idle;
      return false;
    };
    group.tick(200);
    assert.deepEqual(exchanged, Array(20).fill(['heartbeat', 'heartbeat-response', 'commit']).flat());
  });

  it('is missed after one and a half election timeouts at the earliest, and before two', () => {
    const { group, exchanged } = idleGroup();
    group.tick(5);
    exchanged.length = 0;
    assert.deepEqual([group.tick(14, [2, 3]).at(2).core.leader, exchanged], [1, []]);
    group.isolate(1);
    group.tick(5, [2, 3]);
    assert.ok([2, 3].every((id) => group.at(id).core.leader !== 1));
  });

  it('is missed after 1.7 election timeouts at the latest, as is a busy one', () => {
    for (const idle of [{ idle: true } as const, {}]) {
      const follower = new RaftCoreHarness(2, { voters: [1, 2, 3] }, { random: { below: (limit) => limit - 1 } });
      follower.step({ type: 'heartbeat', from: 1, to: 2, term: 1, commit: 0, readSequence: 0, ...idle });
      follower.tick(16);
      assert.equal(follower.core.role, 'follower');
      follower.tick();
      assert.equal(follower.core.role, 'pre-candidate');
    }
  });

  it('is missed as early as a busy one once it has something to do', () => {
    const { group } = idleGroup();
    const { core } = group.tick(5).at(2);
    const idleTicks = core.ticksUntilDue;
    group.at(1).propose('work');
    group.tick(2);
    assert.ok(idleTicks >= 15 && core.ticksUntilDue < idleTicks, `${idleTicks}, then ${core.ticksUntilDue}`);
  });

  it('asks again before it checks the quorum if the answers were lost', () => {
    const { group, exchanged, network } = idleGroup();
    network.isLost = ({ type }) => type === 'heartbeat-response';
    group.tick(5);
    network.isLost = () => false;
    group.tick(5);
    assert.deepEqual(exchanged, ['heartbeat', 'heartbeat-response', 'heartbeat', 'heartbeat-response']);
    assert.deepEqual(group.tick(20).leaders, [1]);
  });

  it('asks a member that lacks entries with every heartbeat', () => {
    const { group, exchanged, network } = idleGroup();
    network.isLost = ({ type, to }) => type === 'append' && to === 2;
    group.at(1).propose('missed');
    group.tick(50);
    exchanged.length = 0;
    group.tick(10);
    assert.equal(exchanged.filter((type) => type === 'heartbeat').length, 2);
  });

  it('has a read confirmed by members that have answered already', () => {
    const { group } = idleGroup();
    const { core } = group.tick(5).at(1);
    core.read(7);
    group.settle();
    assert.deepEqual(core.takeReadStates(), [{ request: 7, index: core.committed }]);
  });

  it('steps down within two election timeouts without a majority', () => {
    const { group } = idleGroup();
    group.tick(5).isolate(1);
    assert.deepEqual(group.tick(20, [1]).leaders, []);
  });
});
