import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import type { Backend } from '../../../src/api/backend.js';
import { clusterCertificate } from '../../../src/daemon/dashboard-certificate.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { createAuthority, createServerCertificate } from '../../../src/security/certificates/authority.js';
import { eventually } from '../../helpers/eventually.js';
import { logLines } from '../../helpers/log-lines.js';
import { ManualClock } from '../../helpers/manual-clock.js';

describe("the dashboard's certificate from the cluster's CA", () => {
  it('is renewed within a minute when the machine wakes up months later', async () => {
    const timers = new ManualClock();
    let now_ms = Date.now();
    const clock = { now: () => now_ms, monotonic: () => timers.monotonic(), after: timers.after.bind(timers) };
    const { certificatePEM: CertificatePEM, keyPEM: KeyPEM } = await createAuthority(now_ms);
    const cluster = complete('Cluster', { ID: 'c1', RootCA: { CertificatePEM, KeyPEM }, JoinTokens: {} });
    const manager = { view: { cluster: () => cluster }, watch: () => () => {} };
    const backend = {
      manager: () => manager,
      local: () => ({ nodeAddress: '' }),
      onManagerChange() {},
    } as unknown as Backend;
    const ends_ms: number[] = [];
    const tls = clusterCertificate({ backend, clock, log: logLines().log, hostname: 'node1', host: '' });
    tls.onRenewal!(({ cert }) => void ends_ms.push(Date.parse(new X509Certificate(cert).validTo)));
    await eventually(() => ends_ms.length === 1);

    now_ms += 200 * 24 * 3_600_000;
    await timers.advance(60_000);
    await eventually(() => ends_ms.length === 2);
    assert.deepEqual(
      ends_ms.map((end_ms) => end_ms > now_ms),
      [false, true],
    );
  });

  it('names a host outside ASCII and a link-local address as clients compare them', async () => {
    const validity = { now_ms: Date.now(), expiry_ms: 60_000 };
    const authority = await createAuthority(validity.now_ms);
    const { certificatePEM } = await createServerCertificate(authority, ['büro', 'fe80::1%eth0'], validity);
    const certificate = new X509Certificate(certificatePEM);
    assert.deepEqual(
      [certificate.checkHost('xn--bro-hoa'), certificate.checkIP('fe80::1')],
      ['xn--bro-hoa', 'fe80::1'],
    );
  });
});
