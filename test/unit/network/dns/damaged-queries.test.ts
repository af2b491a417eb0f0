import assert from 'node:assert/strict';
import packet from 'dns-packet';
import * as fc from 'fast-check';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { addressAnswer, answerQuery, asDatagram } from '../../../../src/network/dns/query-answer.js';
import { encodeTcpMessage, TcpMessageReader } from '../../../../src/network/dns/tcp-messages.js';
import { items, service, task } from '../../../helpers/network/name-records.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

describe('the DNS server', () => {
  it('ignores a damaged query, or sends a well-formed response that repeats its id and question', async () => {
    const tasks = Array.from({ length: 100 }, (_, at) => task(`t${at}`, `10.0.0.${at + 2}`));
    const records = new DnsRecords(items(service('a', 'web', '10.0.0.250', ...tasks)));
    const questions = fc.record({
      name: fc.constantFrom('web', 'tasks.web', '2.0.0.10.in-addr.arpa', 'shop.test', 'x.shoal.internal'),
      type: fc.constantFrom('A' as const, 'AAAA' as const, 'PTR' as const, 'MX' as const),
    });
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });
    const option = { type: 'OPT', name: '.', udpPayloadSize: 4096 } as packet.OptAnswer;
    let responses = 0;
    const property = fc.property(questions, fc.subarray([option]), changes, (question, additionals, damage) => {
      const query = packet.encode({ type: 'query', id: 7, questions: [question], additionals });
      for (const [at, byte] of damage) query[at % query.length] = byte;
      const parsed = answerQuery(query, { networkID: 'a', address: '10.0.0.2' }, records, 0);
      if (parsed === undefined) return;
      responses += 1;
      const bytes = asDatagram(parsed.answer ?? addressAnswer(parsed, '246.195.0.7'), parsed);
      const response = packet.decode(bytes);
      assert.deepEqual([response.type, response.id, packet.decode.bytes], ['response', parsed.query.id, bytes.length]);
      assert.deepEqual(response.questions, parsed.query.questions?.length === 1 ? parsed.query.questions : []);
      assert.ok(bytes.length <= 1232);
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(2000) });
    assert.ok(responses > 500);
  });

  it('reads the same messages from a TCP stream however it is cut', async () => {
    const messages = fc.array(fc.uint8Array().map((bytes) => Buffer.from(bytes)));
    const property = fc.property(messages, fc.integer({ min: 1, max: 20 }), (sent, size) => {
      const stream = Buffer.concat(sent.map(encodeTcpMessage));
      const reader = new TcpMessageReader();
      const read: Buffer[] = [];
      for (let at = 0; at < stream.length; at += size) read.push(...reader.add(stream.subarray(at, at + size)));
      assert.deepEqual(read, sent);
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(200) });
  });
});
