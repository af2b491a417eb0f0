import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import packet from 'dns-packet';
import { systemRandom } from '../../../../src/model/random.js';
import { Forwarder } from '../../../../src/network/dns/forwarder.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { freePort } from '../../../helpers/net.js';

describe('external names that the node asks for', () => {
  const addresses = ['127.3.0.1', '127.3.0.2', '127.3.0.3'];
  const query = packet.encode({ type: 'query', id: 7, questions: [{ type: 'A', name: 'example.com' }] });
  const [serverFailure, noSuchName, refused] = [2, 3, 5];
  const cleanUp: (() => void)[] = [];
  let clock: ManualClock;
  let forwarder: Forwarder;
  /** By server: resolves once it was asked, with the function that answers. */
  let asked: Promise<(code: number) => void>[];
  let heard: string[];

  beforeEach(async () => {
    const port = await freePort();
    [clock, asked, heard] = [new ManualClock(), [], []];
    forwarder = new Forwarder({ nameservers: async () => addresses, clock, random: systemRandom, port });
    for (const address of addresses) {
      const socket = createSocket('udp4');
      await new Promise<void>((resolve) => socket.bind(port, address, resolve));
      cleanUp.push(() => socket.close());
      asked.push(
        new Promise((resolve) =>
          socket.on('message', (bytes, from) => {
            heard.push(address);
            const { id, questions } = packet.decode(bytes);
            const answers = [{ type: 'A' as const, name: 'example.com', data: address }];
            const answer = (flags: number) => packet.encode({ type: 'response', id, flags, questions, answers });
            resolve((code) => socket.send(answer(code), from.port, from.address));
          }),
        ),
      );
    }
  });
  afterEach(async () => {
    await clock.advance(10_000);
    for (const end of cleanUp.splice(0)) end();
  });

  const forward = (client = '10.0.0.2', excluded: string[] = []) =>
    forwarder.forward(query, { client, nameservers: [], excluded: new Set(excluded), protocol: 'udp' });
  const answerer = (bytes: Buffer | undefined) => {
    const [record] = (bytes && packet.decode(bytes).answers) ?? [];
    return record?.type === 'A' ? record.data : undefined;
  };

  it('go to the next server after SERVFAIL and REFUSED', async () => {
    const answer = forward();
    for (const [at, code] of [serverFailure, refused, 0].entries()) (await asked[at]!)(code);
    assert.equal(answerer(await answer), addresses[2]);
  });

  it('go to no other server after NXDOMAIN, and never to the node’s own', async () => {
    const answer = forward('10.0.0.2', [addresses[0]!]);
    (await asked[1]!)(noSuchName);
    assert.deepEqual([answerer(await answer), heard], [addresses[1], [addresses[1]]]);
  });

  it('get the first server’s answer although it takes three seconds, and the second has answered', async () => {
    const answer = forward();
    const first = await asked[0]!;
    await clock.advance(2_000);
    (await asked[1]!)(noSuchName);
    await new Promise((resolve) => setTimeout(resolve, 20));
    await clock.advance(1_500);
    first(0);
    assert.equal(answerer(await answer), addresses[0]);
  });

  it('get the third server’s answer before the engine gives up, when the others are silent', async () => {
    const answer = forward();
    await asked[0];
    await clock.advance(3_000);
    (await asked[2]!)(0);
    await clock.advance(900);
    assert.equal(answerer(await answer), addresses[2]);
  });

  it('are limited to 1,024 at a time for one container, which leaves room for others', async () => {
    const others = [addresses[1]!, addresses[2]!];
    const pending = Array.from({ length: 1_024 }, () => forward('10.0.0.2', [addresses[1]!, addresses[2]!]));
    assert.equal(await forward('10.0.0.2', others), undefined);
    const another = forward('10.0.0.3', [addresses[0]!]);
    (await asked[1]!)(0);
    assert.equal(answerer(await another), addresses[1]);
    await clock.advance(4_000);
    assert.deepEqual(new Set(await Promise.all(pending)), new Set([undefined]));
  });
});
