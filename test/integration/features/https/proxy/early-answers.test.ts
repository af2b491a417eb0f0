import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { proxyLimits } from '../../../../../src/features/https/proxy/limits.js';
import { TaskEndpoint } from '../../../../../src/features/https/proxy/tasks/task-endpoint.js';
import { eventually } from '../../../../helpers/eventually.js';
import { certificateFor, type ProxyFixture, useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

const refusal = 'HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno';

describe('a task that closes while the proxy sends it a body', () => {
  /** The proxy's next write comes before its next read. Resolves with what the call reports. */
  async function outcomeOf(protocol: string, answer: string, closing: 'destroy' | 'resetAndDestroy'): Promise<string> {
    const { KeyPEM: key, ChainPEM: cert } = certificateFor('shop.test');
    const body = new Readable({ read() {} });
    const server = createServer({ noDelay: true }, (tcp) => {
      const socket = protocol === 'https' ? new TLSSocket(tcp, { isServer: true, key, cert }) : tcp;
      socket.on('error', () => {});
      socket.once('data', () =>
        socket.write(answer, () => {
          tcp[closing]();
          for (let count = 0; count < 3; count++) body.emit('data', Buffer.from('more'));
        }),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const endpoint = new TaskEndpoint('a', '127.0.0.1', port, new ManualClock(), proxyLimits);
    const head = { method: 'POST', target: '/', authority: 'shop.test', headers: [], upgrade: '' };
    const request = { ...head, body, hasLength: false, takesTrailers: false, isRepeatable: false };
    let told = '';
    return new Promise<string>((resolve) => {
      const onHead = (status: number) => {
        told = `${status} `;
      };
      const onBody = (chunk: Buffer | undefined, isEnd: boolean) => {
        told += chunk ?? '';
        if (isEnd) resolve(told);
      };
      endpoint.sharedPool.call(
        protocol,
        request,
        { onContinue() {}, onHead, onBody, onFailure: (failure) => resolve(`${told}[${failure}]`) },
        0,
      );
    }).finally(() => server.close());
  }

  for (const protocol of ['http', 'https']) {
    for (const [what, answer, closing, expected] of [
      ['an answer before a close', refusal, 'destroy', '413 no'],
      ['an answer before a reset', refusal, 'resetAndDestroy', '413 no'],
      ['an answer that ends with a close', 'HTTP/1.0 200 OK\r\n\r\nyes', 'destroy', '200 yes'],
      ['a refusal that ends with a reset', 'HTTP/1.0 401 Who\r\n\r\nno', 'resetAndDestroy', '401 no'],
      ['a break if a reset ends another answer', 'HTTP/1.0 200 OK\r\n\r\nye', 'resetAndDestroy', '200 ye[broken]'],
      ['a break if the answer is too short', refusal.slice(0, -1), 'resetAndDestroy', '413 n[broken]'],
      ['a break if there is no answer', '', 'resetAndDestroy', '[broken]'],
    ] as const) {
      it(`gives ${what}, by ${protocol}`, async () =>
        assert.equal(await outcomeOf(protocol, answer, closing), expected));
    }
  }
});

describe('an upload that is refused before its end', () => {
  const start = useProxies();
  const upload = Buffer.alloc(16 * 1024 * 1024);
  const head = `POST / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\nContent-Length: ${upload.length}\r\n\r\n`;
  let at: ProxyFixture;
  beforeEach(async () => {
    at = await start();
    const refuse = (socket: Socket) => socket.once('data', () => socket.write(refusal, () => socket.destroy()));
    await at.serve(createServer(refuse));
  });

  for (const how of [
    ['--http1.1', 'http://shop.test/'],
    ['--http1.1', 'https://shop.test/'],
    ['--http2', 'https://shop.test/'],
  ]) {
    it(`gets the task's answer to curl ${how.join(' ')}, and is no failure of the task`, async () => {
      const folder = mkdtempSync(join(tmpdir(), 'shoal-upload-'));
      at.atEnd(() => rmSync(folder, { recursive: true }));
      writeFileSync(join(folder, 'upload'), upload);
      for (let count = 0; count < 5; count++)
        assert.equal(
          await at.curl('-w', ' %{http_code}', '-H', 'Expect:', '-T', join(folder, 'upload'), ...how),
          'no 413',
        );
      const [{ Requests, Failed } = assert.fail()] = at.proxy.takeTraffic().tasks;
      assert.deepEqual([Requests, Failed], [5, 0]);
    });
  }

  it('can be sent to its end on a connection that closes after the answer', async () => {
    const client = at.raw(head);
    await eventually(() => client.ended);
    assert.match(client.text, /^HTTP\/1.1 413 .*no$/s);
    assert.ifError(await new Promise((resolve) => client.socket.write(upload, resolve)));
    await at.proxy.retire();
  });

  it('keeps such a connection no longer than an idle one', async () => {
    const client = at.raw(head);
    await eventually(() => client.ended);
    await at.pass(proxyLimits.idle_ms);
    await at.proxy.retire();
  });
});
