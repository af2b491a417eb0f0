import assert from 'node:assert/strict';
import { cli } from '../../../helpers/cli.js';
import { RouteCluster } from '../../../helpers/https/route-cluster.js';

describe('--acme-lego-image', () => {
  let api: RouteCluster;
  before(async () => {
    api = await new RouteCluster().start();
  });
  after(() => api.stop());
  const set = (image: string) => cli({ host: `unix://${api.socket}` }, ['swarm', 'update', '--acme-lego-image', image]);

  it('refuses an official image of an unknown major version, also from a mirror', async () => {
    for (const image of ['goacme/lego:v6.0.0', 'goacme/lego:v3', 'mirror.test/goacme/lego:v41.2'])
      assert.match((await set(image)).err, /has lego \d+, but only lego 4 and 5 are supported/);
  });

  it('accepts lego 4 and 5, and images whose tag does not tell', async () => {
    for (const image of ['goacme/lego:v4.9.0', 'goacme/lego:v5', 'goacme/lego', 'shop/lego:v1'])
      assert.equal((await set(image)).code, 0, image);
  });
});
