import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { bodyReaderOf } from '../../../../src/api/engine/upgrade-body.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';

const head = (encoding = 'chunked') =>
  `POST /session HTTP/1.1\r\nHost: d\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nTransfer-Encoding: ${encoding}\r\n\r\n`;

describe('an upgrade request with a chunked body', () => {
  let api: ApiFixture;
  /** What the engine has read together with the headers. */
  let body: string;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    // Agrees at once, as an engine does to a session, and then echoes.
    (await api.addEngine()).server.on('upgrade', (_request, socket: Socket, first: Buffer) => {
      body = first.toString();
      socket.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n');
      socket.on('error', () => {}).pipe(socket);
    });
  });
  afterEach(() => api.stop());
  const send = (request: string) => {
    const socket = connect({ path: api.socket, allowHalfOpen: true });
    socket.write(request);
    return socket;
  };

  for (const [name, sent] of Object.entries({ empty: '0\r\n\r\n', whole: '2\r\n{}\r\n0\r\n\r\n', unfinished: '' })) {
    it(`is upgraded when that is ${name}, and no part of it gets into the stream`, async () => {
      const socket = send(head() + sent);
      assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 101 /);
      assert.equal(await text(socket.end('stream')), 'stream');
      assert.equal(body, sent);
    });
  }

  it('is refused when its chunks are malformed, or it has another encoding', async () => {
    assert.match(await text(send(`${head()}zz\r\n`)), /^HTTP\/1.1 400 .*chunks of the request body are malformed/s);
    assert.match(await text(send(head('gzip, chunked'))), /^HTTP\/1.1 400 .*only chunked is supported/s);
  });

  it('has the same body wherever its bytes are split', () => {
    const bytes = Buffer.from('3;a=b\r\n{\r\n\r\nA\r\n0123456789\r\n0\r\nX: y\r\n\r\nstream');
    for (let at = 0; at < bytes.length - 'stream'.length; at++) {
      const reader = bodyReaderOf({ headers: { 'transfer-encoding': 'chunked' } } as IncomingMessage);
      const [one, two] = [reader.read(bytes.subarray(0, at)), reader.read(bytes.subarray(at))];
      assert.deepEqual([`${one.body}${two.body}`, one.rest, `${two.rest}`], ['{\r\n0123456789', undefined, 'stream']);
    }
  });
});
