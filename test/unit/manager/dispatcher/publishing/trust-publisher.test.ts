import assert from 'node:assert/strict';
import { TrustPublisher } from '../../../../../src/manager/dispatcher/publishing/trust-publisher.js';
import type { Session } from '../../../../../src/manager/dispatcher/sessions/session.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { ToNodeInit } from '../../../../../src/model/types.js';
import { createAuthority } from '../../../../../src/security/certificates/authority.js';
import type { Store } from '../../../../../src/store/store.js';

describe('the roots that nodes must trust', () => {
  it('are sent when a rotation begins and ends, and not when the cluster changes otherwise', async () => {
    const [first, second] = await Promise.all(
      [1, 2].map(async () => (await createAuthority(Date.now())).certificatePEM),
    );
    let cluster = complete('Cluster', {});
    let sent: ToNodeInit[] = [];
    const publisher = new TrustPublisher({
      store: { cluster: () => cluster, index: 1 } as unknown as Store,
      leadership: () => ({ hasLeader: true, leads: true, managers: [], silence_ms: new Map() }),
      sessions: () => [{ send: (message: ToNodeInit) => sent.push(message) } as unknown as Session],
    });
    const rootsSentFor = (RootCA: object) => {
      [cluster, sent] = [complete('Cluster', { RootCA }), []];
      publisher.publishRoots();
      return sent.map(({ TrustRoots }) => TrustRoots!.RootCertificatesPEM!.split('BEGIN').length - 1);
    };
    const rotating = { CertificatePEM: first, Rotation: { CertificatePEM: second } };
    const changes = [
      { CertificatePEM: first },
      { CertificatePEM: first },
      rotating,
      rotating,
      { CertificatePEM: second },
    ];
    assert.deepEqual(changes.map(rootsSentFor), [[1], [], [2], [], [1]]);
  });
});
