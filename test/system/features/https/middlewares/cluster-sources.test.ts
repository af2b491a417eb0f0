import assert from 'node:assert/strict';
import { settingsByRole } from '../../../../../src/features/https/publishing/settings.js';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { RouteCluster } from '../../../../helpers/https/route-cluster.js';

describe('an IP allow list that contains nodes or overlay networks', () => {
  const start = useProxies();
  const [node, container, office] = ['10.0.0.1', '10.7.0.5', '10.0.0.200'];
  let cluster: RouteCluster;
  beforeEach(async () => {
    cluster = await new RouteCluster().start();
    const IPAMOptions = { Configs: [{ Subnet: '10.7.0.0/24', Gateway: '10.7.0.1' }] };
    cluster.backend.commit({
      Operations: [{ Action: 'create', Network: { ID: 'net', Spec: { Name: 'net' }, IPAMOptions } }],
    });
  });
  afterEach(() => cluster.stop());

  async function admittedBy(...Subnets: string[]): Promise<string[]> {
    const site = await start();
    site.settings = settingsByRole(cluster.view, true).proxy;
    site.setSteps({ Allowed: { Subnets } });
    await site.serve();
    const admitted = [];
    for (const client of [node, container, office]) {
      site.clientAddress = client;
      if ((await site.ask('/', { headers: { connection: 'close' } })).status === 200) admitted.push(client);
    }
    return admitted;
  }

  it('admits containers only if it names their node or their network', async () => {
    assert.deepEqual(await admittedBy('10.0.0.0/8', '::/0'), [office]);
    assert.deepEqual(await admittedBy('10.0.0.0/8', node), [node, office]);
    assert.deepEqual(await admittedBy('10.7.0.0/24'), [container]);
    assert.deepEqual(await admittedBy('0.0.0.0/0'), [node, container, office]);
  });

  it("admits a load balancer's client that has an address of an overlay subnet, but not a node", async () => {
    const site = await start();
    site.settings = { ...settingsByRole(cluster.view, true).proxy, TrustedProxies: ['192.0.2.9'] };
    site.setSteps({ Allowed: { Subnets: ['10.0.0.0/8'] } });
    await site.serve();
    site.clientAddress = '192.0.2.9';
    const statusOf = async (client: string) => (await site.ask('/', { headers: { 'x-forwarded-for': client } })).status;
    assert.deepEqual([await statusOf(container), await statusOf(node)], [200, 403]);
  });
});
