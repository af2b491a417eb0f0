import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { checkedReport } from '../../../../../src/features/https/entrance/checked-report.js';
import { type ControlReport, readControlLines } from '../../../../../src/features/https/process/control-messages.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { firstSeed, scaled } from '../../../../helpers/seeds.js';

const report: ControlReport = {
  answers: 1,
  error: 'error',
  status: {
    identity: { build: '1', role: 'proxy', address: '', plainPort: 80, securePort: 443 },
    isRetiring: false,
    failedPorts: [{ port: 80, code: 'EADDRINUSE' }],
    drainingTasks: ['task'],
    limitations: { 'http-route-refused': { reason: 'reason', subjects: ['shop'] } },
  },
  traffic: {
    tasks: [{ ServiceID: 'shop', TaskID: 'task', Requests: 2, Failed: 1, OpenConnections: 0 }],
    awaited: ['shop'],
    hosts: [{ host: 'shop.test', serviceID: 'shop', answers: [0, 1, 0, 0, 1], duration_s: 0.5 }],
  },
  log: { destinations: { daemonLog: true, archive: false }, access: ['line'], messages: ['line'], dropped: 0 },
};

describe('control messages of the HTTP proxy', () => {
  it('arrive unchanged up to the first malformed or long line, however the bytes are split', async () => {
    const { below } = seededRandom(firstSeed);
    const characters = ['a', 'ü', '€', '🐟', '\n', '\r', '"', '\\', '\0', '\u2028'];
    const text = () => Array.from({ length: below(12) }, () => characters[below(characters.length)]).join('');
    for (let round = 0; round < scaled(500); round++) {
      const sent = Array.from({ length: 5 }, () => ({ error: text() }));
      const lines = sent.map((message) => JSON.stringify(message));
      const bad = [lines[0]!.slice(0, below(lines[0]!.length)), JSON.stringify({ error: 'x'.repeat(100) }), 'null'];
      const badAt = below(lines.length + 1);
      lines.splice(badAt, 0, bad[below(bad.length)]!);
      const stream = new PassThrough();
      const received: unknown[] = [];
      readControlLines(stream as unknown as Socket, 100, (message) => received.push(checkedReport(message)));
      const bytes = [...Buffer.from(`${lines.join('\n')}\n`)];
      while (bytes.length > 0) stream.write(Buffer.from(bytes.splice(0, 1 + below(2 ** below(9)))));
      await once(stream.end(), 'close');
      assert.deepEqual(received, sent.slice(0, badAt), `seed ${firstSeed}: ${lines}`);
    }
  });

  it('are refused if any value has another type, or is out of range', () => {
    const { below } = seededRandom(firstSeed);
    const outOfRange = [-1, Number.POSITIVE_INFINITY, 'x'.repeat(4097)];
    const damage = (value: unknown): unknown => {
      if (typeof value === 'object' && below(5) > 0) {
        const copy = structuredClone(value) as Record<string, unknown>;
        const keys = Object.keys(copy);
        const key = keys[below(keys.length)]!;
        return Object.assign(copy, { [key]: damage(copy[key]) });
      }
      const others = [0, '1', true, [], {}].filter((other) => other.constructor !== value!.constructor);
      return [...others, ...outOfRange][below(others.length + outOfRange.length)];
    };
    assert.equal(checkedReport(report), report);
    for (let round = 0; round < scaled(2000); round++) {
      const damaged = damage(report);
      assert.throws(() => checkedReport(damaged), /an invalid report/, `seed ${firstSeed}: ${JSON.stringify(damaged)}`);
    }
  });
});
