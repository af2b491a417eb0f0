import assert from 'node:assert/strict';
import { webcrypto } from 'node:crypto';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type ConnectionOptions, connect } from 'node:tls';
import * as fc from 'fast-check';
import { parseClientHello } from '../../../../../src/features/https/proxy/clients/client-hello.js';
import { buyCertificate } from '../../../../helpers/https/bought-certificates.js';
import { certificateFor, ProxyFixture } from '../../../../helpers/https/proxy-fixture.js';
import { firstSeed, scaled } from '../../../../helpers/seeds.js';

describe('the handshake of a proxy', () => {
  let at: ProxyFixture;
  beforeEach(async () => {
    at = await new ProxyFixture().start();
  });
  afterEach(() => at.end());
  const challenge = { Token: 'token', KeyAuthorization: 'token.key' };

  /** The names in the certificate, and the response. */
  async function get(options: ConnectionOptions, path = '/'): Promise<string> {
    const socket = connect({ host: '127.0.0.1', port: at.securePort, rejectUnauthorized: false, ...options });
    await once(socket, 'secureConnect');
    const { subjectaltname } = socket.getPeerCertificate();
    socket.write(`GET ${path} HTTP/1.0\r\nHost: shop.test\r\n\r\n`);
    return `${subjectaltname} ${await text(socket).catch(() => '')}`;
  }

  it('gives a client without SNI a certificate that names no site, and routes it by its Host header', async () => {
    await at.serve();
    assert.match(await get({}), /^DNS:default.invalid .*"task":"a"/s);
  });

  it("lets a CDN fetch a name's HTTP-01 challenge before its first certificate", async () => {
    at.settings = { Challenges: [{ ...challenge, Name: 'new.test', Type: 'http-01' }] };
    await at.serve();
    assert.match(await get({ servername: 'new.test' }, '/.well-known/acme-challenge/token'), /token\.key$/);
    await assert.rejects(get({ servername: 'other.test' }), /handshake failure/);
  });

  it('serves a site during its TLS-ALPN-01 challenge, but not to the CA', async () => {
    at.settings = { Challenges: [{ ...challenge, Name: 'shop.test', Type: 'tls-alpn-01' }] };
    await at.serve();
    assert.match(await get({ servername: 'shop.test', ALPNProtocols: ['acme-tls/1', 'http/1.1'] }), /"task":"a"/);
    assert.equal(await get({ servername: 'shop.test', ALPNProtocols: ['acme-tls/1'] }), 'DNS:shop.test ');
  });

  it("presents a name's RSA certificate although an address has an ECDSA one", async () => {
    const rsa = {
      name: 'RSASSA-PKCS1-v1_5',
      modulusLength: 2048,
      publicExponent: new Uint8Array([1, 0, 1]),
      hash: 'SHA-256',
    };
    const { leafPEM, keyPEM } = await buyCertificate(['shop.test'], {
      keys: await webcrypto.subtle.generateKey(rsa, true, ['sign']),
    });
    at.certificates = [certificateFor('127.0.0.1'), { ID: 'shop.test', ChainPEM: leafPEM, KeyPEM: keyPEM }];
    await at.serve();
    assert.match(await get({ servername: 'shop.test' }), /^DNS:shop.test /);
  });
});

describe('the parser of a ClientHello', () => {
  const helloOf = (options: ConnectionOptions) =>
    new Promise<Buffer>((resolve) =>
      connect({ ...options, ca: [], socket: new Duplex({ read() {}, write: resolve }) }),
    );

  it("reads OpenSSL's in records of any size, and asks for no more than is missing", () =>
    fc.assert(
      fc.property(
        fc.option(fc.domain(), { nil: '' }),
        fc.shuffledSubarray(['h2', 'acme-tls/1']),
        fc.constantFrom('TLSv1.2', 'TLSv1.3'),
        fc.integer({ min: 80, max: 600 }),
        async (serverName, ALPNProtocols, maxVersion, size) => {
          const message = (await helloOf({ servername: serverName.toUpperCase(), ALPNProtocols, maxVersion })).subarray(
            5,
          );
          const parts = Array.from({ length: Math.ceil(message.length / size) }, (_, at) =>
            message.subarray(at * size, (at + 1) * size),
          );
          const bytes = Buffer.concat(
            parts.flatMap((part) => [Buffer.from([22, 3, 1, part.length >> 8, part.length]), part]),
          );
          assert.deepEqual(parseClientHello(bytes), {
            serverName,
            isValidation: ALPNProtocols.join() === 'acme-tls/1',
          });
          for (let length = 0; length < bytes.length; length++) {
            const needed = Number(parseClientHello(bytes.subarray(0, length)));
            assert.ok(length < needed && needed <= bytes.length);
          }
        },
      ),
      { seed: firstSeed, numRuns: scaled(40) },
    ));

  it('neither throws nor waits for more than 33 KiB, whichever bytes are damaged', async () => {
    const hello = await helloOf({ servername: 'shop.test', ALPNProtocols: ['h2'] });
    const property = fc.property(fc.array(fc.tuple(fc.nat(hello.length - 1), fc.nat(255))), (changes) => {
      const bytes = Buffer.from(hello);
      for (const [at, byte] of changes) bytes[at] = byte;
      const result = parseClientHello(bytes);
      return typeof result !== 'number' || (bytes.length < result && result < 33 * 1024);
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(2_000) });
  });
});
