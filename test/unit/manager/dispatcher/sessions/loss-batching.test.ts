import assert from 'node:assert/strict';
import { LossBatching } from '../../../../../src/manager/dispatcher/sessions/loss-batching.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { View } from '../../../../../src/store/view.js';

describe('a node of five that has missed its heartbeats', () => {
  /** Whether it is marked down after 0, 1 and 1.5 s. `silences_ms`: of the other four. */
  function isMarked(silences_ms: number[], Labels: Record<string, string> = {}): boolean[] {
    const node = complete('Node', { Status: { State: 'ready' } });
    const store = { cluster: () => ({ Spec: { Labels } }), list: () => Array(5).fill(node) } as unknown as View;
    const sessions = () => silences_ms.map((silent_ms) => ({ silent_ms }));
    const losses = new LossBatching({ store, sessions, heartbeat_ms: () => 1_000 });
    return [0, 1_000, 1_500].map((now_ms) => losses.due([node], now_ms).length === 1);
  }

  it('is marked down up to one and a half periods later while most nodes are about to follow', () =>
    assert.deepEqual(isMarked([2_200, 2_600, 0, 0]), [false, false, true]));

  it('is marked down at once beside a minority, and without a period for mass silences', () =>
    assert.deepEqual(
      [isMarked([2_200, 900, 0, 0])[0], isMarked([2_200, 2_600, 0, 0], { 'shoal.mass-silence.period': '0s' })[0]],
      [true, true],
    ));
});
