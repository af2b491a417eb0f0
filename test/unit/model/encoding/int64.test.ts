import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { complete, decode, encode } from '../../../../src/model/encoding/codec.js';
import { parseJSON, stringifyJSON } from '../../../../src/model/encoding/exact-json.js';
import { withExactIntegers } from '../../../../src/model/encoding/int64.js';
import { fromJSON, toJSON } from '../../../../src/model/encoding/message-json.js';
import { scaled } from '../../../helpers/seeds.js';

const largest = 2n ** 63n - 1n;
const specWith = (hard: bigint | string) =>
  `{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"x","Ulimits":[{"Name":"memlock","Hard":${hard},"Soft":-1}]}}}`;
const hardIn = (text: string) => /"Hard":(-?\d+)/.exec(text)?.[1];

describe('64-bit integers', () => {
  it('keep all digits from a request through the store to a response and an engine', async () => {
    const integers = fc.oneof(fc.bigInt({ min: -(2n ** 63n), max: largest }), fc.constantFrom(2n ** 53n + 1n, largest));
    await fc.assert(
      fc.property(integers, (hard) => {
        const given = complete('ServiceSpec', fromJSON('ServiceSpec', parseJSON(specWith(hard))));
        const stored = decode('ServiceSpec', encode('ServiceSpec', { ...given }));
        assert.deepEqual(stored, given);
        assert.equal(hardIn(stringifyJSON(toJSON('ServiceSpec', stored))), String(hard));
        const [limit] = stored.TaskTemplate!.ContainerSpec!.Ulimits;
        assert.equal(hardIn(stringifyJSON(withExactIntegers([{ ...limit }]))), String(hard));
        assert.equal(typeof limit?.Hard, 'number', 'everything else can count with it');
      }),
      { numRuns: scaled(300) },
    );
  });

  it('lose their exact value when the field is set to another number', () => {
    const spec = fromJSON('ServiceSpec', parseJSON(specWith(largest)));
    const [limit] = spec.TaskTemplate!.ContainerSpec!.Ulimits;
    assert.equal(hardIn(stringifyJSON(withExactIntegers({ ...limit, Hard: 5 }))), '5');
  });

  it('are refused beyond 64 bits', () => {
    for (const hard of [largest + 1n, -(2n ** 63n) - 1n, '1e19', '0.5']) {
      assert.throws(
        () => fromJSON('ServiceSpec', parseJSON(specWith(hard))),
        /Hard: must be a whole number from -9223372036854775808 to 9223372036854775807$/,
      );
    }
  });
});

describe('JSON with large integers', () => {
  it('keeps all digits, and strings that look like large integers', () => {
    const text =
      '{"a":9223372036854775807,"b":[-9007199254740993,1234567890123456],"c":"9223372036854775807","d\\"9007199254740993":1.5,"int:1":"int:7","e":12345678901234567.5}';
    assert.equal(stringifyJSON(parseJSON(text)), text.replace('12345678901234567.5', '12345678901234568'));
    assert.equal((parseJSON(text) as { a: unknown }).a, largest);
    assert.equal(stringifyJSON({ a: [largest] }, 1), '{\n "a": [\n  9223372036854775807\n ]\n}');
    assert.throws(() => parseJSON('{"a":9223372036854775807'), SyntaxError);
  });
});
