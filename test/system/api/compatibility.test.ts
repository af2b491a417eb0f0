import assert from 'node:assert/strict';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { refusals } from '../../helpers/compatibility.js';

describe('what the compatibility page calls unsupported', () => {
  let api: ApiFixture;
  before(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  after(() => api.stop());

  for (const { what, path, body, status, says } of refusals) {
    it(`is refused: ${what}`, async () => {
      const answer = await api.call('POST', path, body);
      assert.equal(answer.status, status, answer.text);
      assert.match(answer.body.message, says);
    });
  }
});
