import assert from 'node:assert/strict';
import { readElectionTimeout_ms } from '../../../src/daemon/membership/election-timeout.js';

describe('SHOAL_ELECTION_TIMEOUT', () => {
  it('leaves the default when it is unset or empty, and takes one to five seconds', () => {
    assert.deepEqual([undefined, '', '1s', '5s'].map(readElectionTimeout_ms), [undefined, undefined, 1000, 5000]);
  });

  it('is refused otherwise, with the allowed values', () => {
    for (const text of ['0s', '6s', '3', '3ms']) assert.throws(() => readElectionTimeout_ms(text), /not one of 1s, /);
  });
});
