import assert from 'node:assert/strict';
import { validateDescription } from '../../../../../src/manager/dispatcher/sessions/node-input.js';
import { complete, encode } from '../../../../../src/model/encoding/codec.js';
import type { NodeSpecInit, ServiceSpecInit } from '../../../../../src/model/types.js';
import { DesiredRoutes } from '../../../../../src/network/routes/desired-routes.js';
import { TestCluster, type TestNode } from '../../../../helpers/manager/dispatcher-cluster.js';

const routeOf = (name: string) => ({
  'shoal.http.host': `${name}.test`,
  'shoal.http.port': '80',
  'shoal.http.certificate': 'private',
});

describe('what managers send to the entrance of a node', () => {
  let cluster: TestCluster;
  let proxy: TestNode;
  let forwarder: TestNode;

  const store = () => cluster.managers[0]!.store;
  const httpOf = ({ routes }: TestNode) => {
    const desired = new DesiredRoutes();
    for (const message of routes) desired.applyMessage(message);
    return desired.http;
  };
  const setSpec = ({ id }: TestNode, Spec: NodeSpecInit) =>
    cluster.commit([{ Action: 'update', Node: { ...store().get('Node', id), Spec } }]);
  const create = (ID: string, spec: ServiceSpecInit = { Labels: routeOf(ID) }) =>
    cluster.commit([{ Action: 'create', Service: { ID, Spec: { Name: ID, ...spec } } }]);
  const remove = (ID: string) => cluster.commit([{ Action: 'remove', Kind: 'Service', ID }]);
  const certificate = { ID: 'private/a.test', Name: 'a.test', Issuer: 'private', ChainPEM: 'chain', KeyPEM: 'the key' };
  const createKeys = () =>
    cluster.commit([
      {
        Action: 'create',
        HttpKeys: { ID: 'cluster', TicketKey: Buffer.from('the tickets'), ForwardingKey: Buffer.from('vouches') },
      },
      { Action: 'create', HttpCertificate: { ...certificate, Challenge: { Token: 'the token' } } },
    ]);

  beforeEach(async () => {
    cluster = await TestCluster.start(1);
    proxy = await cluster.connected(cluster.managers[0]!);
    forwarder = await cluster.connected(cluster.managers[0]!);
    await setSpec(proxy, { Role: 'worker', Labels: { 'shoal.http': 'proxy' } });
  });
  afterEach(() => cluster.stop());

  it('is nothing before the first route, the changes alone afterwards, and its end with the last route', async () => {
    await createKeys();
    await cluster.runWeb('task1', proxy.id);
    await cluster.until(() => proxy.routed.includes('tcp/8080: task1'));
    assert.ok(proxy.routes.every(({ Http, HttpBackends }) => !Http && !HttpBackends));
    await create('a');
    await cluster.until(() => httpOf(proxy)?.routes.size === 1 && httpOf(forwarder) !== undefined);
    await create('b');
    await cluster.until(() => httpOf(proxy)?.routes.size === 2 && forwarder.routes.length === proxy.routes.length);
    const { Full, Settings, Routes, Certificates } = proxy.routes.at(-1)!.Http!;
    assert.deepEqual([Full, Settings, Routes.map(({ Hosts }) => Hosts), Certificates], [false, null, [['b.test']], []]);
    const { InternalHosts, ...rest } = forwarder.routes.at(-1)!.Http!;
    assert.deepEqual(
      InternalHosts?.Hosts.map(({ Name }) => Name),
      ['a.test', 'b.test'],
    );
    assert.deepEqual([rest.Full, rest.Settings, rest.Routes, rest.Certificates], [false, null, [], []]);
    assert.deepEqual(proxy.routed, ['tcp/8080: task1']);
    await remove('a');
    await cluster.until(() => httpOf(proxy)?.routes.size === 1 && httpOf(proxy)?.certificates.size === 0);
    await remove('b');
    await cluster.until(() => httpOf(proxy) === undefined && httpOf(forwarder) === undefined);
  });

  it('has keys, routes and challenges only while the node is a proxy', async () => {
    await create('a');
    await createKeys();
    await cluster.until(
      () => httpOf(proxy)?.certificates.size === 1 && !!httpOf(forwarder)?.settings.ForwardingKey.length,
    );
    // Every node gets the internal host names, which its containers resolve.
    const secretsOf = ({ routes }: TestNode) => {
      const sent = Buffer.concat(
        routes.map((message) => encode('Routes', { ...message, Http: { ...message.Http, InternalHosts: undefined } })),
      );
      return ['the key', 'the tickets', 'the token', 'a.test'].filter((text) => sent.includes(text));
    };
    assert.deepEqual([secretsOf(proxy).length, secretsOf(forwarder)], [4, []]);
    await setSpec(forwarder, { Role: 'manager' });
    await setSpec(proxy, { Role: 'worker' });
    await cluster.until(() => httpOf(proxy)?.settings.Role === 'forward' && httpOf(forwarder)?.routes.size === 1);
    const { routes, certificates, settings } = httpOf(proxy)!;
    assert.deepEqual([routes.size, certificates.size, settings.TicketKey.length], [0, 0, 0]);
    await setSpec(proxy, { Role: 'worker', Labels: { 'shoal.http': 'off' } });
    await cluster.until(() => httpOf(proxy) === undefined);
    const heir = cluster.addTwin(forwarder, cluster.managers[0]!);
    await cluster.until(() => heir.routes.length > 0);
    assert.deepEqual(httpOf(heir), httpOf(forwarder));
  });

  it('leaves a port to a service that publishes it in either mode', async () => {
    const ports = () =>
      [proxy, forwarder]
        .flatMap((node) => [httpOf(node)?.settings.PlainPort, httpOf(node)?.settings.SecurePort])
        .join();
    const publishing = (PublishedPort: number, PublishMode: string, Protocol = 'tcp') => ({
      EndpointSpec: { Ports: [{ Protocol, TargetPort: 1, PublishedPort, PublishMode }] },
    });
    await create('plain', publishing(80, 'ingress'));
    await create('secure', publishing(443, 'host'));
    await create('quic', publishing(443, 'ingress', 'udp'));
    await create('a');
    await cluster.until(() => ports() === '0,0,0,0');
    await remove('secure');
    await cluster.until(() => ports() === '0,443,0,443');
    await remove('plain');
    await cluster.until(() => ports() === '80,443,80,443');
  });

  it('names the proxies that listen to a node that forwards, and all while none does', async () => {
    const other = await cluster.connected(cluster.managers[0]!);
    await setSpec(other, { Role: 'manager' });
    await create('a');
    const proxies = () => String(httpOf(forwarder)?.settings.Proxies.map(({ NodeID }) => NodeID));
    await cluster.until(() => proxies() === `${proxy.id},${other.id}`);
    other.session.reportNode({ Description: { Http: { Role: 'proxy', Ports: [80, 443] } }, EngineError: '' });
    await cluster.pass(300);
    await cluster.until(() => proxies() === other.id);
  });

  it('tells a proxy of 0.5.0 to require a nonce in signed PROXY headers', async () => {
    await create('a');
    await cluster.until(() => httpOf(proxy)?.settings.RequiresNonce === true);
  });

  it('has the subnets of overlay networks only while a route has an IP allow list', async () => {
    const sources = () => httpOf(proxy)?.settings.ClusterSources?.Subnets;
    await create('a');
    await create('b', { Labels: { ...routeOf('b'), 'shoal.http.allow': '10.0.0.0/8' } });
    await cluster.until(() => sources() !== undefined);
    const IPAMOptions = { Configs: [{ Subnet: '10.7.0.0/24', Gateway: '10.7.0.1' }] };
    await cluster.commit([{ Action: 'create', Network: { ID: 'net', Spec: { Name: 'net' }, IPAMOptions } }]);
    await cluster.until(() => sources()!.includes('10.7.0.0/24'));
    await remove('b');
    await cluster.until(() => sources() === undefined);
  });

  it('rests on a report that is checked', () => {
    const checked = (Http: object) => validateDescription(complete('NodeDescription', { Http }), 'Description').Http;
    assert.equal(checked({ Role: 'king', Ports: [80] }), null);
    assert.deepEqual(
      checked({ Role: 'proxy', Ports: [0, 80, 80, 70_000], Problem: 'a\x1b\nb', ChallengeTokens: ['a-_1', '../x'] }),
      { Role: 'proxy', Ports: [80], Problem: 'a  b', ChallengeTokens: ['a-_1'] },
    );
  });
});
