import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { protobufRoot } from '../../../../src/model/encoding/codec.js';
import { decodeMessage } from '../../../../src/model/encoding/protobuf-decoder.js';
import { encodeMessage } from '../../../../src/model/encoding/protobuf-encoder.js';
import { schemaJSON } from '../../../../src/model/generated/schema.js';
import { scaled } from '../../../helpers/seeds.js';

const options: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  arrays: true,
  objects: true,
};

const types = protobufRoot()
  .nestedArray.flatMap((space) => (space as protobuf.Namespace).nestedArray)
  .filter((one): one is protobuf.Type => 'fieldsArray' in one);

// Earlier releases have the bytes of protobufjs 7, which @grpc/proto-loader still uses. Version 8 omits default values, and skips a field with a wrong wire type.
const protobuf7: typeof protobuf = createRequire(import.meta.resolve('@grpc/proto-loader'))('protobufjs');
const root7 = protobuf7.Root.fromJSON({ nested: { shoal: { nested: JSON.parse(schemaJSON) } } });
/** Version 8's reader of single values, which the decoder uses too, in a form that version 7 takes. */
const readerFor7 = (bytes: Buffer) =>
  new Proxy(protobuf.Reader.create(bytes), { getPrototypeOf: () => protobuf7.Reader.prototype });

const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 80 }),
  fc.constantFrom('', '__proto__', 'a'.repeat(64), 'a'.repeat(65), 'é'.repeat(64), 'x'.repeat(20_000)),
);
const scalars: Record<string, fc.Arbitrary<unknown>> = {
  string: text,
  bytes: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  bool: fc.boolean(),
  uint32: fc.nat({ max: 2 ** 32 - 1 }),
  int32: fc.integer(),
  uint64: fc.oneof(
    fc.nat(300),
    fc.nat({ max: Number.MAX_SAFE_INTEGER }),
    fc.constantFrom(2 ** 28 - 1, 2 ** 28, 2 ** 32, 2 ** 53, 2 ** 63, 2 ** 64 - 2048, 2 ** 64, 0.5, 2 ** 40 + 0.5),
  ),
  int64: fc.oneof(
    fc.nat(300),
    fc.maxSafeInteger(),
    fc.constantFrom(-1, 2 ** 28 - 1, 2 ** 28, -(2 ** 31), 2 ** 35, 2 ** 63, -(2 ** 63), -1.5, -(2 ** 40) - 0.5),
  ),
  double: fc.double({ noNaN: true }),
};

/** Messages as they are handed to the codec: any field may be missing, or null. */
function messages(type: protobuf.Type, depth = 0): fc.Arbitrary<Record<string, unknown>> {
  const model: Record<string, fc.Arbitrary<unknown>> = {};
  for (const field of type.fieldsArray.map((one) => one.resolve())) {
    if (field.resolvedType !== null && depth > 3) continue;
    const value =
      field.resolvedType === null ? scalars[field.type]! : messages(field.resolvedType as protobuf.Type, depth + 1);
    if (field.map) model[field.name] = fc.dictionary(text, value, { maxKeys: 3 });
    else if (field.repeated) model[field.name] = fc.array(value, { maxLength: 3 });
    else model[field.name] = fc.oneof({ weight: 4, arbitrary: value }, { weight: 1, arbitrary: fc.constant(null) });
  }
  return fc.record(model, { requiredKeys: [] });
}

/** Of an integer that protobufjs rounds we know the exact value as well. */
const withoutExact = (message: object): unknown => JSON.parse(JSON.stringify(message));

/** As protobufjs reads it, which is slow; undefined: it throws. */
function readBy(read: () => object): object | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

describe('encoded messages', () => {
  it('are of more than a hundred types', () => assert.ok(types.length > 100, `${types.length}`));

  it('have the same bytes as with protobufjs, and decode to the same object with the same order of fields', async () => {
    for (const type of types) {
      await fc.assert(
        fc.property(messages(type), (message) => {
          const bytes = encodeMessage(type, message);
          const type7 = root7.lookupType(type.fullName);
          assert.deepEqual(bytes, Buffer.from(type7.encode(message).finish()), type.name);
          const plain = decodeMessage(type, bytes);
          const expected = type7.toObject(type7.decode(bytes), options);
          assert.deepEqual(plain, expected, type.name);
          assert.deepEqual(decodeMessage(type, type.encode(message).finish()), expected, type.name);
          assert.equal(JSON.stringify(plain), JSON.stringify(expected), type.name);
        }),
        { numRuns: scaled(6) },
      );
    }
  });

  it('are refused when a numeric field is no number', () => {
    const version = types.find(({ name }) => name === 'Version')!;
    for (const Index of [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN]) {
      assert.throws(() => encodeMessage(version, { Index }), RangeError);
    }
  });

  it('are refused when they are malformed, or decoded as protobufjs would', async () => {
    const break_ = fc.record({ cut: fc.nat(400), at: fc.nat(400), by: fc.nat(255) });
    for (const type of types.filter(({ name }) =>
      ['Transaction', 'FromNode', 'ToNode', 'Node', 'Service'].includes(name),
    )) {
      await fc.assert(
        fc.property(messages(type), break_, (message, { cut, at, by }) => {
          const whole = encodeMessage(type, message);
          const bytes = Buffer.from(whole.subarray(0, cut % 3 === 0 ? cut : whole.length));
          if (bytes.length > 0) bytes[at % bytes.length] = by;
          const type7 = root7.lookupType(type.fullName);
          const expected = readBy(() => type7.toObject(type7.decode(readerFor7(bytes)), options));
          const read = readBy(() => decodeMessage(type, bytes));
          assert.deepEqual(read && withoutExact(read), expected && withoutExact(expected));
        }),
        { numRuns: scaled(60) },
      );
    }
  });

  it('decode to objects that share no lists or maps', () => {
    const task = types.find(({ name }) => name === 'Task')!;
    const [one, other] = [decodeMessage(task, Buffer.alloc(0)), decodeMessage(task, Buffer.alloc(0))] as {
      Labels: Record<string, string>;
      Failures: unknown[];
    }[];
    assert.notEqual(one!.Labels, other!.Labels);
    assert.notEqual(one!.Failures, other!.Failures);
  });
});
