import assert from 'node:assert/strict';
import { RouteCluster } from '../../../helpers/https/route-cluster.js';

describe('the subnet of the HTTP proxy', () => {
  let api: RouteCluster;
  beforeEach(async () => {
    api = await new RouteCluster().start();
    const pool = { DefaultAddrPool: ['10.253.82.0/23'], SubnetSize: 24 };
    const Cluster = { ...api.view.cluster()!, ...pool };
    api.backend.commit({ Operations: [{ Action: 'update', Cluster }] });
  });
  afterEach(() => api.stop());

  it('is given to no network', async () => {
    const create = (Name: string, fields = {}) =>
      api.call('POST', '/networks/create', { Name, Driver: 'overlay', Scope: 'swarm', ...fields });
    for (const Driver of ['overlay', 'bridge']) {
      const { text } = await create('a', { Driver, IPAM: { Config: [{ Subnet: '10.253.0.0/16' }] } });
      assert.match(text, /overlaps 10\.253\.83\.0\/24, the subnet of the HTTP proxy/);
    }
    assert.equal((await create('a')).status, 201);
    assert.match((await create('b')).text, /could not find an available/);
  });

  it('is reported while a LAN or VPN overlaps it, with a command that moves it', async () => {
    const warning = async (token = {}) =>
      (await api.problems(token)).find(({ Code }) => Code === 'http-proxy-subnet-overlap');
    await api.route('shop_web', 'shop.test', {}, 'shop');
    const Node = { ID: 'edge', Description: { HostNetwork: { Subnets: ['10.253.0.0/16', '192.168.0.0/17'] } } };
    api.backend.commit({ Operations: [{ Action: 'create', ID: Node.ID, Node }] });
    assert.equal(await warning(await api.tokenOf('ci', 'operate', 'shop')), undefined);
    const { Command } = (await warning())!;
    assert.match(Command!, / 172\.16\.83\.0\/24 --confirm http-proxy-subnet$/);
    assert.equal((await api.shoal(Command!.replace('shoal ', ''))).code, 0);
    assert.equal(await warning(), undefined);
  });
});
