import assert from 'node:assert/strict';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { acceptsGzip } from '../../../../../src/features/https/proxy/middlewares/compression.js';
import { GzipWriter } from '../../../../../src/features/https/proxy/middlewares/gzip-writer.js';
import { TokenBuckets } from '../../../../../src/features/https/proxy/middlewares/token-buckets.js';
import { refused, stepsOf } from '../../../../../src/features/https/proxy/routing/steps.js';
import {
  corsSteps,
  forwardAuthSteps,
  rateLimitSteps,
  rewriteSteps,
} from '../../../../../src/features/https/routes/middleware-steps.js';
import { middlewareOf } from '../../../../../src/features/https/traefik/middlewares.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { routedRequest } from '../../../../helpers/routed-request.js';
import { firstSeed, scaled } from '../../../../helpers/seeds.js';

const runs = { seed: firstSeed, numRuns: scaled(300) };
const textOf = (...parts: string[]) => fc.string({ unit: fc.constantFrom(...parts), maxLength: 6 });

describe('HTTP middlewares, with generated input,', () => {
  it('write gzip that zlib reads back, however the body is split', async () => {
    const chunk = fc
      .tuple(fc.uint8Array(), fc.nat(5000))
      .map(([bytes, times]) => Buffer.alloc(bytes.length * times, bytes));
    await fc.assert(
      fc.property(fc.array(chunk, { minLength: 1, maxLength: 4 }), (chunks) => {
        const writer = new GzipWriter();
        return gunzipSync(Buffer.concat(chunks.map((one, at) => writer.write(one, at === chunks.length - 1)))).equals(
          Buffer.concat(chunks),
        );
      }),
      runs,
    );
  });

  it("go by gzip's own weight in Accept-Encoding, whatever surrounds it", async () => {
    const noise = textOf('*', 'br', ';', 'q=', '0', '1', ',', ' ', '\xff', 'x-gzip');
    await fc.assert(
      fc.property(
        noise,
        noise,
        fc.constantFrom('0', '0.000', '0.001', '1'),
        (before, after, weight) => acceptsGzip(`${before}, GZip ; q=${weight},${after}`) === Number(weight) > 0,
      ),
      runs,
    );
  });

  it('admit no more than the burst and the rate allow', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(150), { size: 'medium' }), fc.integer({ min: 1, max: 5 }), (pauses, burst) => {
        const buckets = new TokenBuckets();
        let [now_ms, admitted] = [0, 0];
        for (const pause_ms of pauses) {
          now_ms += pause_ms;
          if (buckets.take('limit', 'client', 100, burst, now_ms) === 0) admitted += 1;
        }
        return admitted >= Math.min(burst, pauses.length) && admitted <= burst + Math.round(now_ms / 100);
      }),
      runs,
    );
  });

  it("keep a bounded number of buckets, and another limit's through a flood", () => {
    const buckets = new TokenBuckets(100);
    buckets.take('login', 'client', 1000, 1, 0);
    for (let source = 0; source < 2000; source++) {
      buckets.take('flooded', `${source}`, 60_000, 1, 0);
      assert.ok(buckets.size <= 100);
    }
    assert.equal(buckets.take('login', 'client', 1000, 1, 0), 1000);
  });

  it('rewrite no path out of its directory', () => {
    const steps = stepsOf(rewriteSteps({ 'shoal.http.rewrite-path': '^/old(.*) /new/$1' }));
    return fc.assert(
      fc.property(textOf('.', '..', '/a', '%2e', '%2F', '%5C', ';', '%0A', '%3F'), async (rest) => {
        const request = routedRequest(`http://shop.test/old${rest}`);
        fc.pre(request.path?.startsWith('/old') ?? false);
        const { answer, path } = await steps.run(request);
        return (
          answer?.status === 400 || new URL(`http://task${path!.replace(/%2F|%5C/g, '/')}`).pathname.startsWith('/new/')
        );
      }),
      runs,
    );
  });

  it('accept no label that a proxy would refuse', async () => {
    const context = { isSecure: true, scope: '', definedBy: '', backendOf: () => 'none' };
    const options = [
      'forwardauth.address',
      'ratelimit.average',
      'replacepathregex.regex',
      'headers.accesscontrolalloworiginlistregex',
    ];
    await fc.assert(
      fc.property(
        fc.constantFrom('', 'http://', 'https://*.', '5/'),
        textOf(...'as1.*()[+$:@/ü\\', ' /'),
        (start, rest) => {
          const labels = Object.fromEntries(
            ['forward-auth', 'cors-origins', 'rate-limit', 'rewrite-path'].map((key) => [
              `shoal.http.${key}`,
              start + rest,
            ]),
          );
          const translated = options.map((name) => middlewareOf(new Map([[name, start + rest]]), context));
          const steps = [
            ...[forwardAuthSteps, corsSteps, rateLimitSteps, rewriteSteps].flatMap((read) => read(labels, '')),
            ...translated.flatMap((one) => (typeof one === 'string' ? [] : one.steps)),
          ];
          return stepsOf(steps.map((step) => complete('HttpStep', step))) !== refused;
        },
      ),
      runs,
    );
  });
});
