import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';

describe('the name of a failing receiver', () => {
  let api: ApiFixture;
  before(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    await api.addEmptyEngine();
    const added = await cli({ host: `unix://${api.socket}` }, [
      'notify',
      'add',
      'pelican',
      '--format',
      'slack',
      '--url',
      'https://chat.test/hook',
    ]);
    assert.equal(added.code, 0, added.err);
    const { ID } = api.backend.view.byName('Receiver', 'pelican')!;
    const Delivery = { ID, FailingSince: '2020-01-01T00:00:00Z', Err: 'pelican.test refused' };
    api.backend.commit({ Operations: [{ Action: 'create', Delivery }] });
  });
  after(() => api.stop());

  /** The response, up to the end of the dashboard's first snapshot. */
  async function read(path: string, token: string): Promise<string> {
    const headers = { Authorization: `Bearer ${token}` };
    const [response] = await once(http.get({ socketPath: api.socket, path, headers }), 'response');
    let text = '';
    for await (const chunk of response) {
      text += chunk;
      if (text.includes('"isComplete":true')) break;
    }
    return text;
  }

  for (const [Role, Stack] of [
    ['admin', ''],
    ['operate', ''],
    ['view', ''],
    ['operate', 'shop'],
  ])
    it(`is ${Role === 'admin' ? 'shown to' : 'hidden from'} the role ${Role}${Stack && ' of a stack'}`, async () => {
      const { Token } = (await api.call('POST', '/shoal/tokens/create', { Name: `${Role}${Stack}`, Role, Stack })).body;
      for (const path of ['/shoal/status', '/shoal/live']) {
        const text = await read(path, Token);
        assert.deepEqual([text.includes('receiver-failing'), text.includes('pelican')], [true, Role === 'admin'], text);
      }
      const events = await read(`/events?since=1&until=${Math.floor(Date.now() / 1000)}`, Token);
      assert.doesNotMatch((Role === 'admin' ? '' : events) + (await read('/shoal/metrics', Token)), /pelican/);
    });
});
