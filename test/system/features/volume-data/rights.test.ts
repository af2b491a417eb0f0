import assert from 'node:assert/strict';
import { MovingCluster } from '../../../helpers/moving-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('an access token, in moves of volumes,', () => {
  let api: MovingCluster;
  let shop: { Authorization: string };
  let blog: { Authorization: string };
  beforeEach(async () => {
    api = await new MovingCluster().start();
    [shop, blog] = [await api.tokenOf('ci', 'operate', 'shop'), await api.tokenOf('other', 'operate', 'blog')];
  });
  afterEach(() => api.stop());

  const move = (token: typeof shop, body = {}, query = '') =>
    api.call('POST', `/shoal/volumes/shop_data/move${query}`, { Node: 'node3', ...body }, token);

  async function assertRefused(hidden: RegExp): Promise<void> {
    for (const query of ['', '?dryRun=true']) {
      const { status, text } = await move(shop, {}, query);
      assert.equal(status, 403, text);
      assert.doesNotMatch(text, hidden);
    }
    assert.deepEqual(api.changes, []);
  }

  it('starts, sees and cancels those of its stacks only', async () => {
    assert.equal((await move(blog)).status, 404);
    const { status, body } = await move(shop);
    assert.equal(status, 201);
    const path = `/shoal/volume-moves/${body.ID}`;
    assert.deepEqual((await api.call('GET', '/shoal/volume-moves', undefined, blog)).body, { Moves: [] });
    assert.equal((await api.call('GET', path, undefined, blog)).status, 404);
    assert.equal((await api.call('POST', `${path}/cancel`, undefined, blog)).status, 404);
    api.fill();
    assert.equal((await api.call('GET', path, undefined, shop)).body.Pass, 2);
    assert.equal((await api.call('POST', `${path}/cancel`, undefined, shop)).body.IsCancelled, true);
  });

  it('stops no service of another stack', async () => {
    await api.addService('blog_reader', 'blog', 'shop_data');
    await assertRefused(/blog/);
  });

  it('is not told what keeps such a service on its node', async () => {
    await api.addService('blog_reader', 'blog', 'shop_data', ['node.labels.secret==yes']);
    await assertRefused(/blog|secret/);
  });

  it('takes no volume of another stack along', async () => {
    const { Spec } = (await api.call('GET', '/services/shop_db')).body;
    Spec.TaskTemplate.ContainerSpec.Mounts.push({ Type: 'volume', Source: 'lent', Target: '/lent' });
    api.addVolume('node2', 'lent', { Labels: stackLabels('blog') });
    await api.deploy(Spec);
    api.addTask('shop_db', 'node2', 2);
    await assertRefused(/blog|lent/);
  });

  it('displaces none on the target', async () => {
    api.addVolume('node3', 'shop_data', { Labels: stackLabels('blog') }, { IsUnwritten: true });
    await assertRefused(/blog/);
  });

  it('holds up no drain, by a rate of its own or by a cancellation', async () => {
    for (const Rate of [-1, 2 ** 16]) assert.equal((await move(shop, { Rate })).status, 403);
    await api.call('POST', '/shoal/nodes/node2/drain');
    const { status } = await api.call('POST', `/shoal/volume-moves/${api.change.ID}/cancel`, undefined, shop);
    assert.deepEqual([status, api.change.IsCancelled], [403, false]);
  });

  it('sees and discards the old copies of its stacks only', async () => {
    await api.move();
    const states = async (token: typeof shop) =>
      (await api.call('GET', '/shoal/volumes', undefined, token)).body.Volumes.map(({ State }: never) => State);
    assert.deepEqual([await states(shop), await states(blog)], [['old-copy', 'in-use'], []]);
    assert.deepEqual((await api.call('GET', '/shoal/volume-copies', undefined, blog)).body, { Copies: [] });
    const path = `/shoal/volume-copies/${api.change.ID}-old`;
    assert.equal((await api.call('DELETE', path, undefined, blog)).status, 404);
    assert.equal((await api.call('DELETE', path, undefined, shop)).status, 200);
  });

  it('moves nothing with the role view, and drains only if it is not limited to stacks', async () => {
    const [viewer, operator] = [await api.tokenOf('viewer', 'view'), await api.tokenOf('operator', 'operate')];
    const drain = async (token: typeof shop) => (await api.call('POST', '/shoal/nodes/node2/drain', {}, token)).status;
    assert.deepEqual([(await move(viewer)).status, await drain(viewer), await drain(shop)], [403, 403, 403]);
    assert.deepEqual([await drain(operator), api.changes.length], [200, 1]);
  });
});
