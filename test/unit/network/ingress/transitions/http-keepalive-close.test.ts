import assert from 'node:assert/strict';
import {
  KeepAliveClose,
  keepAliveCloseElements,
} from '../../../../../src/network/ingress/transitions/http-keepalive-close.js';
import { ipv4Ruleset } from '../../../../../src/network/kernel/nft-rules.js';
import { renderChange } from '../../../../../src/network/tools/nft-ruleset.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

const to = (taskID: string, keepsHttpUntouched = false) => ({ taskID, keepsHttpUntouched });

/** What the rules make of a packet's payload, as the kernel reads them. */
function afterRules(payload: string, entry = 'ending'): string {
  const { chains } = keepAliveCloseElements(new Set(['tcp 172.17.0.2 80']), 4, true);
  const bytes = Buffer.from(payload, 'latin1');
  const read = (from: string, size: string) => bytes.subarray(Number(from) / 8, (Number(from) + Number(size)) / 8);
  const masked = (is: Buffer, mask: string) =>
    is.map((byte, at) => byte & Number.parseInt(mask.slice(2 * at, 2 * at + 2), 16));
  const has = (rule: string) =>
    [...rule.matchAll(/@ih,(\d+),(\d+)(?: & 0x([0-9a-f]+))? == 0x([0-9a-f]+)/g)].every(
      ([, from = '', size = '', mask = 'f'.repeat(256), value]) =>
        Buffer.from(masked(read(from, size), mask)).toString('hex') === value,
    );
  const finalRule = (chain: string): string | undefined => {
    for (const rule of chains.get(chain)!.rules) {
      if (!has(rule)) continue;
      const [, verdict, target] = / ?(goto|jump) (\w+)$/.exec(rule) ?? [];
      if (target === undefined) return rule.endsWith('return') ? undefined : rule;
      const found = finalRule(target);
      if (found !== undefined || verdict === 'goto') return found;
    }
    return undefined;
  };
  const rule = finalRule(entry);
  const [, from = '', size = '', hex = ''] = /@ih,(\d+),(\d+) set 0x([0-9a-f]+) accept$/.exec(rule ?? '') ?? [];
  if (rule !== undefined) read(from, size).set(Buffer.from(hex, 'hex'));
  return bytes.toString('latin1');
}

const answer = (...headers: string[]) => `HTTP/1.1 200 OK\r\n${headers.map((one) => `${one}\r\n`).join('')}\r\nbody`;

describe('the last response on a kept HTTP connection through the kernel', () => {
  it('says Connection: close where the server says keep-alive', () => {
    for (let length = 0; length < 300; length++) {
      const [before, after] = [`X: ${'x'.repeat(length)}`, 'Content-Length: 4'];
      const close = 'close     ';
      for (const name of ['Connection', 'connection']) {
        for (const said of ['keep-alive', 'Keep-Alive']) {
          assert.equal(
            afterRules(answer(before, `${name}: ${said}`, after)),
            answer(before, `${name}: ${close}`, after),
          );
        }
      }
    }
  });

  it('is one of HTTP/1.0 where the server only says how long it is', () => {
    for (let length = 0; length < 300; length++) {
      const text = answer(`X: ${'x'.repeat(length)}`, 'content-length: 4');
      assert.equal(afterRules(text), text.replace('HTTP/1.1', 'HTTP/1.0'));
    }
  });

  it('is left alone when it says so itself or is in chunks, and so is what is no answer', () => {
    const texts = [
      answer('Transfer-Encoding: chunked'),
      answer('Upgrade: websocket', 'Connection: Upgrade'),
      answer(`X: ${'x'.repeat(400)}`, 'Content-Length: 4'),
      ...['', 'x'].map((odd) => `${answer(`X: ${odd}`)}\r\nConnection: keep-alive\r\nContent-Length: 4\r\n`),
      'HTTP/1.0 200 OK\r\nContent-Length: 4\r\n\r\nbody',
      'body that says\r\nConnection: keep-alive\r\nContent-Length: 4\r\n',
      '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03',
    ];
    for (const text of texts) assert.equal(afterRules(text), text);
  });

  it('is asked for in the request, but not in an upgrade', () => {
    const request = (value: string) => `POST / HTTP/1.1\r\nConnection: ${value}\r\nContent-Length: 0\r\n\r\n`;
    assert.equal(afterRules(request('keep-alive'), 'ending_requests'), request('close     '));
    assert.equal(afterRules(request('keep-alive, Upgrade'), 'ending_requests'), request('keep-alive, Upgrade'));
  });

  it('changes bytes from even places on, as checksums need it, and by default has no offset beyond 255', () => {
    const rules = [...keepAliveCloseElements(new Set(['10.0.1.2'])).chains.values()].flatMap((chain) => chain.rules);
    const offsets = (pattern: RegExp) => [...rules.join().matchAll(pattern)].map(([, bits]) => Number(bits) / 8);
    assert.deepEqual(new Set(offsets(/@ih,(\d+),\d+ set/g).map((offset) => offset % 2)), new Set([0]));
    assert.equal(Math.max(...offsets(/@ih,(\d+)/g)), 255);
  });

  it('is made so where the rules led lately: for a minute, not of UDP, not of opaque services, not where they lead again', async () => {
    const clock = new ManualClock();
    const ending = new KeepAliveClose(clock);
    const before = new Map([
      ['tcp 172.17.0.2 80', to('a')],
      ['udp 172.17.0.2 53', to('a')],
      ['tcp 172.17.0.3 80', to('b', true)],
      ['10.0.1.2', to('c')],
      ['10.0.1.3', to('d')],
    ]);
    const after = new Map([['10.0.1.3', to('d')]]);
    assert.deepEqual([...ending.update(before, after)], ['tcp 172.17.0.2 80', '10.0.1.2']);
    assert.deepEqual([...ending.update(after, new Map([['10.0.1.2', to('e')]]))], ['tcp 172.17.0.2 80', '10.0.1.3']);
    await clock.advance(60_000);
    assert.deepEqual([...ending.update(new Map(), new Map())], []);
  });

  it('needs no rule while no task leaves, and its rules are removed in an order that the kernel allows', () => {
    const rules = (ending: string[]) =>
      ipv4Ruleset({ peers: new Map(), networks: new Map(), services: new Map() }, 'me', [], {
        routes: [],
        publishAddress: '',
        localDnat: new Map(),
        starting: new Set(),
        ending: new Set(ending),
        engineBridges: [],
        snatBridges: [],
      });
    const [none, some] = [rules([]), rules(['tcp 172.17.0.2 80', '10.0.1.2'])];
    assert.deepEqual([none.chains.has('ending'), none.chains.has('last_answer')], [false, false]);
    const come = renderChange(none, some).split('\n');
    assert.match(come[0]!, /^add chain/);
    assert.match(come[1]!, /^add chain/);
    assert.ok(come.includes('add element ip shoal ending_ports { 172.17.0.2 . 80 }'), come.join('\n').slice(-500));
    const actions = renderChange(some, none)
      .split('\n')
      .filter((line) => line.includes('chain'))
      .map((line) => line.split(' ')[0]);
    assert.deepEqual(actions, [...Array(5).fill('flush'), ...Array(5).fill('delete')]);
  });
});
