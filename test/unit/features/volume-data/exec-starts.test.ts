import assert from 'node:assert/strict';
import { isProbeDue } from '../../../../src/features/volume-data/machine/freeze/exec-starts.js';

const at = (time_ms: number) => new Date(time_ms).toISOString();

/** Those of the times at which a probe is due, for a check every 10 s whose last probe ended at 1 s. */
function due(times_ms: number[], { Status = 'healthy', resumedAt_ms = 0 } = {}) {
  const State = { StartedAt: at(0), Health: { Status, Log: [{ End: at(1_000) }] } };
  const container = { State, Config: { Healthcheck: { Interval: 10e9 } } } as Parameters<typeof isProbeDue>[0];
  return times_ms.filter((now_ms) => isProbeDue(container, resumedAt_ms, now_ms));
}

describe('a pause keeps clear of the next probe of a health check', () => {
  it('which comes an interval after the last', () => {
    assert.deepEqual(due([1_000, 6_000, 10_500, 10_900, 11_100, 11_500]), [10_900, 11_100]);
  });

  it('or after the last pause', () => {
    assert.deepEqual(due([11_000, 14_000], { Status: 'unhealthy', resumedAt_ms: 4_000 }), [14_000]);
  });

  it('or sooner while the container starts', () => {
    assert.deepEqual(due([3_000, 6_000, 11_000], { Status: 'starting' }), [6_000, 11_000]);
  });
});
