import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import { NodeCertificate } from '../../../../src/daemon/membership/node-certificate.js';
import { NodeKeyStore } from '../../../../src/daemon/state/node-key-store.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { systemRandom } from '../../../../src/model/random.js';
import type { NodeRole } from '../../../../src/model/types.js';
import {
  type Authority,
  createAuthority,
  crossSign,
  signNodeCertificate,
  verifyRequest,
} from '../../../../src/security/certificates/authority.js';
import { joinPEM, parseCertificates, publicKeyOf } from '../../../../src/security/certificates/chain.js';
import { issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';

describe("a node's certificate", () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'shoal-certificate-'));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  it('follows the roots that the cluster wants, forwards only', async () => {
    const [old, next] = [await createAuthority(Date.now()), await createAuthority(Date.now())];
    const keyOf = ({ certificatePEM }: { certificatePEM: string }) =>
      publicKeyOf(parseCertificates(certificatePEM)[0]!);
    const both = joinPEM(old.certificatePEM, next.certificatePEM);
    const leaf = await issueKeyPair(next, nodeID(1), 'worker', { validAtIndex: 20 });
    const between = await crossSign(old, next.certificatePEM, Date.now());
    const material = { ...leaf, certificatePEM: joinPEM(leaf.certificatePEM, between), rootPEM: both };
    await NodeKeyStore.create(directory, material);
    const vault = await NodeKeyStore.open(directory);
    const log = winston.createLogger({ silent: true });
    const parts = { clock: systemClock, random: systemRandom, log };
    const certificate = NodeCertificate.load(vault, { nodeID: nodeID(1) }, parts);

    const before = { rootsPEM: joinPEM(old.certificatePEM), issuerKey: keyOf(old) };
    assert.equal(
      certificate.setDesiredTrust({ ...before, validAtIndex: 19 }),
      false,
      'a manager that lags says what was',
    );
    assert.equal(certificate.isDue, false);
    const after = { rootsPEM: joinPEM(next.certificatePEM), issuerKey: keyOf(next) };
    assert.equal(certificate.setDesiredTrust({ ...after, validAtIndex: 30 }), true);
    await certificate.adoptTrust();
    assert.equal(certificate.credentials.keyPair.rootPEM, after.rootsPEM);
    assert.equal((await NodeKeyStore.open(directory)).material.rootPEM, after.rootsPEM);
    assert.equal(certificate.setDesiredTrust({ rootsPEM: both, issuerKey: keyOf(next), validAtIndex: 29 }), false);

    certificate.setDesiredTrust({ rootsPEM: both, issuerKey: keyOf(next), validAtIndex: 31 });
    const renewed = await issueKeyPair(next, nodeID(1), 'worker', { validAtIndex: 32 });
    certificate.credentials.swap(renewed);
    await certificate.adoptTrust();
    assert.equal(certificate.credentials.keyPair.rootPEM, renewed.rootPEM, 'a renewal has brought newer roots');

    const third = await createAuthority(Date.now());
    const asked = { rootsPEM: joinPEM(third.certificatePEM), issuerKey: keyOf(third), validAtIndex: 40 };
    assert.equal(certificate.setDesiredTrust(asked), true);
    assert.equal(certificate.isDue, true, 'it is from another root than it shall be');
    await certificate.adoptTrust();
    assert.equal(
      certificate.credentials.keyPair.rootPEM,
      renewed.rootPEM,
      'it is renewed before its own root is given up',
    );
  });

  describe('that cannot be saved', () => {
    let own: Authority;
    let other: Authority;
    let certificate: NodeCertificate;
    const obstacle = () => join(directory, 'swarm-root-ca.crt.new');
    const saved = async () => (await NodeKeyStore.open(directory)).material.keyPEM.trim();
    const used = () => certificate.credentials.keyPair.keyPEM.trim();
    beforeEach(async () => {
      [own, other] = [await createAuthority(Date.now()), await createAuthority(Date.now())];
      const rootPEM = joinPEM(own.certificatePEM, other.certificatePEM);
      await NodeKeyStore.create(directory, { ...(await issueKeyPair(own, nodeID(1), 'worker')), rootPEM });
      const parts = { clock: systemClock, random: systemRandom, log: winston.createLogger({ silent: true }) };
      certificate = NodeCertificate.load(await NodeKeyStore.open(directory), { nodeID: nodeID(1) }, parts);
      await mkdir(obstacle());
    });

    function renew(issuer: Authority, role: NodeRole, RootCertificatePEM = ''): Promise<void> {
      const identity = { ...certificate.credentials.identity, role };
      const period = { now_ms: Date.now(), expiry_ms: 3_600_000 };
      const issue = async (request: string) => {
        const CertificatePEM = await signNodeCertificate(issuer, await verifyRequest(request), identity, period);
        return complete('IssuedCertificate', { CertificatePEM, RootCertificatePEM });
      };
      return certificate.renew(issue, () => {});
    }

    it('is used after a plain renewal, keeps its disk space, and is saved once that is possible', async () => {
      await renew(own, 'worker');
      assert.notEqual(used(), await saved());
      await assert.rejects(certificate.save(), /cannot be written/);
      assert.equal((await stat(join(directory, 'reserve'))).size, 64 * 1024);
      await rm(obstacle(), { recursive: true });
      await certificate.save();
      assert.equal(used(), await saved());
    });

    it('is not used with another issuer, role or roots', async () => {
      const before = certificate.credentials.keyPair;
      await assert.rejects(renew(other, 'worker'), /cannot be written/);
      await assert.rejects(renew(own, 'manager'), /cannot be written/);
      await assert.rejects(renew(own, 'worker', own.certificatePEM), /cannot be written/);
      certificate.setDesiredTrust({ rootsPEM: own.certificatePEM, issuerKey: '', validAtIndex: 30 });
      await assert.rejects(certificate.adoptTrust(), /cannot be written/);
      assert.deepEqual(certificate.credentials.keyPair, before);
    });
  });
});
