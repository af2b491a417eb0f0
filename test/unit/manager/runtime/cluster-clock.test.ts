import assert from 'node:assert/strict';
import { ClusterClock } from '../../../../src/manager/runtime/cluster-clock.js';
import type { Clock } from '../../../../src/model/async/clock.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { View } from '../../../../src/store/view.js';

/** A machine's clock, which somebody sets. */
class SetClock implements Clock {
  wall_ms = Date.parse('2026-01-01T00:00:00Z');
  passed_ms = 0;
  now = () => this.wall_ms;
  monotonic = () => this.passed_ms;
  after = () => () => {};

  pass(time_ms: number): void {
    this.wall_ms += time_ms;
    this.passed_ms += time_ms;
  }
}

describe('the cluster clock', () => {
  const seconds = 1_000;
  const minutes = 60 * seconds;
  let clock: SetClock;
  let time: ClusterClock;
  /** How far it goes while so much passes, looked at ten times. */
  const goes = (time_ms: number) => {
    const before = time.now();
    for (let step = 0; step < 10; step++) {
      clock.pass(time_ms / 10);
      time.now();
    }
    return time.now() - before;
  };
  beforeEach(() => {
    clock = new SetClock();
    time = new ClusterClock(clock);
    time.now();
  });

  it("shows the manager's own time without a leader's", () => {
    assert.equal(goes(50 * seconds), 50 * seconds);
    assert.equal(time.now(), clock.now());
  });

  it("is slewed when the manager's clock is set forward by minutes", () => {
    clock.wall_ms += 5 * minutes;
    assert.equal(goes(0), 0);
    assert.equal(goes(1 * minutes), 2 * minutes);
    goes(5 * minutes);
    assert.equal(time.now(), clock.now());
  });

  it("is slewed, and never goes back, when the manager's clock is set back by minutes", () => {
    clock.wall_ms -= 5 * minutes;
    assert.equal(goes(1 * minutes), 0.5 * minutes);
    goes(10 * minutes);
    assert.equal(time.now(), clock.now());
  });

  it("jumps when the manager's clock is set by more than an hour", () => {
    clock.wall_ms += 365 * 24 * 60 * minutes;
    assert.equal(time.now(), clock.now());
  });

  it("jumps to the leader's time", () => {
    time.synchronise(clock.now() + 7 * minutes, 0);
    assert.equal(time.now(), clock.now() + 7 * minutes);
    assert.equal(goes(10 * seconds), 10 * seconds);
  });

  it('is not set back by reports that have waited for a cut to heal', () => {
    for (let cut = 0; cut < 2; cut++) {
      for (const delay_ms of [12_474, 6_474, 2_674, 835, 1_978]) {
        time.synchronise(clock.now() - delay_ms, 0);
        assert.equal(time.now(), clock.now());
      }
      clock.pass(1 * seconds);
      time.synchronise(clock.now() - 2, 0);
      clock.pass(1 * minutes);
    }
  });

  it('keeps no lag from a report that has waited for minutes', () => {
    for (const delay_ms of [5 * minutes, 835, 2]) time.synchronise(clock.now() - delay_ms, 0);
    assert.equal(time.now(), clock.now() - 2);
  });

  it('goes back to a leader whose time stays behind, and at once if that is by minutes', () => {
    time.synchronise(clock.now() - 5 * seconds, 0);
    clock.pass(1 * seconds);
    time.synchronise(clock.now() - 5 * seconds, 0);
    assert.equal(time.now(), clock.now() - 5 * seconds);
    time.synchronise(clock.now() - 7 * minutes, 0);
    assert.equal(time.now(), clock.now() - 7 * minutes);
  });

  describe('of a new leader', () => {
    /** How far the time jumps because of a task that was stamped six minutes ahead in entry 10. */
    function jump_ms(): number {
      const before_ms = time.now();
      const task = complete('Task', {
        Version: { Index: 10 },
        UpdatedAt: new Date(before_ms + 6 * minutes).toISOString(),
      });
      time.continueFrom({ list: () => [task] } as Pick<View, 'list'>);
      return time.now() - before_ms;
    }

    it('continues from the latest stamp, if no leader has told its time since', () => {
      time.synchronise(clock.now(), 9);
      assert.equal(jump_ms(), 6 * minutes);
    });

    it("keeps the former leader's time, although another manager's earlier stamp is ahead of it", () => {
      time.synchronise(clock.now(), 10);
      assert.equal(jump_ms(), 0);
    });
  });
});
