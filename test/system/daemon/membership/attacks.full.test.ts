import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect as connectHTTP2 } from 'node:http2';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTLS, createServer as createTLSServer } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { type StatusObject, status } from '@grpc/grpc-js';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { serviceClient } from '../../../../src/model/encoding/rpc.js';
import { createSigningRequest } from '../../../../src/security/certificates/authority.js';
import { parseCertificates } from '../../../../src/security/certificates/chain.js';
import { Credentials, type NodeKeyPair, subjectOf } from '../../../../src/security/credentials.js';
import { callOnce } from '../../../../src/security/grpc-calls.js';
import { identityFrom } from '../../../../src/security/identity.js';
import { loadNodeKeyFile } from '../../../../src/security/storage/node-key-file.js';
import { Daemons, initRequest, joinRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort } from '../../../helpers/net.js';
import { RaftGroup } from '../../../helpers/raft/raft-group.js';

/** Carries TCP to `target`, remembers what clients sent, and cuts after `limit` bytes of it. */
class Wiretap {
  readonly heard: Buffer[] = [];
  limit = Number.POSITIVE_INFINITY;
  private constructor(
    private readonly server: Server,
    readonly address: string,
  ) {}

  static async on(target: { host: string; port: number }): Promise<Wiretap> {
    const port = await freePort();
    const server = createServer((client) => {
      const onward = connect(target);
      let sent = 0;
      for (const socket of [client, onward]) socket.on('error', () => {});
      client.on('data', (chunk: Buffer) => {
        tap.heard.push(chunk);
        onward.write(chunk.subarray(0, Math.max(tap.limit - sent, 0)));
        sent += chunk.length;
        if (sent >= tap.limit) for (const socket of [client, onward]) socket.destroy();
      });
      onward.pipe(client);
      client.on('close', () => onward.destroy());
    });
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const tap = new Wiretap(server, `127.0.0.1:${port}`);
    return tap;
  }

  close(): void {
    this.server.close();
  }
}

