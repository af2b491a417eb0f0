import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { systemClock } from '../../../../src/model/async/clock.js';
import { systemRandom } from '../../../../src/model/random.js';
import { InterimRelay } from '../../../../src/network/dns/interim-relay.js';
import { freePort } from '../../../helpers/net.js';

const gateway = '127.0.0.1';

function bound(port: number, reuseAddr: boolean): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', reuseAddr });
  return new Promise((resolve) => socket.bind(port, gateway, () => resolve(socket)));
}

describe('DNS queries after a daemon was killed', () => {
  it('wait for the next daemon, and get its answers', async () => {
    const former = await bound(0, false);
    const { port } = former.address();
    const nextPort = await freePort();
    new InterimRelay(gateway, systemClock, systemRandom, { former: port, next: nextPort }).start();
    const client = await bound(0, false);
    const answer = new Promise<Buffer>((resolve) => client.once('message', resolve));
    await new Promise<void>((resolve) => former.close(() => resolve()));
    const query = Buffer.from('\x12\x34 a query of a container');
    // The relay listens a moment later; until then the query is refused, as by a daemon that is gone.
    const sending = setInterval(() => client.send(query, port, gateway), 20);
    await new Promise((resolve) => setTimeout(resolve, 100));
    const next = await bound(nextPort, true);
    next.on('message', (bytes, from) => next.send(Buffer.concat([bytes, Buffer.from('!')]), from.port, from.address));
    assert.deepEqual(await answer, Buffer.from('\x12\x34 a query of a container!'));
    clearInterval(sending);
    for (const socket of [client, next]) socket.close();
  });
});
