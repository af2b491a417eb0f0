import assert from 'node:assert/strict';
import { encodeRegistryHeader, normalizeRegistryHeader } from '../../../src/model/encoding/registry-header.js';

describe('a header with a registry login', () => {
  const headers = [
    ['{"p":"???>>>"}', 'eyJwIjoiPz8_Pj4-In0='],
    ['{"p":"???>>>x"}', 'eyJwIjoiPz8_Pj4-eCJ9'],
    ['{"p":"???>>>xx"}', 'eyJwIjoiPz8_Pj4-eHgifQ=='],
  ] as const;

  it('is base64url with padding, whatever its length', () => {
    for (const [json, header] of headers) assert.equal(encodeRegistryHeader(json), header);
  });

  it('gets that form when it was stored in another one', () => {
    for (const [json, header] of headers) {
      for (const stored of [header, Buffer.from(json).toString('base64url'), Buffer.from(json).toString('base64')]) {
        assert.equal(normalizeRegistryHeader(stored), header);
      }
    }
  });
});
