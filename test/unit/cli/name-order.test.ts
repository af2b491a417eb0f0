import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { compareNames } from '../../../src/cli/base/output/name-order.js';
import { scaled } from '../../helpers/seeds.js';

describe('the order of names', () => {
  it('is that of the collator, whatever they consist of', async () => {
    const { compare } = new Intl.Collator('en', { numeric: true });
    const name = fc.string({ unit: fc.constantFrom(...'_-.0019abzAé '), maxLength: 8 });
    const plain = fc.string({ unit: fc.constantFrom(...'_-.00129abz'), maxLength: 8 });
    for (const names of [name, plain]) {
      await fc.assert(
        fc.property(names, names, (a, b) => assert.equal(Math.sign(compareNames(a, b)), Math.sign(compare(a, b)))),
        { numRuns: scaled(5_000) },
      );
    }
  });
});
