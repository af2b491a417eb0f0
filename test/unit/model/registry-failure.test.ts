import assert from 'node:assert/strict';
import { isNetworkFailure } from '../../../src/model/service/registry-failure.js';

describe('the error of a pull', () => {
  for (const [text, expected] of [
    ['Get "https://registry.test/v2/": dial tcp: lookup registry.test: no such host', true],
    ['failed to do request: Head "https://registry.test/v2/a/manifests/1": net/http: TLS handshake timeout', true],
    ['read tcp 192.0.2.2:4711->192.0.2.1:443: read: connection reset by peer', true],
    ['toomanyrequests: You have reached your pull rate limit', true],
    ['received unexpected HTTP status: 503 Service Unavailable', true],
    ['manifest for registry.test/a:2 not found: manifest unknown', false],
    ['pull access denied for a, repository does not exist', false],
    ['no matching manifest for linux/arm64 in the manifest list entries', false],
  ] as const)
    it(`is ${expected ? 'a' : 'no'} network failure: ${text}`, () => assert.equal(isNetworkFailure(text), expected));
});
