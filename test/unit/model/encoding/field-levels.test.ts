import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { encodeMessage } from '../../../../src/model/encoding/protobuf-encoder.js';

describe('a field with a feature level', () => {
  it('is written from that level on', () => {
    const schema = 'syntax = "proto3"; message M { string Old = 1; string New = 2 [(since) = 7]; }';
    const type = protobuf.parse(schema, { keepCase: true }).root.lookupType('M');
    const writtenAt = (level: number) => type.toObject(type.decode(encodeMessage(type, { Old: 'a', New: 'b' }, level)));
    assert.deepEqual(writtenAt(6), { Old: 'a' });
    assert.deepEqual(writtenAt(7), { Old: 'a', New: 'b' });
  });
});
