import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { Limiter } from '../../../../src/model/async/limiter.js';
import { settled } from '../../../helpers/manual-clock.js';
import { scaled } from '../../../helpers/seeds.js';

describe('a limiter', () => {
  it('runs every job once, in order, never more than its limit, whatever the limit becomes', async () => {
    const change = fc.integer({ min: 1, max: 5 });
    await fc.assert(
      fc.property(
        change,
        fc.array(fc.oneof(fc.constant('job'), fc.constant('end'), change), { maxLength: 60 }),
        async (first, script) => {
          let max = first;
          const limiter = new Limiter(max);
          const ends: (() => void)[] = [];
          const begun: number[] = [];
          let jobs = 0;
          const all: Promise<void>[] = [];
          for (const act of script) {
            const before = ends.length;
            if (act === 'job') {
              const number = jobs++;
              all.push(
                limiter.run(() => {
                  begun.push(number);
                  return new Promise<void>((resolve) => ends.push(resolve));
                }),
              );
            } else if (act === 'end') ends.shift()?.();
            else {
              max = act as number;
              limiter.setMax(max);
            }
            await settled();
            if (ends.length > before) assert.ok(ends.length <= max, `${ends.length} at once, ${max} allowed`);
          }
          while (begun.length < jobs || ends.length > 0) {
            ends.shift()?.();
            await settled();
          }
          await Promise.all(all);
          assert.deepEqual(
            begun,
            [...begun].sort((a, b) => a - b),
          );
          assert.equal(begun.length, jobs);
        },
      ),
      { numRuns: scaled(200) },
    );
  });

  it('runs the next job after one that failed', async () => {
    const limiter = new Limiter(1);
    await assert.rejects(limiter.run(() => Promise.reject(new Error('no'))));
    assert.equal(await limiter.run(async () => 'next'), 'next');
  });
});
