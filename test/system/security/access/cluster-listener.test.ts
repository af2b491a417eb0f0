import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHTTP2 } from 'node:http2';
import { connect as connectTCP } from 'node:net';
import { connect as connectTLS, createSecureContext } from 'node:tls';
import type * as grpc from '@grpc/grpc-js';
import winston from 'winston';
import { systemClock } from '../../../../src/model/async/clock.js';
import { serviceClient, serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { NodeRole } from '../../../../src/model/types.js';
import { ClusterListener } from '../../../../src/security/access/cluster-listener.js';
import { type Authority, createAuthority } from '../../../../src/security/certificates/authority.js';
import type { ValidityPeriod } from '../../../../src/security/certificates/validity.js';
import { ReloadingCredentials } from '../../../../src/security/credential-reload.js';
import { Credentials, type NodeKeyPair } from '../../../../src/security/credentials.js';
import { callOnce, unaryHandler } from '../../../../src/security/grpc-calls.js';
import { allowAllPeers, demotionReasonFor } from '../../../../src/security/identity.js';
import { clusterID, issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';

const log = winston.createLogger({ silent: true });
const host = '127.0.0.1';

describe('the cluster port', function () {
  this.timeout(60_000);
  let authority: Authority;
  let listener: ClusterListener;
  let listenerCredentials: Credentials;
  let port: number;
  let lastCaller: string;
  let lastPeriod: ValidityPeriod | undefined;
  const clients: grpc.Client[] = [];

  before(async () => {
    authority = await createAuthority(Date.now());
  });

  /** The limit of handshakes is real time, so only the test of it has a short one. */
  const listen = async (handshakeTimeout_ms = 60_000) => {
    lastCaller = '';
    listenerCredentials = new Credentials(await issueKeyPair(authority, nodeID(0), 'manager'));
    listener = new ClusterListener({
      credentials: listenerCredentials,
      clock: systemClock,
      log,
      handshakeTimeout_ms,
      handshakes_max: 50,
      anonymous_max: 3,
    });
    listener.addService(serviceDefinition('CertificateAuthority'), {
      GetRoot: unaryHandler(async () => ({ RootCertificatePEM: authority.certificatePEM })),
      Join: unaryHandler(async () => {
        throw new ShoalError('invalid-argument', 'invalid join token');
      }),
      Renew: unaryHandler(async (_request: object, call) => {
        lastCaller = listener.identityOf(call).nodeID;
        lastPeriod = listener.identityOf(call).outsideValidity;
        return { NodeID: lastCaller };
      }),
    });
    listener.addService(serviceDefinition('Membership'), {
      JoinRaft: unaryHandler(async () => ({ RaftID: 7, Peers: [] })),
      LeaveRaft: unaryHandler(async () => ({})),
    });
    listener.addService(serviceDefinition('Tunnel'), {
      Connect: (call: grpc.ServerDuplexStream<object, object>) => {
        call.write({ Data: Buffer.from('hello') });
        call.on('error', () => {});
      },
    });
    port = await listener.listen(host, 0);
  };
  beforeEach(() => listen());

  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    await listener.close();
  });

  // Long enough for busy machines: the result matters, not the time.
  const options = (credentials: grpc.ChannelCredentials) => ({
    credentials,
    timeout_ms: 30_000,
    connect_ms_max: 30_000,
  });
  const membership = (credentials: grpc.ChannelCredentials) =>
    callOnce('Membership', 'JoinRaft', `${host}:${port}`, {}, options(credentials));
  const renew = (credentials: grpc.ChannelCredentials) =>
    callOnce('CertificateAuthority', 'Renew', `${host}:${port}`, {}, options(credentials));
  const getRoot = (credentials: grpc.ChannelCredentials) =>
    callOnce('CertificateAuthority', 'GetRoot', `${host}:${port}`, {}, options(credentials));
  const node = async (number: number, role: NodeRole, options = {}) =>
    new Credentials(await issueKeyPair(authority, nodeID(number), role, options));
  // Not gRPC's own credentials: they send the IP address as the server name, which Node.js 26 refuses.
  const raw = (material?: NodeKeyPair) =>
    new ReloadingCredentials({
      context: () =>
        createSecureContext({ ca: authority.certificatePEM, key: material?.keyPEM, cert: material?.certificatePEM }),
      rejectionReason: () => undefined,
    });
  const stranger = () => raw();
  const isServing = async () => {
    const { RaftID } = await membership((await node(9, 'manager')).credentials());
    assert.equal(RaftID, 7);
  };

  it("lets a manager call managers' services", async () => {
    const { RaftID } = await membership((await node(1, 'manager')).credentials({ role: 'manager', nodeID: nodeID(0) }));
    assert.equal(RaftID, 7);
  });

  it("refuses workers the managers' services, and tells handlers who calls", async () => {
    const worker = (await node(2, 'worker')).credentials();
    await assert.rejects(membership(worker), { code: 'forbidden' });
    await renew(worker);
    assert.equal(lastCaller, nodeID(2));
  });

  it('lets anonymous callers join and nothing else', async () => {
    const { RootCertificatePEM } = await getRoot(stranger());
    assert.equal(RootCertificatePEM, authority.certificatePEM);
    const asked = callOnce('CertificateAuthority', 'Join', `${host}:${port}`, { Token: 'x' }, options(stranger()));
    await assert.rejects(asked, {
      code: 'invalid-argument',
      message: 'invalid join token',
    });
    await assert.rejects(renew(stranger()));
    await assert.rejects(membership(stranger()));
    assert.equal(lastCaller, '');
  });

  const year_ms = 365 * 24 * 3600 * 1000;
  const lastYear = { now_ms: Date.now() - year_ms, expiry_ms: year_ms / 2 };

  it('lets a node renew an expired certificate, and do nothing else with it', async () => {
    for (const role of ['worker', 'manager'] as const) {
      const expired = raw(await issueKeyPair(authority, nodeID(1), role, lastYear));
      assert.equal((await renew(expired)).NodeID, nodeID(1));
      assert.equal(lastPeriod?.to_ms, Math.floor((lastYear.now_ms + lastYear.expiry_ms) / 1000) * 1000);
      await assert.rejects(membership(expired), role === 'worker' ? { code: 'forbidden' } : /must be renewed first/);
    }
  });

  it('makes a node reconnect after it has renewed its certificate', async () => {
    const credentials = await node(1, 'manager', lastYear);
    const client = serviceClient('Membership', `${host}:${port}`, credentials.credentials());
    clients.push(client);
    const join = () =>
      new Promise<number>((resolve, reject) => {
        client.JoinRaft({}, (failure, response) => (failure ? reject(failure) : resolve(response!.RaftID)));
      });
    await assert.rejects(join(), /must be renewed first/);
    credentials.swap(await issueKeyPair(authority, nodeID(1), 'manager'));
    let joined = 0;
    while (joined === 0) joined = await join().catch(() => 0);
    assert.equal(joined, 7);
  });

  it('closes connections with an expired certificate of another root, cluster or node', async () => {
    lastCaller = '';
    // Same name as the cluster's root, but another key. OpenSSL's last error is that the certificate has expired.
    const forger = await createAuthority(lastYear.now_ms);
    const forged = await issueKeyPair(forger, nodeID(1), 'worker', lastYear);
    await assert.rejects(renew(raw(forged)), { code: 'unavailable' });
    const foreign = await issueKeyPair(authority, nodeID(1), 'worker', {
      ...lastYear,
      cluster: 'other00000000000000000000',
    });
    await assert.rejects(renew(raw(foreign)), { code: 'unavailable' });
    const worker = await issueKeyPair(authority, nodeID(1), 'worker', lastYear);
    const made = await issueKeyPair(worker, nodeID(3), 'worker', lastYear);
    const chain = { ...made, certificatePEM: `${made.certificatePEM}\n${worker.certificatePEM}` };
    await assert.rejects(renew(raw(chain)), { code: 'unavailable' });
    assert.equal(lastCaller, '');
  });

  it('closes connections with a forged certificate or one of another cluster', async () => {
    const forger = await createAuthority(Date.now());
    const forged = await issueKeyPair(forger, nodeID(1), 'manager');
    await assert.rejects(membership(raw(forged)), { code: 'unavailable' });
    const foreign = await issueKeyPair(authority, nodeID(1), 'manager', { cluster: 'other00000000000000000000' });
    await assert.rejects(membership(raw(foreign)), { code: 'unavailable' });
    await isServing();
  });

  it('rejects certificates that were signed with a node certificate', async () => {
    const worker = await issueKeyPair(authority, nodeID(1), 'worker');
    const signer = { certificatePEM: worker.certificatePEM, keyPEM: worker.keyPEM };
    const made = await issueKeyPair(signer, nodeID(3), 'manager');
    const chain = { ...made, certificatePEM: `${made.certificatePEM}\n${worker.certificatePEM}` };
    await assert.rejects(membership(raw(chain)), { code: 'unavailable' });
    await isServing();
  });

  it('requires TLS 1.3', async () => {
    const socket = connectTLS({ host, port, maxVersion: 'TLSv1.2', rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    await assert.rejects(once(socket, 'secureConnect'));
    await isServing();
  });

  it('closes connections without TLS or HTTP/2', async () => {
    for (const bytes of ['GET / HTTP/1.1\r\n\r\n', '\u0000'.repeat(4096), 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n']) {
      const socket = connectTCP({ host, port });
      socket.on('error', () => {});
      socket.write(bytes);
      socket.resume();
      await once(socket, 'close');
    }
    const plain = connectTLS({ host, port, rejectUnauthorized: false });
    plain.on('error', () => {});
    plain.resume();
    await once(plain, 'close');
    const garbled = connectTLS({ host, port, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    garbled.on('error', () => {});
    await once(garbled, 'secureConnect');
    garbled.write('no HTTP/2 preface at all, but enough bytes to be looked at');
    garbled.resume();
    await once(garbled, 'close');
    await isServing();
  });

  it('closes silent connections', async () => {
    await listener.close();
    await listen(300);
    await once(connectTCP({ host, port }).resume(), 'close');
  });

  it('closes all connections when it stops, including unfinished handshakes', async () => {
    const silent = connectTCP({ host, port });
    silent.on('error', () => {});
    await once(silent, 'connect');
    const late = connectTLS({ host, port, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    late.on('error', () => {});
    await isServing();
    await listener.close(); // if a connection stayed open, the test would time out here
  });

  it('serves nodes despite any number of silent connections', async () => {
    const sockets = [];
    for (let count = 0; count < 10_000; count++) {
      const socket = connectTCP({ host, port });
      socket.on('error', () => {});
      sockets.push(socket);
      if (count % 500 === 0) await isServing();
    }
    await isServing();
    for (const socket of sockets) socket.destroy();
  });

  it('serves nodes despite any number of anonymous connections', async () => {
    const sockets = [];
    for (let count = 0; count < 3; count++) {
      const socket = connectTLS({ host, port, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
      socket.on('error', () => {});
      await once(socket, 'secureConnect');
      await once(socket, 'data'); // the server's HTTP/2 settings: it was let in
      sockets.push(socket);
    }
    await assert.rejects(getRoot(stranger()), { code: 'unavailable' });
    await isServing();
    for (const socket of sockets) socket.destroy();
  });

  it('serves nodes despite any number of connections of one worker', async () => {
    const { keyPEM: key, certificatePEM: cert } = await issueKeyPair(authority, nodeID(4), 'worker');
    const open = () => connectTLS({ host, port, key, cert, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    const held = [];
    for (let count = 0; count < 32; count++) {
      const socket = open();
      socket.on('error', () => {});
      await once(socket, 'data'); // the server's HTTP/2 settings: it was let in
      held.push(socket);
    }
    const tooMany = open();
    tooMany.on('error', () => {}).resume();
    await once(tooMany, 'close');
    await isServing();
    assert.equal((await renew((await node(5, 'worker')).credentials())).NodeID, nodeID(5), 'another worker has room');
    held[0]!.destroy();
    let served = '';
    while (served === '') {
      served = await renew((await node(4, 'worker')).credentials()).then(
        ({ NodeID }) => NodeID,
        () => '',
      );
    }
    assert.equal(served, nodeID(4));
    for (const socket of held) socket.destroy();
  });

  it('limits the size and number of a worker’s calls more than a manager’s', async () => {
    const large = { SigningRequestPEM: 'x'.repeat(5 * 1024 * 1024) };
    const send = (credentials: grpc.ChannelCredentials) =>
      callOnce('CertificateAuthority', 'Renew', `${host}:${port}`, large, options(credentials));
    await assert.rejects(send((await node(5, 'worker')).credentials()), /larger than max/);
    assert.equal((await send((await node(9, 'manager')).credentials())).NodeID, nodeID(9));
    const streamsOf = async (role: NodeRole) => {
      const { keyPEM: key, certificatePEM: cert } = await issueKeyPair(authority, nodeID(6), role);
      const createConnection = () =>
        connectTLS({ host, port, key, cert, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
      const session = connectHTTP2(`https://${host}:${port}`, { createConnection });
      const [{ maxConcurrentStreams }] = await once(session, 'remoteSettings');
      session.destroy();
      return maxConcurrentStreams;
    };
    assert.deepEqual([await streamsOf('worker'), await streamsOf('manager')], [4, 128]);
  });

  it('closes the connections of a removed node and refuses new ones', async () => {
    const credentials = await node(4, 'manager');
    const client = serviceClient('Tunnel', `${host}:${port}`, credentials.credentials());
    clients.push(client);
    const call = client.Connect();
    await once(call, 'data');
    const ended = once(call, 'error');
    listener.setAuthorizer({
      ...allowAllPeers,
      removalReason: (identity) => (identity.nodeID === nodeID(4) ? 'the node was removed' : undefined),
    });
    call.once('error', () => {});
    await assert.rejects(
      ended.then(([error]) => {
        throw error;
      }),
    );
    await assert.rejects(membership(credentials.credentials()));
    await isServing();
  });

  it("does not accept a demoted manager's old certificate for managers' services, and closes its open calls", async () => {
    const credentials = await node(6, 'manager', { validAtIndex: 10 });
    const client = serviceClient('Tunnel', `${host}:${port}`, credentials.credentials());
    clients.push(client);
    const call = client.Connect();
    await once(call, 'data');
    const ended = once(call, 'error');
    ended.catch(() => {});
    const roster = { validAtIndex: 12, isManager: (id: string) => id !== nodeID(6) };
    listener.setAuthorizer({ ...allowAllPeers, demotionReason: (identity) => demotionReasonFor(identity, roster) });
    await ended;
    await assert.rejects(membership(credentials.credentials()), {
      code: 'forbidden',
      message: /no longer a manager/,
    });
    await renew(credentials.credentials());
    assert.equal(lastCaller, nodeID(6), 'it may still get the certificate of what it is now');
    const again = await node(6, 'manager', { validAtIndex: 13 });
    assert.equal((await membership(again.credentials())).RaftID, 7, 'who was promoted anew knows better than we do');
    await isServing();
  });

  it('is not called as a manager once it was demoted, but still for services of all nodes', async () => {
    const caller = await node(1, 'manager');
    const roster = { validAtIndex: 1, isManager: () => false };
    caller.setAuthorizer({ ...allowAllPeers, demotionReason: (identity) => demotionReasonFor(identity, roster) });
    await assert.rejects(membership(caller.credentials({ role: 'manager' })), { code: 'unavailable' });
    const tunnel = serviceClient('Tunnel', `${host}:${port}`, caller.credentials({ nodeID: nodeID(0) }));
    clients.push(tunnel);
    const call = tunnel.Connect();
    call.on('error', () => {});
    await once(call, 'data');
    call.cancel();
  });

  it('uses a new certificate without closing open connections', async () => {
    const caller = await node(5, 'manager');
    const client = serviceClient('Tunnel', `${host}:${port}`, caller.credentials());
    clients.push(client);
    const call = client.Connect();
    call.on('error', () => {});
    await once(call, 'data');
    caller.swap(await issueKeyPair(authority, nodeID(5), 'worker'));
    assert.equal(call.closed, false);
    await assert.rejects(membership(caller.credentials()), { code: 'forbidden' }, 'a new connection has the new role');
    call.cancel();
  });

  it('does not resume TLS sessions from before a root was removed', async () => {
    const old = await issueKeyPair(authority, nodeID(5), 'manager');
    const open = (session?: Buffer) =>
      connectTLS({
        host,
        port,
        key: old.keyPEM,
        cert: old.certificatePEM,
        rejectUnauthorized: false,
        ALPNProtocols: ['h2'],
        ...(session !== undefined && { session }),
      });
    const first = open();
    const [ticket] = (await once(first, 'session')) as [Buffer];
    const again = open(ticket);
    await once(again, 'data'); // the server's HTTP/2 settings: it was let in
    assert.equal(again.isSessionReused(), true, 'while the root is trusted it is taken up');
    const next = await createAuthority(Date.now());
    listenerCredentials.swap(await issueKeyPair(next, nodeID(0), 'manager'));
    const late = open(ticket);
    late.on('error', () => {});
    const seen: string[] = [];
    late.on('data', () => seen.push('served'));
    late.on('secureConnect', () => late.isSessionReused() && seen.push('taken up'));
    await once(late, 'close');
    assert.deepEqual(seen, []);
    for (const socket of [first, again]) socket.destroy();
  });

  it('is not called if it is another node than expected', async () => {
    const caller = await node(1, 'manager');
    await assert.rejects(membership(caller.credentials({ nodeID: nodeID(1) })), { code: 'unavailable' });
    await assert.rejects(membership(caller.credentials({ role: 'worker' })), { code: 'unavailable' });
    const elsewhere = new Credentials(
      await issueKeyPair(authority, nodeID(1), 'manager', { cluster: `x${clusterID.slice(1)}` }),
    );
    await assert.rejects(membership(elsewhere.credentials()), { code: 'unavailable' });
  });
});
