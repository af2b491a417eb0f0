import assert from 'node:assert/strict';
import { rootRotationController } from '../../../../src/manager/controllers/root-rotation.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import { type Authority, createAuthority } from '../../../../src/security/certificates/authority.js';
import type { View } from '../../../../src/store/view.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

const year_ms = 365 * 24 * 3600 * 1000;
const start_ms = Date.parse('2030-01-01T00:00:00Z');

describe('a rotation of the root CA', () => {
  it('waits for every node while the old root is valid, and no longer', async () => {
    const [old, next] = [await createAuthority(start_ms - 19 * year_ms), await createAuthority(start_ms)];
    const keysOf = ({ certificatePEM: CertificatePEM, keyPEM: KeyPEM }: Authority) => ({ CertificatePEM, KeyPEM });
    const cluster = complete('Cluster', {
      ID: 'c',
      ...newClusterFields(),
      RootCA: { ...keysOf(old), Rotation: keysOf(next) },
    });
    const view = { cluster: () => cluster, list: () => [complete('Node', { ID: 'n' })] } as unknown as View;
    const roots = (now: number) =>
      rootRotationController
        .plan(view, now, seededRandom(1))
        .transactions.flatMap(({ Operations = [] }) => Operations.map((one) => one.Cluster?.RootCA?.CertificatePEM));
    assert.deepEqual(roots(start_ms), []);
    assert.deepEqual(roots(start_ms + year_ms), [next.certificatePEM]);
  });
});