describe('attacks on a cluster', function () {
  this.timeout(60_000);
  let daemons: Daemons;
  let founder: Daemon;
  let worker: Daemon;
  let address: string;
  let target: { host: string; port: number };
  const taps: Wiretap[] = [];

  before(async () => {
    daemons = new Daemons(new RaftGroup());
    const options = await daemons.options();
    address = options.listenAddress;
    target = { host: '127.0.0.1', port: Number(address.split(':')[1]) };
    founder = await daemons.start(options);
    await founder.init(initRequest());
    worker = await joined();
  });
  after(async () => {
    for (const tap of taps) tap.close();
    await daemons.close();
  });
  afterEach('the daemon goes on', async () => {
    assert.equal((await joined()).local().state, 'active');
  });

  const clusterOf = async () => (await founder.manager()!.read()).cluster()!;
  const nodes = async () => (await founder.manager()!.read()).count('Node');
  async function joined(through = address): Promise<Daemon> {
    const daemon = await daemons.start(await daemons.options());
    await daemon.join(joinRequest((await clusterOf()).JoinTokens!.Worker, through));
    return daemon;
  }
  const materialOf = async (daemon: Daemon): Promise<NodeKeyPair> =>
    (await loadNodeKeyFile(join(daemons.directoryOf(daemon), 'certificates'))).keyPair;
  const tapped = async () => {
    const tap = await Wiretap.on(target);
    taps.push(tap);
    return tap;
  };
  const closed = async (socket: Socket) => {
    socket.on('error', () => {});
    socket.resume();
    if (!socket.closed) await once(socket, 'close');
  };

  it('a recorded join does nothing when it is played again', async () => {
    const tap = await tapped();
    await joined(tap.address);
    const before = await nodes();
    const socket = connect(target);
    for (const chunk of tap.heard) socket.write(chunk);
    await closed(socket);
    assert.equal(await nodes(), before);
  });

  it('a join that is cut off anywhere leaves no node behind that was certified, and can be tried again', async () => {
    const tap = await tapped();
    for (const limit of [1, 100, 600]) {
      tap.limit = limit;
      const daemon = await daemons.start(await daemons.options());
      const token = (await clusterOf()).JoinTokens!.Worker;
      await assert.rejects(daemon.join(joinRequest(token, tap.address)));
      assert.equal(daemon.local().state, 'inactive');
      tap.limit = Number.POSITIVE_INFINITY;
      await daemon.join(joinRequest(token, tap.address));
      assert.equal(daemon.local().state, 'active');
    }
  });

  it('a certificate is for the caller alone, whatever its request names', async () => {
    const credentials = new Credentials(await materialOf(worker));
    const { requestPEM } = await createSigningRequest();
    const request = { SigningRequestPEM: requestPEM, NodeID: founder.local().nodeID, Role: 'manager' };
    const call = { credentials: credentials.credentials({ role: 'manager' }), timeout_ms: 5_000 };
    const issued = await callOnce('CertificateAuthority', 'Renew', address, request, call);
    const leaf = parseCertificates(issued.CertificatePEM)[0]!;
    const { nodeID, role } = identityFrom(subjectOf(leaf));
    assert.deepEqual([nodeID, role], [worker.local().nodeID, 'worker']);
  });

  it('requests to sign that are huge, nested without end or without number cost a manager next to nothing', async () => {
    const credentials = new Credentials(await materialOf(worker));
    const call = { credentials: credentials.credentials({ role: 'manager' }), timeout_ms: 20_000 };
    const asked = (SigningRequestPEM: string) =>
      callOnce('CertificateAuthority', 'Renew', address, { SigningRequestPEM }, call);
    const pem = (der: Buffer) =>
      `-----BEGIN CERTIFICATE REQUEST-----\n${der.toString('base64')}\n-----END CERTIFICATE REQUEST-----\n`;
    await assert.rejects(asked(pem(Buffer.alloc(2_000_000, 0x30))), /longer than 8192 characters/);
    await assert.rejects(asked(pem(Buffer.alloc(5_000, Buffer.from([0x30, 0x80])))), { code: 'invalid-argument' });

    const version = async () => (await founder.manager()!.read()).index;
    const before = await version();
    const { requestPEM } = await createSigningRequest();
    const answers = await Promise.allSettled(Array.from({ length: 50 }, () => asked(requestPEM)));
    const refused = answers.filter((one) => one.status === 'rejected' && one.reason.code === 'overloaded').length;
    const signed = answers.filter((one) => one.status === 'fulfilled').length;
    assert.equal(refused + signed, 50);
    assert.ok(refused > 0 && (await version()) - before <= signed + 5, 'one at a time');
  });

  it('a worker reaches neither tunnels, nor Raft, nor what managers tell one another', async () => {
    const credentials = new Credentials(await materialOf(worker));
    const clients = {
      Tunnel: serviceClient('Tunnel', address, credentials.credentials()),
      Raft: serviceClient('Raft', address, credentials.credentials()),
      ManagerPeers: serviceClient('ManagerPeers', address, credentials.credentials()),
    };
    const calls = [clients.Tunnel.Connect(), clients.Raft.Stream(() => {}), clients.ManagerPeers.Drained()];
    const statuses = calls.map(
      (call) => new Promise<StatusObject>((resolve) => call.on('error', () => {}).once('status', resolve)),
    );
    for (const { details, code } of await Promise.all(statuses)) {
      assert.ok(/is not allowed for a worker/.test(details) || code === status.UNIMPLEMENTED, details);
    }
    for (const client of Object.values(clients)) client.close();
  });

  it('a compressed message is not unpacked beyond what a message may have', async () => {
    const session = connectHTTP2(`https://${address}`, { rejectUnauthorized: false });
    session.on('error', () => {});
    const bomb = gzipSync(Buffer.alloc(32 * 1024 * 1024)); // 32 KiB, within what a stranger may send
    const head = Buffer.from([1, 0, 0, 0, 0]);
    head.writeUInt32BE(bomb.length, 1);
    const stream = session.request({
      ':method': 'POST',
      ':path': '/shoal.CertificateAuthority/GetRoot',
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
      te: 'trailers',
    });
    stream.on('error', () => {});
    const ended = new Promise((resolve) => {
      stream.once('response', (headers) => headers['grpc-status'] !== undefined && resolve(headers['grpc-status']));
      stream.once('trailers', (trailers) => resolve(trailers['grpc-status']));
    });
    stream.end(Buffer.concat([head, bomb]));
    stream.resume();
    assert.equal(Number(await ended), status.RESOURCE_EXHAUSTED);
    session.destroy();
  });

  it('an impostor, and one that offers an older TLS, get neither the token nor a request to sign', async () => {
    const { keyPEM: key, certificatePEM: cert } = await materialOf(worker);
    const token = (await clusterOf()).JoinTokens!.Worker;
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const heard: Buffer[] = [];
      const impostor = createTLSServer({ key, cert, maxVersion, ALPNProtocols: ['h2'] }, (socket) => {
        socket.on('error', () => {});
        socket.on('data', (chunk: Buffer) => heard.push(chunk));
        socket.pipe(connectTLS({ ...target, rejectUnauthorized: false, ALPNProtocols: ['h2'] })).pipe(socket); // the true root, from the true manager
      });
      const port = await freePort();
      await new Promise<void>((resolve) => impostor.listen(port, '127.0.0.1', resolve));
      const daemon = await daemons.start(await daemons.options());
      await assert.rejects(daemon.join(joinRequest(token, `127.0.0.1:${port}`)));
      assert.equal(daemon.local().state, 'inactive');
      assert.ok(!Buffer.concat(heard).includes(token) && !Buffer.concat(heard).includes('CERTIFICATE REQUEST'));
      impostor.close();
    }
  });

  it("a worker's stolen key makes nobody a manager, neither as one who is called nor for another node", async () => {
    const material = await materialOf(worker);
    const server = createTLSServer({
      key: material.keyPEM,
      cert: material.certificatePEM,
      ALPNProtocols: ['h2'],
    });
    const port = await freePort();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const other = new Credentials(await materialOf(founder));
    const call = { credentials: other.credentials({ role: 'manager' }), timeout_ms: 3_000 };
    await assert.rejects(
      callOnce('Membership', 'LeaveRaft', `127.0.0.1:${port}`, {}, call),
      /it is a worker, not a manager/,
    );
    server.close();
    const stolen = new Credentials(material);
    const asked = { credentials: stolen.credentials({ role: 'manager' }), timeout_ms: 3_000 };
    const manager = founder.local().nodeID;
    const forbidden = { code: 'forbidden', message: /is not allowed for a worker/ };
    await assert.rejects(callOnce('Membership', 'LeaveRaft', address, { NodeID: manager }, asked), forbidden);
    await assert.rejects(
      callOnce('Membership', 'JoinRaft', address, { NodeID: manager, Addr: address }, asked),
      forbidden,
    );
  });

  it('floods of well-formed frames, from strangers and with a worker’s key, keep no node from being served', async () => {
    const { keyPEM, certificatePEM } = await materialOf(worker);
    const files = [join(daemons.directoryOf(worker), 'key.pem'), join(daemons.directoryOf(worker), 'certificate.pem')];
    await writeFile(files[0]!, keyPEM);
    await writeFile(files[1]!, certificatePEM);
    const script = fileURLToPath(new URL('../../../helpers/http2-flood.js', import.meta.url));
    const floods = [[], files].map((own) => fork(script, [String(target.port), '1500', ...own]));
    const ended = floods.map((flood) => once(flood, 'exit'));
    for (let served = 0; served < 3; served++) {
      // On a machine this busy one may not come through in time: it tries again, as nodes do.
      const isIn = () =>
        joined().then(
          ({ local }) => local !== undefined,
          (error) => assert.equal(error.code, 'unavailable'),
        );
      await eventually(async () => (await isIn()) === true, 'a node is let in meanwhile');
    }
    await Promise.all(ended);
  });

  it('frames that are too large, garbled or endless end their connection and nothing else', async () => {
    const { keyPEM: key, certificatePEM: cert, rootPEM: ca } = await materialOf(worker);
    const open = () =>
      connectTLS({ ...target, key, cert, ca, ALPNProtocols: ['h2'], checkServerIdentity: () => undefined });
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
    for (const bytes of [
      `${preface}\xff\xff\xff\x00\x00\x00\x00\x00\x01`,
      `${preface}\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x04\xff\xff\xff\xff`,
      `${preface}${'\x00\x00\x00\x09\x04\x00\x00\x00\x01'.repeat(1_000)}`,
      // headers that never end
      `${preface}\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\x01\x01\x00\x00\x00\x00\x01\x88${`\x00\x10\x00\x09\x00\x00\x00\x00\x01${'\x88'.repeat(4096)}`.repeat(500)}`,
      'x'.repeat(70_000),
    ]) {
      const socket = open();
      await once(socket, 'secureConnect');
      socket.write(Buffer.from(bytes, 'latin1'));
      await closed(socket);
    }
    const session = connectHTTP2(`https://${address}`, { createConnection: open });
    session.on('error', () => {});
    for (const body of [
      Buffer.from([0, 0xff, 0xff, 0xff, 0xff]),
      Buffer.from([1, 0, 0, 0, 2, 0x78, 0x9c]),
      Buffer.alloc(300, 0xee),
    ]) {
      const stream = session.request({
        ':method': 'POST',
        ':path': '/shoal.CertificateAuthority/Renew',
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      stream.on('error', () => {});
      stream.end(body);
      const ended = await new Promise((resolve) => {
        stream.once('response', (headers) => headers['grpc-status'] !== undefined && resolve(headers['grpc-status']));
        stream.once('trailers', (trailers) => resolve(trailers['grpc-status']));
        stream.once('close', () => resolve('closed'));
      });
      assert.notEqual(ended, '0');
    }
    session.destroy();
    await eventually(async () => (await founder.manager()!.read()).count('Node') > 0, 'the manager answers');
  });
});
