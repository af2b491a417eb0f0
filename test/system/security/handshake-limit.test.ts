import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createSecureContext, createServer as createTLSServer, type TlsOptions } from 'node:tls';
import { promisify } from 'node:util';
import { isConnected, serviceClient } from '../../../src/model/encoding/rpc.js';
import { createAuthority } from '../../../src/security/certificates/authority.js';
import { ReloadingCredentials } from '../../../src/security/credential-reload.js';
import { callOnce } from '../../../src/security/grpc-calls.js';
import { eventually } from '../../helpers/eventually.js';
import { issueKeyPair, nodeID } from '../../helpers/security/certificates.js';

describe('the handshake with another node', () => {
  const servers: Server[] = [];
  const sockets: Socket[] = [];
  let tls: TlsOptions;
  let ca: string;

  before(async () => {
    const authority = await createAuthority(Date.now());
    const { keyPEM, certificatePEM } = await issueKeyPair(authority, nodeID(0), 'manager');
    tls = { key: keyPEM, cert: certificatePEM, ALPNProtocols: ['h2'] };
    ca = authority.certificatePEM;
  });
  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    for (const server of servers.splice(0)) server.close();
  });

  async function listen(server: Server): Promise<string> {
    servers.push(server.on('connection', (socket) => sockets.push(socket.on('error', () => {}))));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  const credentialsWith = (limit_ms: number) =>
    new ReloadingCredentials(
      { context: () => createSecureContext({ ca }), rejectionReason: () => undefined },
      limit_ms,
    );

  /** Only the limit of the handshake can end this call within the test's time. */
  const callSilentPeer = (address: string, limit_ms: number) =>
    assert.rejects(
      callOnce(
        'CertificateAuthority',
        'GetRoot',
        address,
        {},
        { credentials: credentialsWith(limit_ms), timeout_ms: 600_000, connect_ms_max: 600_000 },
      ),
      { code: 'unavailable', message: new RegExp(`no handshake within ${limit_ms / 1000} s`) },
    );

  const silentPeers = {
    'does not respond to TLS': () => createServer((socket) => socket.resume()),
    'completes TLS, but does not begin HTTP/2': () =>
      createTLSServer(tls, (socket) => socket.on('error', () => {}).resume()),
  };
  for (const [what, create] of Object.entries(silentPeers))
    it(`is given up, and its connection closed, if the peer ${what}`, async () => {
      await callSilentPeer(await listen(create()), 500);
      await eventually(() => sockets[0]?.closed === true, 'the end of the connection');
    });

  it('has no time limit left once it is complete', async () => {
    const limit_ms = 2_000;
    const client = serviceClient('Tunnel', await listen(createSecureServer(tls)), credentialsWith(limit_ms));
    try {
      await promisify(client.waitForReady).call(client, Number.POSITIVE_INFINITY);
      const connection = sockets.at(-1)!;
      await callSilentPeer(await listen(createServer()), limit_ms); // this limit ends later
      assert.deepEqual([isConnected(client), connection.closed], [true, false]);
    } finally {
      client.close();
    }
  });
});
