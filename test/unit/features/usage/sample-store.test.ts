import assert from 'node:assert/strict';
import { historyLimits, SampleStore, shortestStep_ms } from '../../../../src/features/usage/history/sample-store.js';

describe('the samples of the usage history', () => {
  const row = (id: string, value: number, isPartial = false) => [id, [{ value, isPartial }]] as const;
  const day_ms = historyLimits.retention_ms;

  for (const objects of [3_000, 30_000]) {
    it(`cover a day of ${objects} objects within the memory limit`, () => {
      const store = new SampleStore();
      const step_ms = Math.ceil(shortestStep_ms(objects));
      const rows = Array.from({ length: objects }, (_, at) => row(`${at}`, at));
      let now_ms = 0;
      for (; now_ms < 1.1 * day_ms; now_ms += step_ms) store.add(now_ms, now_ms + step_ms, rows);
      const { Series } = store.read('7', ['a'], step_ms, now_ms);
      assert.deepEqual(Series.a, Array(Math.ceil(day_ms / step_ms)).fill(7));
      for (let early = 0; early < 3; early++) store.add(now_ms, ++now_ms, rows);
      assert.ok(store.size_bytes <= historyLimits.samples_bytes);
      assert.equal(store.isLeftOut(`${objects - 1}`), objects > historyLimits.objects);
    });
  }

  it('stay with their object while others come and go, and can be read in other steps', () => {
    const store = new SampleStore();
    store.add(0, 2_000, [row('gone', 9), row('web', 4)]);
    store.add(2_000, 4_000, [row('web', 0, true), row('new', 7)]);
    const read = (id: string, step_ms: number, now_ms = 4_000) => {
      const { Times, Series, Partial } = store.read(id, ['a'], step_ms, now_ms);
      return `${Times} | ${Series.a} | ${Partial.a}`;
    };
    assert.equal(read('web', 1_000), '0,1,2,3 | 4,4,0,0 | 2,3');
    assert.equal(read('web', 5_000), '0 | 2 | 0');
    assert.equal(read('new', 2_000), '2 | 7 | ');
    assert.equal(read('web', 2_000, 3_000), '0 | 4 | ', 'after the clock was set back');
  });
});
