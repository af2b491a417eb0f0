import assert from 'node:assert/strict';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import { ReloadingCredentials } from '../../../src/security/credential-reload.js';
import { callOnce } from '../../../src/security/grpc-calls.js';

describe('a call to another node', () => {
  it('fails early if the host does not respond to the connection', async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => sockets.push(socket.on('error', () => {})));
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const credentials = new ReloadingCredentials({ context: createSecureContext, rejectionReason: () => undefined });
    try {
      const limits = { credentials, timeout_ms: 600_000, connect_ms_max: 50 };
      await assert.rejects(callOnce('CertificateAuthority', 'GetRoot', address, {}, limits), {
        code: 'unavailable',
        message: `${address}: no connection within 0.05 s`,
      });
    } finally {
      for (const socket of sockets) socket.destroy();
      silent.close();
    }
  });
});
