import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { AuthorityRefusal } from '../../../../src/features/https/acme/authority/client.js';
import { formatDNSCredentials, parseDNSCredentials } from '../../../../src/features/https/acme/dns-credentials.js';
import { legoFailure, redactorOf } from '../../../../src/features/https/acme/lego/output.js';
import { LegoRuns } from '../../../../src/features/https/acme/lego/runs.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

const runs = { seed: firstSeed, numRuns: scaled(300) };
const awkward = fc.string({ unit: fc.constantFrom(...'an=#$"\'\\ \t\r\né') });

describe('the env file of a DNS provider', () => {
  it('is read alike in UTF-8 and UTF-16, with CRLF, quotes and comments', () => {
    const text = '\ufeff# DNS\r\nexport A=pa$$word # old\r\n\r\nB = "x # y"\r\nC=\'{\r\n"k":"\\n"}\'';
    for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
      assert.deepEqual(parseDNSCredentials(bytes), { A: 'pa$$word', B: 'x # y', C: '{\n"k":"\\n"}' });
  });

  it('is refused with the cause, and without its content', () => {
    const files = ['A=1\ntoken', 'dG9rZW4=', 'A=caf\xe9', 'A'.repeat(200_000), `A=${' '.repeat(130_000)}"`];
    assert.deepEqual(
      files.map((text) => parseDNSCredentials(Buffer.from(text, 'latin1'))),
      [
        'has no valid NAME=value in line 2',
        'has no line NAME=value',
        'is neither UTF-8 nor UTF-16',
        'is larger than 128 KiB',
        'has no valid NAME=value in line 1',
      ],
    );
  });

  it('gives back any value that was written, and no refusal quotes one', async () => {
    const property = fc.property(awkward, (A) => {
      assert.deepEqual(parseDNSCredentials(Buffer.from(formatDNSCredentials({ A, B: 'b' }))), { A, B: 'b' });
      assert.doesNotMatch(String(parseDNSCredentials(Buffer.from(`${A}hunter2${A}`))), /hunter2/);
    });
    await fc.assert(property, runs);
  });
});

describe("lego's output", () => {
  it('reaches neither the log nor an error with a credential, however a provider writes it', async () => {
    const property = fc.property(awkward, fc.boolean(), (rest, isFile) => {
      const secret = `hunter2${rest}!`;
      const redact = redactorOf(
        { variables: isFile ? {} : { A: secret }, files: isFile ? { a: Buffer.from(`${secret}\n`) } : {} },
        [],
      );
      const forms = [encodeURIComponent(secret), JSON.stringify(secret), `?${new URLSearchParams({ secret })}`, secret];
      const output = `acme: error: 400 :: urn:ietf:params:acme:error:malformed :: ${forms.join(' ')}`;
      assert.doesNotMatch(redact(output) + legoFailure(output, redact, 0).message, /hunter2/);
    });
    await fc.assert(property, runs);
  });

  it('tells how long a rate limit lasts', () => {
    const output =
      'acme: error: 429 :: POST :: https://ca.test/new :: urn:ietf:params:acme:error:rateLimited :: too many, retry after 1970-01-02 00:00:00 UTC: see';
    assert.equal((legoFailure(output, String, 0) as AuthorityRefusal).wait_ms, 86_400_000);
  });
});

describe('a run of lego', () => {
  it('starts once, and ends for good within a minute after its manager has stopped leading', async () => {
    const [clock, signals] = [new ManualClock(), [] as AbortSignal[]];
    const legoRuns = new LegoRuns(clock);
    const poll = () => legoRuns.poll('shop.test', 'order', (signal) => new Promise(() => signals.push(signal)));
    legoRuns.reserve('shop.test', 'order');
    for (let polls = 0; polls < 5; polls++) await clock.advance(30_000).then(poll);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [false],
    );
    await clock.advance(59_000);
    assert.ok(signals[0]!.aborted);
    assert.throws(poll, /interrupted/);
  });
});
