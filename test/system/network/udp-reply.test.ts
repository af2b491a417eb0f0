import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { replyTo } from '../../../src/network/udp-reply.js';

describe('the answer to a datagram', () => {
  it('arrives, and is dropped if its sender has no port or the socket was closed meanwhile', async () => {
    const socket = createSocket('udp4').bind(0, '127.0.0.1');
    await once(socket, 'listening');
    const sender = socket.address();
    try {
      replyTo(socket, { ...sender, port: 0 }, Buffer.from('lost'));
      replyTo(socket, sender, Buffer.from('answer'));
      assert.equal(String((await once(socket, 'message'))[0]), 'answer');
    } finally {
      socket.close();
    }
    assert.doesNotThrow(() => replyTo(socket, sender, Buffer.from('late')));
  });
});
