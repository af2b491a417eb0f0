import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { parseProxyHeader, signedProxyHeader } from '../../../../../src/features/https/process/proxy-header.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { firstSeed, scaled } from '../../../../helpers/seeds.js';

const key = Buffer.alloc(32, 7);
const nonce = Buffer.alloc(16, 9);
/** Of version 2, without further fields: from 192.0.2.7 to 192.0.2.1, port 443. */
const unsigned = Buffer.from('0d0a0d0a000d0a515549540a2111000cc0000207c0000201d43101bb', 'hex');

describe('PROXY headers', () => {
  it('carry addresses of both families', () => {
    for (const clientAddress of ['192.0.2.7', '::1', '2001:db8::', '2001:db8:0:1:2:3:4:5', '2001:db8::1:0:0:7']) {
      const header = signedProxyHeader(clientAddress, 1, key, nonce);
      assert.deepEqual(parseProxyHeader(header, key, nonce), { length: header.length, clientAddress, hops: 1 });
      for (let end = 1; end < header.length; end++)
        assert.equal(parseProxyHeader(header.subarray(0, end), key), 'incomplete');
    }
  });

  it('are not signed after any change, with another key, or without one', () => {
    const isSigned = (bytes: Buffer, by: Buffer) => {
      const header = parseProxyHeader(bytes, by, nonce);
      return typeof header === 'object' && header.hops > 0;
    };
    const header = signedProxyHeader('192.0.2.7', 1, key, nonce);
    for (let at = 0; at < header.length; at++)
      assert.equal(isSigned(Buffer.from(header).fill(header[at]! ^ 2, at, at + 1), key), false);
    assert.equal(isSigned(header, Buffer.alloc(32)), false);
    assert.equal(isSigned(signedProxyHeader('192.0.2.7', 1, Buffer.alloc(0), nonce), Buffer.alloc(0)), false);
  });

  it('are told from requests, and from what only begins like one', () => {
    const parse = (text: string) => parseProxyHeader(Buffer.from(text, 'latin1'), key);
    for (const text of ['GET /', 'POST /', 'PROPFIND /', 'PRI * HTTP/2.0', '\r\nGET /', '\x16\x03'])
      assert.equal(parse(text), 'none');
    for (const text of ['PROXY TCP4 ::1 ::1 1 2\r\n', 'PROXY TCP4 name 192.0.2.1 1 2\r\n', `PROXY ${'x'.repeat(200)}`])
      assert.equal(parse(text), 'invalid');
    assert.equal(parseProxyHeader(Buffer.from(unsigned).fill(255, 14, 16), key), 'invalid');
    assert.equal(parseProxyHeader(Buffer.from(unsigned).fill(4, 15, 16), key), 'invalid');
    assert.deepEqual(parse('PROXY TCP6 2001:DB8:0::1 ::1 1 2\r\nGET'), {
      length: 34,
      clientAddress: '2001:db8::1',
      hops: 0,
    });
    assert.deepEqual(parse('PROXY UNKNOWN\r\n'), { length: 15, clientAddress: undefined, hops: 0 });
  });

  it('give one result however damaged bytes arrive, and are signed only if intact', () => {
    const { below } = seededRandom(firstSeed);
    const noise = (length: number) => Buffer.from(Array.from({ length }, () => below(256)));
    const outcomes = new Set<string>();
    for (let round = 0; round < scaled(5000); round++) {
      const nonce = noise(16);
      const [ipv4, ipv6] = [noise(4).join('.'), `2001:db8::${noise(2).toString('hex')}`];
      const signed = signedProxyHeader(below(2) === 0 ? ipv4 : ipv6, 1, key, nonce);
      const texts = [`TCP4 ${ipv4} ${ipv4} 1 2`, `TCP6 ${ipv6} ::1 1 2`, `TCP6 ::ffff:${ipv4} ::1 1 2`, 'UNKNOWN'];
      const samples = [signed, signedProxyHeader(ipv4, 1, key, noise(16)), unsigned, `PROXY ${texts[below(4)]}\r\n`];
      let bytes = Buffer.concat([Buffer.from(samples[below(4)]!), noise(below(120))]);
      for (let edits = below(3); edits > 0; edits--) {
        const at = below(60);
        const inserted = below(2) === 0 ? noise(below(2)) : Buffer.from(':.% 0f\r\0'[below(8)]!);
        bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + below(2))]);
      }
      const about = `seed ${firstSeed}: ${bytes.toString('hex')}`;
      const parse = (length: number) => parseProxyHeader(bytes.subarray(0, length), key, nonce);
      const [header, early] = [parse(bytes.length), parse(1 + below(bytes.length))];
      if (early !== 'incomplete') assert.deepEqual(early, header, about);
      const outcome = typeof header === 'string' ? header : header.hops > 0 ? 'signed' : 'unsigned';
      outcomes.add(outcome);
      assert.equal(outcome === 'signed', bytes.indexOf(signed) === 0, about);
      if (typeof header === 'string') continue;
      assert.deepEqual([parse(header.length - 1), parse(header.length)], ['incomplete', header], about);
      assert.ok(header.clientAddress === undefined || isIP(header.clientAddress), about);
    }
    assert.deepEqual([...outcomes].sort(), ['incomplete', 'invalid', 'none', 'signed', 'unsigned']);
  });
});
