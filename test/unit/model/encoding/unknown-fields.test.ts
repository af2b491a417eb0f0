import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { complete, decode, encode } from '../../../../src/model/encoding/codec.js';
import { toJSON } from '../../../../src/model/encoding/message-json.js';
import { copyUnknownFields } from '../../../../src/model/encoding/unknown-fields.js';
import { scaled } from '../../../helpers/seeds.js';

/** What a later version of the model might have: the same fields and more. */
const { root } = protobuf.parse(
  `syntax = "proto3";
  message Node { string ID = 1; NodeSpec Spec = 5; string Later = 900; repeated uint64 Numbers = 901; Inner Extra = 902; }
  message NodeSpec { string Name = 1; map<string, string> Labels = 2; double Later = 900; }
  message Inner { string Text = 1; fixed32 Bits = 2; }`,
  { keepCase: true },
);
const later = root.lookupType('Node');
const read = (bytes: Uint8Array) => later.toObject(later.decode(bytes), { longs: Number });

const plain = { noNullPrototype: true };
const nodes = fc.record(
  {
    ID: fc.string({ minLength: 1 }),
    Spec: fc.record({ Name: fc.string({ minLength: 1 }), Later: fc.double({ noNaN: true, min: 1 }) }, plain),
    Later: fc.string({ minLength: 1 }),
    Numbers: fc.array(fc.nat(), { minLength: 1, maxLength: 5 }),
    Extra: fc.record({ Text: fc.string({ minLength: 1 }), Bits: fc.integer({ min: 1, max: 2 ** 31 }) }, plain),
  },
  plain,
);

describe('fields that this build does not know', () => {
  it('survive decoding, changing and encoding', async () => {
    await fc.assert(
      fc.property(nodes, fc.string({ minLength: 1 }), (node, Name) => {
        const known = decode('Node', later.encode(later.fromObject(node)).finish());
        const changed = { ...known, Spec: { ...known.Spec!, Name } };
        assert.deepEqual(read(encode('Node', changed)), { ...node, Spec: { ...node.Spec, Name } });
        assert.deepEqual(read(encode('Node', complete('Node', changed))), { ...node, Spec: { ...node.Spec, Name } });
      }),
      { numRuns: scaled(200) },
    );
  });

  it('pass to a message from a REST body that takes the place of the stored one, and are not shown', () => {
    const node = { ID: 'n', Spec: { Name: 'a', Later: 5 }, Later: 'x' };
    const stored = decode('Node', later.encode(later.fromObject(node)).finish());
    const Spec = complete('NodeSpec', { Name: 'b' });
    copyUnknownFields(stored.Spec!, Spec);
    assert.deepEqual(read(encode('Node', { ...stored, Spec })), { ID: 'n', Spec: { Name: 'b', Later: 5 }, Later: 'x' });
    assert.ok(!JSON.stringify(toJSON('Node', stored)).includes('Later'));
  });
});
