import assert from 'node:assert/strict';
import type * as grpc from '@grpc/grpc-js';
import winston from 'winston';
import { systemClock } from '../../../../src/model/async/clock.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { ClusterListener } from '../../../../src/security/access/cluster-listener.js';
import { type Authority, createAuthority } from '../../../../src/security/certificates/authority.js';
import { Credentials, type NodeKeyPair } from '../../../../src/security/credentials.js';
import { callOnce, unaryHandler } from '../../../../src/security/grpc-calls.js';
import { allowAllPeers, demotionReasonFor } from '../../../../src/security/identity.js';
import { expiredValidity, issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';

const log = winston.createLogger({ silent: true });
const [managerID, workerID] = [nodeID(1), nodeID(2)];
const otherCluster = 'other00000000000000000000';

describe("a manager's announcement to a worker whose certificate has expired", function () {
  this.timeout(60_000);
  let authority: Authority;
  let otherAuthority: Authority;
  let manager: Credentials;
  let expired: NodeKeyPair;
  /** Who has been heard by any worker. */
  let heard: string[];
  const listeners: ClusterListener[] = [];

  before(async () => {
    authority = await createAuthority(expiredValidity.now_ms);
    otherAuthority = await createAuthority(expiredValidity.now_ms); // the same name, and another key
    expired = await issueKeyPair(authority, workerID, 'worker', expiredValidity);
  });
  beforeEach(async () => {
    heard = [];
    manager = new Credentials(await issueKeyPair(authority, managerID, 'manager'));
  });
  afterEach(() => Promise.all(listeners.splice(0).map((listener) => listener.close())));

  /** Resolves with the address of its cluster port. */
  async function startWorker(keyPair: NodeKeyPair, authorizer = allowAllPeers): Promise<string> {
    const listener = new ClusterListener({ credentials: new Credentials(keyPair), clock: systemClock, log });
    listeners.push(listener);
    listener.setAuthorizer(authorizer);
    listener.addService(serviceDefinition('ManagerDiscovery'), {
      Announce: unaryHandler(async (_request: object, call) => {
        heard.push(listener.identityOf(call).nodeID);
        return {};
      }),
    });
    return `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
  }
  const call = (address: string, credentials: grpc.ChannelCredentials) =>
    callOnce('ManagerDiscovery', 'Announce', address, {}, { credentials, timeout_ms: 30_000, connect_ms_max: 30_000 });
  const announce = (address: string, from = manager, clock = systemClock) =>
    call(address, from.announcementCredentials(workerID, clock));
  /** The key pair of a node that would accept the cluster's nodes, whoever signed its own certificate. */
  const trusting = (keyPair: NodeKeyPair) => ({
    ...keyPair,
    rootPEM: `${keyPair.rootPEM}\n${authority.certificatePEM}`,
  });

  it('arrives, as it does while the certificate is valid or not valid yet', async () => {
    const early = { now_ms: Date.now() + expiredValidity.expiry_ms };
    await announce(await startWorker(expired));
    for (const validity of [{}, early])
      await announce(await startWorker(await issueKeyPair(authority, workerID, 'worker', validity)));
    assert.deepEqual(heard, [managerID, managerID, managerID]);
  });

  it('is not possible with the credentials of all other calls', async () => {
    await assert.rejects(call(await startWorker(expired), manager.credentials({ nodeID: workerID })), /has expired/);
    assert.deepEqual(heard, []);
  });

  for (const [state, validity] of [
    ['expired', expiredValidity],
    ['valid', {}],
  ] as const) {
    it(`is not sent to another node, cluster or root, or to a removed node, whose certificate is ${state}`, async () => {
      const refuses = async (keyPair: NodeKeyPair, reason: RegExp) =>
        assert.rejects(announce(await startWorker(keyPair)), reason);
      const own = await issueKeyPair(authority, workerID, 'worker', validity);
      const neighbour = await issueKeyPair(authority, nodeID(3), 'worker', validity);
      await refuses(neighbour, /it is node node0+3, not node0+2/);
      await refuses(
        await issueKeyPair(authority, workerID, 'worker', { ...validity, cluster: otherCluster }),
        /it belongs to another cluster/,
      );
      await refuses(trusting(await issueKeyPair(otherAuthority, workerID, 'worker', validity)), /not issued by this/);
      const signedByNode = await issueKeyPair(neighbour, workerID, 'worker', validity);
      const certificatePEM = `${signedByNode.certificatePEM}\n${neighbour.certificatePEM}`;
      await refuses(trusting({ ...signedByNode, certificatePEM }), /not issued by this/);
      manager.setAuthorizer({ ...allowAllPeers, removalReason: () => 'it was removed' });
      await refuses(own, /it was removed/);
      assert.deepEqual(heard, []);
    });
  }

  it('is not sent once the root has expired', async () => {
    const later = { ...systemClock, now: () => manager.trustPeriod.to_ms };
    await assert.rejects(announce(await startWorker(expired), manager, later), /root certificate expired/);
    assert.deepEqual(heard, []);
  });

  it('is refused from a worker, from another cluster or root, and from a manager that is expired or demoted', async () => {
    const roles = { validAtIndex: 10, isManager: (id: string) => id === managerID };
    const demotionReason: typeof allowAllPeers.demotionReason = (identity) => demotionReasonFor(identity, roles);
    const address = await startWorker(expired, { ...allowAllPeers, demotionReason });
    const from = (keyPair: NodeKeyPair) => announce(address, new Credentials(keyPair));
    await assert.rejects(from(await issueKeyPair(authority, managerID, 'worker')), /not allowed for a worker/);
    await assert.rejects(from(await issueKeyPair(authority, managerID, 'manager', expiredValidity)), /renewed first/);
    await assert.rejects(from(await issueKeyPair(authority, nodeID(3), 'manager')), /no longer a manager/);
    await assert.rejects(from(trusting(await issueKeyPair(otherAuthority, managerID, 'manager'))));
    await assert.rejects(from(await issueKeyPair(authority, managerID, 'manager', { cluster: otherCluster })));
    assert.deepEqual(heard, []);
    await announce(address);
    assert.deepEqual(heard, [managerID]);
  });
});
