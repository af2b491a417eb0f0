import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { PromotingCluster } from '../../../helpers/promoting-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('an access token that is limited to stacks', () => {
  let api: PromotingCluster;
  let shop: { Authorization: string };
  beforeEach(async () => {
    api = await new PromotingCluster().start();
    shop = await api.tokenOf('ci', 'operate', 'shop');
  });
  afterEach(() => api.stop());

  const promote = (token: typeof shop, body = {}, query = '') =>
    api.call('POST', `/shoal/volumes/shop_data/promote${query}`, body, token);

  /** All that the caller is told of volumes. */
  async function told(token = {}): Promise<string> {
    const paths = ['/shoal/volume-moves', '/shoal/volume-copies', '/shoal/volumes', '/shoal/status', '/tasks'];
    const answers = await Promise.all(paths.map((path) => api.call('GET', path, undefined, token)));
    for (const { status, text } of answers) assert.equal(status, 200, text);
    return answers.map(({ text }) => text).join('\n');
  }

  it('promotes, cancels and is told of the copies of its stacks only', async () => {
    const [blog, viewer] = [await api.tokenOf('other', 'operate', 'blog'), await api.tokenOf('viewer', 'view', 'shop')];
    api.powerOff('node2');
    for (const body of [{}, { Copy: 'standby3' }, { Copy: 'wrong' }]) {
      const { status, text } = await promote(blog, body);
      assert.deepEqual([status, text.includes('node3')], [404, false]);
    }
    assert.equal((await promote(viewer)).status, 403);
    const { status, body } = await promote(shop);
    assert.deepEqual([status, (await promote(blog)).status], [201, 404]);
    assert.equal((await api.call('POST', `/shoal/volume-moves/${body.ID}/cancel`, undefined, shop)).status, 200);
    api.advance();
    assert.match(await told(shop), /standby3/);
    assert.doesNotMatch(await told(blog), /shop|standby3/);
  });

  const others: Record<string, () => unknown> = {
    'stop a service of another stack': () => api.addService('blog_reader', 'blog', 'shop_data'),
    'tell what keeps such a service on its node': () =>
      api.addService('blog_reader', 'blog', 'shop_data', ['node.labels.secret==yes']),
    'displace a volume of another stack on the target': () =>
      api.addVolume('node3', 'shop_data', { Labels: stackLabels('blog') }, { IsUnwritten: true }),
  };
  for (const [what, arrange] of Object.entries(others)) {
    it(`gets no promotion that would ${what}`, async () => {
      await arrange();
      api.setState('node2', 'down');
      for (const query of ['', '?dryRun=true']) {
        const { status, text } = await promote(shop, { Copy: 'standby3' }, query);
        assert.equal(status, 403, text);
        assert.doesNotMatch(text, /blog|secret/);
      }
      assert.deepEqual(api.changes, []);
    });
  }

  it('does not replace the volume of another stack by naming its node', async () => {
    api.addVolume('node1', 'shop_data', { Labels: stackLabels('blog') });
    assert.equal((await promote(shop, { Copy: 'standby3' }, '?node=node1')).status, 403);
  });

  it('is not told the names of others in what a move waits for or fails of, also once they are removed', async () => {
    await api.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node1' }, shop);
    await api.addService('blog_reader', 'blog', 'blog_data');
    const Uses = [...api.change.Uses, { ServiceName: 'blog_reader', Slot: 1 }];
    api.commit(
      updateIfUnchanged('VolumeChange', { ...api.change, Uses, Awaits: 'the end of the job blog_reader' }),
      updateIfUnchanged('VolumeCopy', { ...api.copy('standby3'), Error: 'a container mounts it and blog_data.' }),
    );
    assert.match(await told(), /the end of the job blog_reader/);
    assert.doesNotMatch(await told(shop), /blog/);
    api.fail('blog_reader.1 has begun to use its volumes');
    assert.equal((await api.call('DELETE', '/services/blog_reader')).status, 200);
    assert.match(await told(), /blog_reader\.1 has begun/);
    assert.doesNotMatch(await told(shop), /blog/);
  });

  it('is told the errors that name only what is its own', async () => {
    await api.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node1' }, shop);
    api.fail('shop_db.1 cannot run on node1 with shop_data');
    assert.match(await told(shop), /shop_db\.1 cannot run on node1 with shop_data/);
  });
});
