import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { watchApiCertificates } from '../../../src/daemon/api-certificate-expiry.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import { createAuthority } from '../../../src/security/certificates/authority.js';
import { ManualClock } from '../../helpers/manual-clock.js';
import { issueServerCertificate } from '../../helpers/security/simulated-external-ca.js';

describe("the owner's certificates for the API", () => {
  /** What the node reports after its clock has jumped to so many minutes before the end. */
  async function reasonBefore(field: 'cert' | 'ca', pem: string, minutes: number): Promise<string> {
    const timers = new ManualClock();
    let now_ms = Date.now();
    const clock = { now: () => now_ms, monotonic: () => timers.monotonic(), after: timers.after.bind(timers) };
    const limitations = new NodeLimitations(clock);
    watchApiCertificates(
      { tlsCert: 'cert.pem', tlsCACert: 'ca.pem' },
      [undefined, { cert: '', key: '', [field]: pem }],
      { clock, limitations },
    );
    now_ms = Date.parse(new X509Certificate(pem).validTo) - minutes * 60_000;
    await timers.advance(60_000);
    return limitations.list()[0]?.Reason ?? '';
  }

  it('are announced two weeks before they expire, and afterwards', async () => {
    const { certificatePEM } = await createAuthority(Date.now());
    const twoWeeks_min = 14 * 24 * 60;
    assert.equal(await reasonBefore('ca', certificatePEM, twoWeeks_min + 1), '');
    assert.match(await reasonBefore('ca', certificatePEM, twoWeeks_min - 1), /--tlscacert expires at/);
    assert.match(await reasonBefore('cert', certificatePEM, -1), /--tlscert expired at/);
  });

  it('are announced in the last sixth of a short life', async () => {
    const forAnHour = await issueServerCertificate(await createAuthority(Date.now()), '127.0.0.1');
    assert.equal(await reasonBefore('cert', forAnHour.certificatePEM, 11), '');
    assert.match(await reasonBefore('cert', forAnHour.certificatePEM, 9), /--tlscert expires at/);
  });
});
