import assert from 'node:assert/strict';
import { metricsAddress } from '../../../src/daemon/listen-addresses.js';

describe('the address for metrics', () => {
  const read = (given: string) => metricsAddress({ metricsAddress: given });

  it('is host and port, as with dockerd', () => {
    assert.equal(read(''), undefined);
    assert.deepEqual(read('127.0.0.1:9323'), { host: '127.0.0.1', port: 9323 });
    assert.deepEqual(read('[::1]:9323'), { host: '::1', port: 9323 });
    assert.deepEqual(read(':9323'), { host: '', port: 9323 });
  });

  it('is refused in words when it is something else', () => {
    for (const wrong of ['9323', '127.0.0.1', '127.0.0.1:0', '127.0.0.1:70000', 'http://x:1', ':']) {
      assert.throws(() => read(wrong), {
        code: 'invalid-argument',
        message: /^--metrics-addr ".*": must be HOST:PORT/,
      });
    }
  });
});
