import assert from 'node:assert/strict';
import type { Caller } from '../../../../src/api/access/caller.js';
import { authorizeChange } from '../../../../src/api/access/change-rules.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';

describe('networks of the swarm that each node has by itself', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    (await api.addEngine()).handle = (_request, response) => {
      response.writeHead(200, { 'Content-Type': 'application/json' });
      response.end('[]');
    };
    api.backend.initCluster();
  });
  afterEach(() => api.stop());
  const create = (Name: string, more: object = {}) =>
    api.call('POST', '/networks/create', { Name, Driver: 'macvlan', Scope: 'swarm', ...more });
  const inspect = async (name: string) => (await api.call('GET', `/networks/${name}`)).body;
  const IPAM = { Config: [{ Subnet: '192.168.1.0/24' }] };
  const ConfigFrom = { Network: 'office' };

  it('are shown as Docker shows them, with each driver', async () => {
    for (const driver of ['macvlan', 'ipvlan', 'bridge']) {
      assert.equal((await create(`of-${driver}`, { Driver: driver, ConfigFrom })).status, 201);
      const shown = await inspect(`of-${driver}`);
      assert.deepEqual(
        [shown.Scope, shown.Driver, shown.ConfigFrom, shown.IPAM],
        ['swarm', driver, ConfigFrom, { Driver: '', Options: null, Config: [] }],
      );
    }
  });

  it('take no subnet of the cluster, and warn when all nodes would assign the same addresses', async () => {
    assert.match((await create('one', { IPAM })).body.Warning, /tasks on two nodes may get the same/);
    assert.equal((await create('two', { IPAM, Driver: 'bridge' })).body.Warning, '');
    assert.deepEqual((await inspect('one')).IPAM.Config, IPAM.Config);
  });

  it('are those of a stack with the driver macvlan or ipvlan, which clients send without a scope', async () => {
    for (const Driver of ['macvlan', 'ipvlan']) {
      await create(Driver, { Driver, Scope: '', Labels: { 'com.docker.stack.namespace': 'app' } });
      assert.equal((await inspect(Driver)).Scope, 'swarm');
    }
  });

  it('are refused with what no node could create', async () => {
    for (const [more, status, words] of [
      [{ Driver: 'weave' }, 400, /Driver.*weave.*macvlan/],
      [{ Options: { encrypted: '' } }, 400, /Options.encrypted: needs the overlay driver/],
      [{ IPAM: { Config: [{ Subnet: 'lan' }] } }, 400, /Subnet: "lan" is not a subnet/],
      [{ IPAM: { Config: [{ Subnet: '10.1.0.0/24', Gateway: '10.2.0.1' }] } }, 400, /Gateway.* in 10.1.0.0\/24/],
      [{ ConfigFrom, IPAM }, 403, /user specified configurations are not supported/],
      [{ ConfigFrom, Options: { parent: 'eth0' } }, 403, /network driver options are not supported/],
      [{ ConfigFrom, Driver: 'overlay' }, 400, /ConfigFrom: not allowed with the overlay driver/],
    ] as const) {
      const { status: got, body } = await create('lan', more);
      assert.match(body.message, words);
      assert.equal(got, status, body.message);
    }
  });

  it('are for admins to create, and to put services on the nodes’ link', async () => {
    const operator = { name: 'ci', role: 'operate', stack: '' } as Caller;
    const [lan, nearby] = [(await create('lan')).body.Id, (await create('nearby', { Driver: 'bridge' })).body.Id];
    const view = await api.backend.manager()!.read();
    const putOn = (Target: string) =>
      authorizeChange(operator, view, [
        { Action: 'create', Service: { Spec: { Name: 'web', TaskTemplate: { Networks: [{ Target }] } } } },
      ]);
    assert.throws(() => putOn(lan), /adding the macvlan network lan to a service/);
    assert.doesNotThrow(() => putOn(nearby));
    const Network = { Spec: { Name: 'own', DriverConfiguration: { Name: 'bridge' } } };
    assert.throws(() => authorizeChange(operator, view, [{ Action: 'create', Network }]), /with the driver bridge/);
  });
});
