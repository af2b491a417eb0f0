import assert from 'node:assert/strict';
import { readdirSync, readlinkSync } from 'node:fs';
import { libuvHandles } from '../../../../src/network/user-space/transport/libuv-handles.js';
import { LibuvTransport } from '../../../../src/network/user-space/transport/libuv-transport.js';
import { SocketTransport } from '../../../../src/network/user-space/transport/socket-transport.js';
import { noEvents, type TcpStream } from '../../../../src/network/user-space/transport/tcp-transport.js';
import { eventually } from '../../../helpers/eventually.js';
import { TestServer } from '../../../helpers/net.js';

/** The open sockets of this process, as `socket:[inode]`. */
function openSockets(): string[] {
  return readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/self/fd/${descriptor}`)].filter((target) => target.startsWith('socket:'));
    } catch {
      return []; // the descriptor of the listing itself
    }
  });
}

for (const transport of [new LibuvTransport(libuvHandles()!), new SocketTransport()]) {
  describe(`a stream of ${transport.constructor.name} that is reset`, () => {
    let server: TestServer;
    let stream: TcpStream;
    let before: string[];
    beforeEach(async () => {
      server = await TestServer.start(() => {});
      before = openSockets();
      await new Promise((resolve) => {
        stream = transport.connect('127.0.0.1', server.port, resolve);
      });
      await eventually(() => server.accepted === 1);
    });
    afterEach(() => server.end());

    const socketsAfterReset = async () => {
      stream.reset();
      for (const socket of server.sockets) socket.destroy();
      await eventually(() => server.sockets.size === 0);
      await new Promise(setImmediate);
      return openSockets().filter((socket) => !before.includes(socket));
    };

    it('closes its descriptor while its FIN is being sent', async () => {
      stream.end();
      assert.deepEqual(await socketsAfterReset(), []);
    });

    it('closes its descriptor while its FIN waits behind data that the other side does not read', async () => {
      stream.write(Buffer.alloc(32 * 1024 * 1024));
      stream.end();
      assert.deepEqual(await socketsAfterReset(), []);
    });

    it('closes its descriptor after its FIN was sent', async () => {
      await new Promise<void>((finished) => {
        stream.events = { ...noEvents, finished };
        stream.end();
      });
      assert.deepEqual(await socketsAfterReset(), []);
    });
  });
}
