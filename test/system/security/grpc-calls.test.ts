import assert from 'node:assert/strict';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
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

  it('tells a node that lacks a method from one that is not a manager', async () => {
    const server = new grpc.Server();
    const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', grpc.ServerCredentials.createInsecure());
    const address = `127.0.0.1:${port}`;
    const options = { credentials: grpc.credentials.createInsecure(), timeout_ms: 60_000, connect_ms_max: 60_000 };
    try {
      await assert.rejects(callOnce('NodeDisk', 'Measure', address, {}, options), { code: 'unknown-method' });
      await assert.rejects(callOnce('Membership', 'Drain', address, {}, options), { code: 'not-a-manager' });
    } finally {
      server.forceShutdown();
    }
  });
});
