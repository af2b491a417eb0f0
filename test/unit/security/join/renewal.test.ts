import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { backdate_ms } from '../../../../src/security/certificates/authority.js';
import { renewalTime } from '../../../../src/security/join/renewal.js';

const hour_ms = 3600_000;

describe('the renewal of a certificate', () => {
  it('happens between 50 and 80 % of its lifetime', async () => {
    const life = fc.integer({ min: hour_ms, max: 10 * 365 * 24 * hour_ms });
    const fraction = fc.double({ min: 0, max: 0.999, noNaN: true });
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 42 }), life, fraction, (made_ms, life_ms, chance) => {
        const validity = { from_ms: made_ms - backdate_ms, to_ms: made_ms + life_ms };
        const at = (renewalTime(validity, chance) - made_ms) / life_ms;
        assert.ok(at >= 0.5 - 1e-9 && at <= 0.8, `${at}`);
      }),
    );
  });

  it('is spread over that period, so that nodes which joined together do not renew together', () => {
    const validity = { from_ms: -backdate_ms, to_ms: 1_000 };
    assert.deepEqual(
      [0, 0.5, 1].map((chance) => Math.round(renewalTime(validity, chance))),
      [500, 650, 800],
    );
  });

  it('never happens before the certificate begins, even if its lifetime is shorter than the backdating', () => {
    const validity = { from_ms: 0, to_ms: backdate_ms / 2 };
    assert.ok(renewalTime(validity, 0) >= validity.from_ms && renewalTime(validity, 1) <= validity.to_ms);
  });
});
