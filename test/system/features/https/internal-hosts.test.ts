import assert from 'node:assert/strict';
import { HttpPublisher } from '../../../../src/features/https/publishing/http-publisher.js';
import { internalHostsOf } from '../../../../src/features/https/publishing/internal-hosts.js';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import { networkProblems } from '../../../../src/features/https/status/network-problems.js';
import type { DispatcherContext, FeatureSession } from '../../../../src/manager/dispatcher/dispatcher-feature.js';
import { smallSpec } from '../../../helpers/api-fixture.js';
import { buyCertificate } from '../../../helpers/https/bought-certificates.js';
import { ordered, RouteCluster } from '../../../helpers/https/route-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('the host names that containers resolve inside the cluster', () => {
  let api: RouteCluster;
  const setCluster = (Labels: Record<string, string>) => {
    const before = api.view.cluster()!;
    const Cluster = { ...before, Spec: { ...before.Spec, Labels } };
    api.backend.commit({ Operations: [{ Action: 'update', Cluster }] });
  };
  beforeEach(async () => {
    api = await new RouteCluster().start();
  });
  afterEach(() => api.stop());

  const hosts = () => internalHostsOf(api.view, httpRoutesOf(api.view));
  const names = (flag: 'IsShared' | 'OverridesDNS') => hosts().flatMap((host) => (host[flag] ? host.Name : []));
  const deploy = async (host: string, token: object) => {
    const Labels = { 'shoal.http.host': host, 'shoal.http.port': '80', ...stackLabels('shop') };
    const { status, text } = await api.deploy(smallSpec('shop_web', { Labels }), token);
    assert.ok(status < 300, text);
  };

  it('stay within the stack whose token declared them, also once it is revoked, until an admin lists them', async () => {
    const token = await api.tokenOf('ci', 'operate', 'shop');
    await deploy('shop.test', {});
    await deploy('shop.test', token);
    assert.deepEqual(names('IsShared'), ['shop.test']);
    await deploy('github.com', token);
    assert.equal((await api.shoal('token rm ci')).code, 0);
    await deploy('github.com', {});
    assert.deepEqual([hosts().length, names('IsShared')], [1, []]);
    setCluster({ 'shoal.http.internal-hosts': 'github.com' });
    assert.deepEqual([names('IsShared'), names('OverridesDNS')], [['github.com'], ['github.com']]);
  });

  it('are only the listed ones while internal DNS is off', async () => {
    await api.route('shop', 'shop.test,auth.test');
    setCluster({ 'shoal.http.internal-dns': 'off' });
    assert.deepEqual(hosts(), []);
    setCluster({ 'shoal.http.internal-dns': 'off', 'shoal.http.internal-hosts': 'auth.test' });
    assert.deepEqual(names('IsShared'), ['auth.test']);
  });

  it('override a public record only with a certificate that clients trust', async () => {
    await api.addSecret('tls', (await buyCertificate(['bought.example.com'])).file);
    await api.route('a', 'issued.example.com,pending.example.com');
    await api.route('b', 'bought.example.com', { certificate: 'secret:tls' });
    await api.route('c', 'cdn.example.com', { certificate: 'private' });
    await api.route('d', 'plain.example.com,192.0.2.1,localhost', { certificate: 'off' });
    api.storeOrdered('issued.example.com', ordered(50));
    assert.deepEqual(names('OverridesDNS'), ['bought.example.com', 'issued.example.com']);
    assert.equal(new Set(hosts().map(({ VirtualIP }) => VirtualIP)).size, 5);
  });

  it('are off while a service such as Traefik publishes port 80 or 443', async () => {
    await deploy('shop.test', {});
    api.backend.commit({
      Operations: [{ Action: 'create', ID: 'edge', Node: { ID: 'edge', Spec: { Role: 'worker' } } }],
    });
    for (const [PublishedPort, count] of [
      [80, 0],
      [443, 0],
      [8080, 1],
    ]) {
      const EndpointSpec = { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort }] };
      const Service = { ID: 'traefik', Spec: { Name: 'traefik', EndpointSpec } };
      api.backend.commit({
        Operations: [{ Action: PublishedPort === 80 ? 'create' : 'update', ID: Service.ID, Service }],
      });
      const publisher = new HttpPublisher({ store: api.view } as DispatcherContext);
      const { Http } = publisher.routesFor({ nodeID: 'edge' } as FeatureSession)!;
      assert.equal(Http!.InternalHosts?.Hosts?.length ?? 0, count);
    }
  });

  it('are sent again, with the HTTP routes, when a session gets full routes a second time', async () => {
    await deploy('shop.test', {});
    api.backend.commit({
      Operations: [{ Action: 'create', ID: 'edge', Node: { ID: 'edge', Spec: { Role: 'worker' } } }],
    });
    const publisher = new HttpPublisher({ store: api.view } as DispatcherContext);
    const session = { nodeID: 'edge' } as FeatureSession;
    const first = publisher.routesFor(session);
    assert.equal(first?.Http?.Full, true);
    assert.deepEqual(
      [publisher.routesFor(session), publisher.routesFor(session, { isFull: true })],
      [undefined, first],
    );
  });

  it('are dropped beyond the limit from the stack with the most, with a warning', async () => {
    await deploy('shop.test', await api.tokenOf('ci', 'operate', 'shop'));
    const route = httpRoutesOf(api.view)[0]!;
    const routes = [route, { ...route, Stack: 'big', Hosts: Array.from({ length: 5_000 }, (_, at) => `${at}.test`) }];
    const kept = internalHostsOf(api.view, routes);
    assert.deepEqual([kept.length, kept.at(-1)!.Name], [5_000, 'shop.test']);
    assert.match(networkProblems(api.view, routes)[0]!.Message, /1 hostname .*: 999\.test$/);
    assert.deepEqual(networkProblems(api.view, routes.slice(1)), []);
  });
});
