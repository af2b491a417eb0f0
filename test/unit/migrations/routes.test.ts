import assert from 'node:assert/strict';
import { internalHostsOf } from '../../../src/features/https/publishing/internal-hosts.js';
import { httpRoutesOf } from '../../../src/features/https/routes/http-routes.js';
import { contentOf, newEntry } from '../../../src/features/stacks/history/entries.js';
import { awaitsApproval } from '../../../src/manager/access/required-rights.js';
import { Migration } from '../../../src/migrations/migration.js';
import { routeSteps } from '../../../src/migrations/steps/routes.js';
import { httpTargetsOf } from '../../../src/model/service/http-backends.js';
import { stackLabel } from '../../../src/model/service/stack-label.js';
import type { ClusterInit, ServiceSpecInit, TaskStatusInit } from '../../../src/model/types.js';
import { ReconcileHarness } from '../../helpers/manager/reconcile-harness.js';

type Labels = Record<string, string>;

describe('the migration of HTTP routes', () => {
  let world: ReconcileHarness;
  const setCluster = (fields: ClusterInit) =>
    world.commit([{ Action: 'update', Cluster: { ...world.store.cluster(), ...fields } }]);
  const clusterLabels = () => world.store.cluster()!.Spec!.Labels;
  const setLabels = (Labels: Labels) => setCluster({ Spec: { ...world.store.cluster()!.Spec, Labels } });
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNode('node1', { Status: { Addr: '192.168.5.1' } });
    setCluster({ Defaults: { Version: '0.3' }, InitialFeatureLevel: 0 });
  });

  function plan(): Migration {
    const migration = new Migration(world.store, new Date(world.now).toISOString());
    for (const step of routeSteps) step(migration);
    return migration;
  }

  /** Commits the steps, checks that they are idempotent, and returns their notes. */
  function migrate(): string {
    const { operations, notes } = plan();
    if (operations.length > 0) world.commit(operations);
    assert.deepEqual(plan().operations, []);
    return notes.join('\n');
  }

  const routed = (name: string, labels: Labels = {}) =>
    world.create(name, 1, {
      Labels: { 'shoal.http.host': `${name}.test`, ...labels },
      TaskTemplate: { ContainerSpec: { Image: 'web:1' } },
    });
  const labelsOf = (name: string) => ({ ...world.service(name).Spec!.Labels });
  const portOf = (name: string) => labelsOf(name)['shoal.http.port'];
  const report = (name: string, status: TaskStatusInit) => world.report(world.running(name)[0]!, 'running', status);
  const exposing = (...Ports: number[]) => ({ ImagePorts: { Ports } });

  describe('without a port label', () => {
    it('keeps port 80 by a label, and restarts no task', () => {
      routed('web');
      world.settle();
      report('web', exposing(9000));
      const [before] = world.running('web');
      const Http = { Ports: [{ Label: 'shoal.http.port', Port: 80 }] }; // as stored with a fixed port
      world.commit([{ Action: 'update', Task: { ...before, Http } }]);
      assert.match(migrate(), /keep their ports: web \(shoal\.http\.port=80\)/);
      world.settle();
      const tasks = [...world.store.list('Task')];
      assert.deepEqual([tasks.map(({ ID }) => ID), tasks[0]!.DesiredState], [[before!.ID], 'running']);
      assert.deepEqual(httpTargetsOf(tasks[0]!), [80]);
    });

    it('adds no label where the port is named, known to stay, or known to be wrong', () => {
      for (const name of ['unknown', 'stays', 'broken']) routed(name);
      routed('named', { 'shoal.http.port': '3000' });
      routed('redirect', { 'shoal.http.redirect': 'https://example.com' });
      world.settle();
      routed('stopped');
      report('stays', exposing(22, 80));
      report('broken', { Listening: { Ports: [3000], Closed: [80] } });
      migrate();
      const names = ['unknown', 'stopped', 'stays', 'broken', 'named', 'redirect'];
      assert.deepEqual(names.map(portOf), ['80', '80', undefined, undefined, '3000', undefined]);
    });

    it('follows the cluster label and the value kept for a service', () => {
      for (const name of ['kept', 'other']) routed(name);
      const Kept = [{ Name: 'http-default-port', Service: 'kept', Value: 'fixed' }];
      setCluster({ Defaults: { Version: '0.5', Kept } });
      migrate();
      assert.deepEqual(['kept', 'other'].map(portOf), ['80', undefined]);
      setLabels({ 'shoal.http.default-port': 'fixed' });
      migrate();
      assert.equal(portOf('other'), '80');
    });

    it('labels a named route that has turned the inherited port off', () => {
      routed('web', { 'shoal.http.port': '3000', 'shoal.http.routes.a.path': '/a', 'shoal.http.routes.a.port': '' });
      migrate();
      assert.deepEqual([portOf('web'), labelsOf('web')['shoal.http.routes.a.port']], ['3000', '80']);
    });

    it('labels every spec that a rollback can restore', () => {
      routed('shop_web', { [stackLabel]: 'shop' });
      const Deployment = newEntry(world.store, 'shop', 'first', { Content: contentOf(world.store, 'shop') });
      world.commit([{ Action: 'create', Deployment }]);
      world.setImage('shop_web', 'web:2');
      world.settle();
      report('shop_web', exposing(80));
      const service = world.service('shop_web');
      world.commit([{ Action: 'update', Service: { ...service, Release: { FormerSpec: service.PreviousSpec! } } }]);
      migrate();
      const { Spec, PreviousSpec, Release } = world.service('shop_web');
      const ofHistory = world.store.get('Deployment', Deployment.ID)!.Content!.Services[0]!.Spec;
      assert.deepEqual(
        [Spec, PreviousSpec, Release!.FormerSpec, ofHistory].map((one) => one!.Labels['shoal.http.port']),
        [undefined, '80', '80', '80'],
      );
    });
  });

  describe("with Traefik's labels and a published port", () => {
    const EndpointSpec = { Ports: [9000, 8000].map((TargetPort) => ({ Protocol: 'tcp', TargetPort })) };
    const rule = { 'traefik.http.routers.web.rule': 'Host(`web.test`)' };
    const port = (name: string) => ({ [`traefik.http.services.${name}.loadbalancer.server.port`]: '8000' });
    beforeEach(() => {
      setLabels({ 'shoal.http.labels': 'traefik' });
      setCluster({ Traefik: { IsPinned: true, HasReadFiles: true } });
    });

    /** The labels that `shop_web` gets. Its routes must stay as they are. */
    function added(labels: Labels, spec: ServiceSpecInit = {}): Labels {
      const Labels = { [stackLabel]: 'shop', ...labels };
      world.create('shop_web', 1, { Labels, EndpointSpec, ...spec });
      const before = structuredClone(httpRoutesOf(world.store));
      assert.ok(before.length > 0 && before.every(({ Refusal }) => Refusal === ''));
      migrate();
      assert.deepEqual(structuredClone(httpRoutesOf(world.store)), before);
      return Object.fromEntries(Object.entries(labelsOf('shop_web')).filter(([name]) => !(name in Labels)));
    }
    const enabled = { 'traefik.enable': 'true', ...rule };

    it('keeps the lowest published port', () => assert.deepEqual(added(enabled), port('shop-web')));

    it('adds it to a Traefik service in the case in which that is written', () =>
      assert.deepEqual(
        added({ ...enabled, 'traefik.http.services.myApp.loadbalancer.server.scheme': 'h2c' }),
        port('myApp'),
      ));

    it('defines the implicit names that routers refer to', () => {
      const naming = (router: string) => ({
        [`traefik.http.routers.${router}.rule`]: `Host(\`${router}.test\`)`,
        [`traefik.http.routers.${router}.service`]: `${router}@docker`,
      });
      assert.deepEqual(added({ ...enabled, ...naming('shop-web'), ...naming('web-shop') }), {
        ...port('shop-web'),
        ...port('web-shop'),
        'traefik.http.routers.web.service': 'shop-web',
      });
    });

    it("keeps the hostname that the default rule gives to a container's labels", () => {
      const Labels = { 'traefik.enable': 'true', 'traefik.http.routers.web.entrypoints': 'web' };
      assert.deepEqual(added({}, { TaskTemplate: { ContainerSpec: { Image: 'web:1', Labels } } }), {
        ...port('shop-web'),
        'traefik.http.routers.web.rule': 'Host(`web-shop`)',
      });
    });

    it('leaves a route alone that already followed EXPOSE', () =>
      assert.deepEqual(added({ ...enabled, 'shoal.expose': '3000' }, { EndpointSpec: {} }), {}));
  });

  describe('in a cluster without a proxy subnet', () => {
    const subnet = () => clusterLabels()['shoal.http.proxy-subnet'];

    it('adopts the subnet if there is no route', () => {
      world.create('db', 1);
      assert.deepEqual([migrate(), subnet()], ['', undefined]);
    });

    it('stores off if there is a route, whose application may trust the present addresses', () => {
      routed('web');
      assert.match(migrate(), /stays off, because applications may trust .* --confirm http-proxy-subnet"/);
      assert.equal(subnet(), 'off');
    });

    it('stores off if a host uses the subnet', () => {
      world.addNode('vpn', { Description: { HostNetwork: { Subnets: ['10.253.0.0/16'] } } });
      assert.match(migrate(), /stays off, because 10\.253\.83\.0\/24 is in use by the host of node vpn/);
      assert.equal(subnet(), 'off');
    });

    it("leaves the owner's subnet alone", () => {
      setLabels({ 'shoal.http.proxy-subnet': '192.168.83.0/24' });
      routed('web', { 'shoal.http.port': '80' });
      assert.deepEqual([migrate(), subnet()], ['', '192.168.83.0/24']);
    });
  });

  describe('and the internal DNS', () => {
    const guard = { 'shoal.http.allow': '203.0.113.0/24' };
    const hosts = () => internalHostsOf(world.store, httpRoutesOf(world.store));

    it('comes on, unless a route has an IP allow list', () => {
      routed('web');
      migrate();
      assert.equal(hosts().length, 1);
      routed('admin', guard);
      assert.match(migrate(), /http-internal-dns is off, because .* allow lists of admin /);
      assert.deepEqual([clusterLabels()['shoal.http.internal-dns'], hosts()], ['off', []]);
    });

    it('stays on for a guarded route that had it', () => {
      setLabels({ 'shoal.http.internal-dns': 'on' });
      routed('admin', guard);
      migrate();
      assert.equal(hosts().length, 1);
    });

    it('keeps the internal names of other services where it was off for one', () => {
      setCluster({
        Defaults: { Version: '0.5', Kept: [{ Name: 'http-internal-dns', Service: 'admin', Value: 'off' }] },
      });
      routed('admin', guard);
      routed('web', { 'shoal.http.host': 'web.test,cdn.example.com' });
      const before = hosts().filter(({ Name }) => Name === 'web.test');
      assert.match(migrate(), /Containers now resolve cdn\.example\.com by external DNS/);
      assert.deepEqual(hosts(), before);
    });

    it('gives other stacks no name that a limited token may have declared unrecorded', () => {
      const AccessToken = { ID: 'ci', Spec: { Name: 'ci', Role: 'operate' as const, Stack: 'sh*' } };
      world.commit([{ Action: 'create', AccessToken }]);
      for (const stack of ['shop', 'blog']) routed(stack, { [stackLabel]: stack });
      const shared = () => hosts().flatMap(({ Name, IsShared }) => (IsShared ? Name : []));
      setCluster({ InitialFeatureLevel: 5 });
      migrate();
      assert.deepEqual(shared(), ['blog.test', 'shop.test']);
      setCluster({ InitialFeatureLevel: 0 });
      migrate();
      assert.deepEqual([shared(), awaitsApproval(world.service('shop'))], [['blog.test'], false]);
    });
  });

  it('names the services whose allow lists admitted nodes by accident', () => {
    routed('wide', { 'shoal.http.allow': '192.168.0.0/16' });
    routed('narrow', { 'shoal.http.allow': '192.168.5.1' });
    assert.match(migrate(), /allow lists of wide now admit only/);
    setCluster({ Defaults: { Version: '0.5' } });
    assert.equal(migrate(), '');
  });
});
