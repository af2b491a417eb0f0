import assert from 'node:assert/strict';
import { HeartbeatPeriod } from '../../../../../src/manager/dispatcher/sessions/heartbeat-period.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { NodeLimitations } from '../../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { silentLog } from '../../../../helpers/worker/worker-node.js';

describe('the heartbeat period', () => {
  function start({ nodes = 65, configured_s = 1 } = {}) {
    const clock = new ManualClock();
    const cluster = complete('Cluster', {
      Spec: { Dispatcher: { HeartbeatPeriod: configured_s * 1e9 } },
    });
    const limitations = new NodeLimitations(clock);
    const store = { cluster: () => cluster, count: () => nodes };
    const changes: number[] = [];
    const onChange = () => void changes.push(period.current_ms);
    const period = new HeartbeatPeriod({
      store,
      clock,
      limitations,
      onChange,
      log: silentLog,
      random: seededRandom(1),
    });
    period.recordCommit();
    const lag = async (lag_ms: number, times: number) => {
      for (let at = 0; at < times; at++) {
        clock.skip(100 + lag_ms);
        await clock.advance(0);
      }
    };
    return { clock, period, changes, lag, shown: () => limitations.list().map(({ Code }) => Code) };
  }

  it('grows while the event loop lags, is shown as a limitation, and shrinks in steps afterwards', async () => {
    const { clock, changes, lag, shown } = start();
    await lag(250, 1);
    await lag(10, 50);
    assert.deepEqual(changes, []);
    await lag(100, 100);
    assert.deepEqual(shown(), ['manager-overloaded']);
    await clock.advance(30_000);
    assert.deepEqual(changes, [4_000, 8_000, 4_000, 2_000, 1_000]);
    assert.deepEqual(shown(), []);
  });

  it('stays as configured in a small cluster, and where it is long already', async () => {
    for (const cluster of [{ nodes: 64 }, { configured_s: 10 }]) {
      const { changes, lag } = start(cluster);
      await lag(500, 5);
      assert.deepEqual(changes, []);
    }
  });

  it('follows another manager until that is lost', async () => {
    const { clock, period } = start();
    period.recordPeer('other', 4_000);
    await clock.advance(12_000);
    assert.deepEqual([period.current_ms, period.needed_ms], [4_000, 0]);
    await clock.advance(1);
    assert.equal(period.current_ms, 1_000);
  });

  it('is remembered for nodes that may still follow it, after a start and after it has shrunk', async () => {
    assert.equal(start({ nodes: 64 }).period.moveWindow_ms, 0);
    const { clock, period } = start();
    assert.equal(period.moveWindow_ms, 32_000);
    await clock.advance(48_000);
    assert.equal(period.moveWindow_ms, 0);
    period.recordPeer('other', 8_000);
    await clock.advance(100);
    period.recordPeer('other', 0);
    await clock.advance(47_000);
    assert.deepEqual([period.current_ms, period.moveWindow_ms], [1_000, 32_000]);
  });
});
