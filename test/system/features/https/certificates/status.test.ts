import assert from 'node:assert/strict';
import type { NodeInit, TaskAddressInit } from '../../../../../src/model/types.js';
import { smallSpec } from '../../../../helpers/api-fixture.js';
import { buyCertificate } from '../../../../helpers/https/bought-certificates.js';
import { inDays, ordered, RouteCluster } from '../../../../helpers/https/route-cluster.js';

describe('the status of HTTP routes', () => {
  let api: RouteCluster;
  beforeEach(async () => {
    api = await new RouteCluster().start();
  });
  afterEach(() => api.stop());

  const found = async (token = {}) =>
    (await api.problems(token)).map(({ Code, Severity, Message }) => `${Code} ${Severity}: ${Message}`);
  const only = async (token = {}) => {
    const problems = await api.problems(token);
    assert.equal(problems.length, 1, JSON.stringify(problems));
    return problems[0]!;
  };
  /** Does what the only problem says. */
  async function followRemedy(more = ''): Promise<void> {
    const { code, err } = await api.shoal((await only()).Command.replace('shoal ', '') + more);
    assert.equal(code, 0, err);
  }
  const report = (name: string, Http: NonNullable<NodeInit['Description']>['Http']) =>
    api.observeNode(name, { Description: { ...api.view.get('Node', api.nodeID(name))!.Description, Http } });

  it('says why a certificate does not come, and nothing while it is ordered', async () => {
    await api.route('shop', 'shop.test', { certificate: 'acme' });
    assert.deepEqual(await found(), []);
    api.storeOrdered('shop.test', {});
    assert.deepEqual(await found(), []);
    api.storeOrdered('shop.test', { Err: 'shop.test points to 192.0.2.1', NextAttemptAt: '2099-01-01T00:00:00.000Z' });
    assert.deepEqual(await found(), ['certificate-missing error: shop.test has no certificate']);
    const { out, code } = await api.shoal('status');
    assert.match(out, /points to 192.0.2.1 \(next attempt at 2099-01-01T00:00:00Z\)/);
    assert.equal(code, 1);
    await followRemedy();
    assert.equal((await only()).Details, 'shop.test points to 192.0.2.1');
  });

  it('names an order that takes long', async () => {
    await api.route('shop', 'shop.test', { certificate: 'acme' });
    api.storeOrdered('shop.test', {}, inDays(-0.1));
    assert.equal((await only()).Code, 'certificate-missing');
  });

  it('warns of a renewal that fails, and of the end, also of a short life', async () => {
    await api.route('shop', 'shop.test', { certificate: 'acme' });
    const subject = 'The certificate of shop.test';
    for (const [fields, expected] of [
      [ordered(20), []],
      [{ ...ordered(3), NotBefore: inDays(-3) }, []],
      [{ ...ordered(20), Err: 'refused' }, [`certificate-not-renewed warning: ${subject} could not be renewed`]],
      [ordered(13.5), [`certificate-ends warning: ${subject} expires in 13 days`]],
      [ordered(0.5), [`certificate-ends error: ${subject} expires within a day`]],
      [ordered(-1), [`certificate-ends error: ${subject} has expired`]],
    ] as const) {
      api.storeOrdered('shop.test', fields);
      assert.deepEqual(await found(), expected);
    }
    await api.call('DELETE', '/services/shop');
    assert.deepEqual(await found(), []);
  });

  it('says what is wrong with a secret', async () => {
    const cases: [string, RegExp][] = [
      [(await buyCertificate(['www.shop.test'])).file, /secret tls0 is for www.shop.test, not for shop.test/],
      [(await buyCertificate([])).file, /no subject alternative name/],
      [(await buyCertificate(['shop.test'], { to: -1 })).file, /has expired/],
      [(await buyCertificate(['shop.test'], { from: 2 })).file, /is not valid before 2/],
      [(await buyCertificate(['shop.test'])).leafPEM, /secret tls4 cannot be used: it has no private key/],
    ];
    for (const [at, [file, reason]] of cases.entries()) {
      await api.addSecret(`tls${at}`, file);
      await api.route('shop', 'shop.test', { certificate: `secret:tls${at}` });
      const { Severity, Message, Details, Command } = await only();
      assert.match(`${Message} ${Details}`, reason);
      assert.deepEqual([Severity, /shoal secret create/.test(Command)], ['error', true]);
    }
  });

  it('names a route that is refused', async () => {
    await api.addSecret('users', 'no line of htpasswd');
    await api.route('shop', 'shop.test,www.shop.test', { passwords: 'users' });
    assert.deepEqual(await found(), ['route-refused error: 2 routes of shop are not served: shop.test, www.shop.test']);
    assert.match((await only()).Details, /^the secret users: /);
    await followRemedy();
  });

  it('names a node whose firewall closes the ports', async () => {
    await api.route('shop', 'shop.test');
    report('node1', {
      Role: 'proxy',
      Ports: [80, 443],
      Firewall: { Rule: 'policy drop', Command: 'ufw allow 443/tcp' },
    });
    assert.deepEqual(await found(), ['http-port-closed warning: A firewall on node1 drops requests for HTTP routes']);
    assert.match((await only()).Remedy, /: ufw allow 443\/tcp$/);
  });

  it('names a node whose entrance does not work, and a cluster without a proxy', async () => {
    await api.route('shop', 'shop.test');
    report('node1', { Role: 'proxy', Problem: 'port 80 is in use' });
    assert.deepEqual(await found(), ['http-entrance-failed error: The HTTP proxy on node1 does not work']);
    assert.equal((await only()).Details, 'port 80 is in use');
    await followRemedy();
    assert.deepEqual(await found(), ['no-http-proxy error: No node serves the HTTP routes']);
    report('node1', null);
    await followRemedy();
    assert.deepEqual(await found(), []);
  });

  it('names the service that publishes 80 or 443, but not to another stack', async () => {
    const Ports = [
      { TargetPort: 8000, PublishedPort: 80 },
      { TargetPort: 8443, PublishedPort: 443, PublishMode: 'host' },
      { TargetPort: 8080, PublishedPort: 8080 },
    ];
    await api.deploy(smallSpec('traefik', { EndpointSpec: { Ports } }));
    assert.deepEqual(await found(), []);
    await api.route('shop_web', 'shop.test', {}, 'shop');
    assert.deepEqual(await found(), ['http-port-taken warning: HTTP routes are not served on ports 80 and 443']);
    assert.doesNotMatch(JSON.stringify(await only(await api.tokenOf('ci', 'view', 'shop'))), /traefik/);
    await followRemedy(' --detach');
    const left = api.view.byName('Service', 'traefik')!.Spec!.EndpointSpec!.Ports;
    assert.deepEqual(
      left.map(({ PublishedPort }) => PublishedPort),
      [8080],
    );
  });

  it('names the tasks that a proxy cannot reach', async () => {
    await api.route('shop', 'shop.test');
    const run = (node: string, Slot: number, address: TaskAddressInit) => {
      const { ID: ServiceID, Spec, SpecVersion } = api.view.byName('Service', 'shop')!;
      const Addresses = [{ Protocol: 'tcp', TargetPort: 80, Port: 32768, LocalOnly: true, ...address }];
      const task = {
        ID: `task${Slot}`,
        ServiceID,
        Slot,
        NodeID: api.nodeID(node),
        Spec: Spec!.TaskTemplate,
        SpecVersion,
      };
      const state = {
        DesiredState: 'running' as const,
        Status: { State: 'running' as const, Addresses },
        Http: { Ports: [{ Port: 80 }] },
      };
      api.backend.commit({ Operations: [{ Action: 'create', Task: { ...task, ...state } }] });
    };
    run('node2', 1, { ContainerAddress: '172.18.0.2' });
    assert.deepEqual(await found(), []);
    run('node3', 2, {});
    assert.deepEqual(await found(), ['http-tasks-unreachable warning: Not all proxies reach 1 task of shop']);
    assert.match((await only()).Details, /missing on node3\./);
    report('node1', { Role: 'proxy', LacksTunnel: true });
    assert.deepEqual(await found(), ['http-tasks-unreachable error: Not all proxies reach 2 tasks of shop']);
    run('node1', 3, {});
    assert.equal((await only()).Severity, 'warning');
  });
});
