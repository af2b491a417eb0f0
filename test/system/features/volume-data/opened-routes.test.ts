import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('a change that drops the access rule of a route', () => {
  let cluster: ReleasingCluster;
  const allow = 'shoal.http.allow: 198.51.100.0/24';
  const site = (labels = '', { name = 'web', tag = '1' } = {}) =>
    cluster.deployment(
      `services: {${name}: {image: "${cluster.push(tag)}", deploy: {labels: {shoal.http.host: a.test, shoal.http.port: "80", ${labels}}}}}`,
    );
  const refusal =
    /data would be lost or unprotected:\n.*serves a\.test\S* without its IP allow list.*\n.*including \S+\.allow;/;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
    await cluster.change(`${site()} -d`);
  });
  afterEach(() => cluster.api.stop());

  it('is refused for a deployment, a renamed service and both rollbacks, until the file has the label', async () => {
    await cluster.change(`${site('', { tag: '2' })} -d`);
    await cluster.change('service update -d --http-allow 198.51.100.0/24 shop_web');
    assert.match(await cluster.exits(1, site()), refusal);
    assert.match(await cluster.exits(1, `${site('', { name: 'app' })} --prune`), refusal);
    assert.match(await cluster.exits(1, 'stack rollback shop'), refusal);
    assert.match(await cluster.exits(1, 'service rollback shop_web'), refusal);
    assert.doesNotMatch(await cluster.change(`${site(allow)} -d`), /without its/);
  });

  it('is refused for a path whose requests the main route would get', async () => {
    await cluster.change(
      `${site('shoal.http.routes.admin.path: /admin, shoal.http.routes.admin.allow: 198.51.100.0/24')} -d`,
    );
    assert.match(await cluster.exits(1, site()), /serves a\.test\/admin without its IP allow list/);
  });

  it('passes if the route goes with it, or gets another rule', async () => {
    await cluster.change(
      `${site('shoal.http.routes.admin.host: b.test, shoal.http.routes.admin.allow: 198.51.100.0/24')} -d`,
    );
    for (const labels of [
      allow,
      'shoal.http.allow: 203.0.113.0/24',
      'shoal.http.forward-auth: "https://auth.example.com/check"',
    ])
      assert.doesNotMatch(await cluster.change(`${site(labels)} -d`), /without its/);
  });

  it('only warns once it is accepted', async () => {
    await cluster.change(`${site(allow)} -d`);
    assert.match(await cluster.change(`${site()} -d --accept-data-loss`), /without its IP allow list/);
  });
});
