import assert from 'node:assert/strict';
import { parseUpstreamURL } from '../../../../src/features/https/upstreams/url-backend.js';
import { joinHostPort } from '../../../../src/model/network/host-port.js';
import { seededRandom } from '../../../../src/model/random.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

describe('the URL of an upstream', () => {
  it('has one spelling of its host, which is safe in a header and means the same when it is parsed again', () => {
    const random = seededRandom(firstSeed);
    const pick = (from: string[]) => from[random.below(from.length)];
    const parts = [
      'a',
      'B',
      'ü',
      '_',
      '.',
      '。',
      '1',
      '0x7f',
      '[::1]',
      ':',
      ':80',
      ':0',
      '@',
      '/',
      '\\',
      '#',
      '%2e',
      '%0a',
      '\r\n',
      ' ',
      '*',
    ];
    let accepted = 0;
    for (let round = 0; round < scaled(3000); round++) {
      const text = `${pick(['http', 'HTTPS', 'h2c'])}://${Array.from({ length: 1 + random.below(6) }, () => pick(parts)).join('')}`;
      const url = parseUpstreamURL(text);
      if (url === undefined) continue;
      accepted += 1;
      const authority = joinHostPort({ host: url.host, port: url.port });
      assert.match(authority, /^(?:[a-z\d_.-]+|\[[\da-f:.]+\]):[1-9]\d*$/, text);
      assert.deepEqual(parseUpstreamURL(`${url.protocol}://${authority}${url.path}`), url, text);
    }
    assert.ok(accepted > 100);
  });
});
