import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('a protection of a service', () => {
  let cluster: ReleasingCluster;
  const subnet = '198.51.100.0/24';
  const allow = `shoal.http.allow: ${subnet}`;
  const route = { 'shoal.http.host': 'a.test', 'shoal.http.port': '80' };
  const site = (labels = '', { name = 'web', tag = '1', more = '' } = {}) =>
    cluster.deployment(
      `services: {${name}: {image: "${cluster.push(tag)}", deploy: {labels: {shoal.http.host: a.test, shoal.http.port: "80", ${labels}}}, ${more}}}`,
    );
  const stored = () => cluster.store.byName('Service', 'shop_web')!;
  const labels = () =>
    Object.fromEntries(Object.entries(stored().Spec!.Labels).filter(([name]) => name.startsWith('shoal.')));
  const addresses = () => stored().Spec!.EndpointSpec!.Ports.map(({ HostIPs }) => HostIPs.join());
  const publishing = (PublishedPort: number, TargetPort = 80) => ({
    EndpointSpec: { Ports: [{ PublishedPort, TargetPort }] },
  });

  /** Sends a whole specification, as `docker stack deploy` does. Without labels, it is Dokploy's. */
  async function send(own: object | undefined, more = {}, status = 200): Promise<string> {
    const Labels = own && { ...stackLabels('shop'), ...own };
    const spec = { Name: 'shop_web', Labels, TaskTemplate: { ContainerSpec: { Image: cluster.push('1') } }, ...more };
    const answer = await cluster.api.call('POST', `/services/shop_web/update?version=${stored().Version!.Index}`, spec);
    assert.equal(answer.status, status, answer.text);
    cluster.pass(30);
    return answer.text;
  }

  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
    await cluster.change(`${site()} -d`);
  });
  afterEach(() => cluster.api.stop());

  it('outlasts the specifications of all clients, and both rollbacks', async () => {
    await cluster.change(`${site('', { tag: '2' })} -d`);
    await cluster.change(`service update -d --http-allow ${subnet} shop_web`);
    for (const change of [
      () => cluster.change('service rollback -d shop_web'),
      () => cluster.change('stack rollback -d shop'),
      () => cluster.change(`${site('', { tag: '3' })} -d`),
      () => send(route),
      () => send(undefined),
    ]) {
      assert.match(await change(), /shop_web keeps shoal\.http\.allow: .* set it to \\?"off/);
      assert.deepEqual(labels(), { ...route, 'shoal.http.allow': subnet });
    }
  });

  it('outlasts the automatic rollback of the release that has added it', async () => {
    await cluster.change(`${site(allow, { tag: 'bad' })} -d`, 120);
    assert.deepEqual([stored().UpdateStatus?.State, labels()['shoal.http.allow']], ['rollback_completed', subnet]);
  });

  it('ends when it is set to off, or when a command removes it', async () => {
    for (const end of [
      () => send({ ...route, 'shoal.http.allow': 'off' }),
      () => cluster.change(`${site('shoal.http.allow: "off"')} -d`),
      ...['--http-allow off', '--http-allow=', '--label-rm shoal.http.allow'].map(
        (flag) => () => cluster.change(`service update -d ${flag} shop_web`),
      ),
    ]) {
      await cluster.change(`${site(allow)} -d`);
      assert.doesNotMatch(await end(), /keeps/);
      assert.deepEqual(labels(), route);
    }
  });

  it('ends with its hostname, but is not replaced by a public port', async () => {
    await cluster.change(`${site(`shoal.http.routes.b.host: b.test, shoal.http.routes.b.allow: ${subnet}`)} -d`);
    await send(route);
    assert.deepEqual(labels(), route);
    await cluster.change(`${site(allow)} -d`);
    const plain = cluster.deployment(`services: {web: {image: "${cluster.push('1')}", ports: ["8080:80"]}}`);
    assert.match(await cluster.exits(1, plain), /ends the protected route of shop_web, and publishes its port 80/);
    await send({});
    assert.deepEqual(labels(), {});
  });

  it('keeps the route of a path that the main route would serve, and follows it to another name', async () => {
    const admin = (name: string) => ({
      [`shoal.http.routes.${name}.path`]: '/admin',
      [`shoal.http.routes.${name}.allow`]: subnet,
    });
    await send({ ...route, ...admin('admin') });
    await send(route);
    assert.deepEqual(labels(), { ...route, ...admin('admin') });
    await send({ ...route, 'shoal.http.routes.office.path': '/admin' });
    assert.deepEqual(labels(), { ...route, ...admin('office') });
    await send({ ...route, 'shoal.http.routes.office.allow': 'off' });
    assert.deepEqual(labels(), route);
  });

  it('stops a deployment that renames the service without it', async () => {
    await cluster.change(`service update -d --http-allow ${subnet} shop_web`);
    const renamed = (own: string) => `${site(own, { name: 'app' })} --prune`;
    assert.match(await cluster.exits(1, renamed('')), /serves a\.test without its IP allow list.*\n.*\.allow;/);
    await cluster.change(`${renamed(allow)} -d`);
  });

  it('stops a new service that serves the protected address of a removed one', async () => {
    await cluster.change(`${site(`shoal.http.routes.a.path: /admin, shoal.http.routes.a.allow: ${subnet}`)} -d`);
    await cluster.change('service rm shop_web');
    const refusal = await cluster.exits(1, site('', { name: 'app' }));
    assert.match(refusal, /serves a\.test\/admin to everyone, which the removed service shop_web has protected/);
    await cluster.change(`${site('', { name: 'app' })} -d ${/--accept-data-loss=\S+/.exec(refusal)![0]}`);
    await cluster.change('service rm shop_app');
    await cluster.change(`${site()} -d`);
    assert.equal(labels()['shoal.http.routes.a.allow'], subnet);
  });

  it('keeps a second replica off the data of a service without a route, until the owner says that it may share that', async () => {
    const file = `{services: {db: {image: "${cluster.push('db')}", volumes: ["data:/data"]}}, volumes: {data: {}}}`;
    await cluster.change(`${cluster.deployment(file)} -d`);
    const { code, err } = await cluster.shoal('service scale -d shop_db=2');
    assert.deepEqual([code, /replicas of shop_db would all write to shop_data/.test(err)], [1, true], err);
    await cluster.change(`service update -d --label-add ${/shoal\.volume\S+/.exec(err)![0]} shop_db`);
    await cluster.change('service scale -d shop_db=2');
  });

  describe('that is removed and created again', () => {
    async function recreate(own: object, more = {}, status = 201): Promise<string> {
      await cluster.change('service rm shop_web');
      const TaskTemplate = { ContainerSpec: { Image: cluster.push('1') } };
      const spec = { Name: 'shop_web', Labels: { ...stackLabels('shop'), ...own }, TaskTemplate, ...more };
      const answer = await cluster.api.call('POST', '/services/create', spec);
      assert.equal(answer.status, status, answer.text);
      return answer.text;
    }

    it('stays', async () => {
      await cluster.change(`service update -d --http-allow ${subnet} --publish-add 127.0.0.1:5432:5432 shop_web`);
      assert.match(await recreate(route, publishing(5432, 5432)), /keeps .*shoal\.http\.allow/);
      assert.deepEqual([labels()['shoal.http.allow'], addresses()], [subnet, ['127.0.0.1']]);
    });

    it('is not replaced by a public port', async () => {
      await cluster.change(`${site(allow)} -d`);
      assert.match(await recreate({}, publishing(8080), 400), /ends the protected route of shop_web/);
    });

    it('is not left out of a Traefik router', async () => {
      await cluster.change('swarm update --http-labels traefik');
      const open = {
        'traefik.enable': 'true',
        'traefik.http.routers.web.rule': 'Host(`b.test`)',
        'traefik.http.services.web.loadbalancer.server.port': '80',
      };
      await send({
        ...open,
        'traefik.http.routers.web.middlewares': 'office',
        'traefik.http.middlewares.office.ipallowlist.sourcerange': subnet,
      });
      assert.match(await recreate(open, {}, 400), /serves b\.test without its IP allow list/);
    });
  });

  it("keeps a port's address, also at another published port, until the port goes or gets another one", async () => {
    await cluster.change('service update -d --publish-add 127.0.0.1:5432:5432 shop_web');
    for (const port of [5432, 5433]) {
      await send(route, publishing(port, 5432));
      assert.deepEqual(addresses(), ['127.0.0.1']);
    }
    await send({ ...route, 'shoal.ports.5433': 'off' }, publishing(5433, 5432));
    assert.deepEqual(addresses(), ['']);
    await cluster.change('service update -d --publish-add 127.0.0.1:5433:5432 shop_web');
    await cluster.change('service rollback -d shop_web');
    assert.deepEqual(addresses(), ['127.0.0.1']);
    await send(route);
    assert.deepEqual(labels(), route);
  });

  it('keeps the settings of backups and copies, for as long as they can take effect', async () => {
    const backup = {
      'shoal.volume.backup': '@daily',
      'shoal.volume.backup.repository': '/mnt/b',
      'shoal.volume.backup.password': 'word',
    };
    const copies = { 'shoal.volume.copies': '1', 'shoal.volume.interval': '1m' };
    const all = { ...backup, ...copies, 'shoal.volume.backup.command': 'dump', 'shoal.volume.backup.keep': 'last=9' };
    await send(all);
    await send(undefined);
    assert.deepEqual(labels(), all);
    await send(backup);
    assert.deepEqual(labels(), { ...backup, ...copies, 'shoal.volume.backup.command': 'dump' });
    await send({ 'shoal.volume.backup': 'off', 'shoal.volume.copies': 'off' });
    assert.deepEqual(labels(), { 'shoal.volume.backup': 'off' });
    await send(all);
    await send({ 'shoal.volume.placement': 'ignore' });
    assert.equal(labels()['shoal.volume.backup'] ?? labels()['shoal.volume.copies'], undefined);
  });

  describe('that a published port would bypass', () => {
    const refusal = /shop_web publishes its port 80 to everyone, which bypasses/;
    const guarded = { ...route, 'shoal.http.allow': subnet };

    it('is refused for every client, unless the port is private or another one', async () => {
      for (const port of ['8080:80', '0.0.0.0:8080:80'])
        assert.match(
          await cluster.exits(1, `${site(allow, { more: `ports: ["${port}"]` })} --accept-data-loss`),
          refusal,
        );
      const [, name = '', address] = /label (\S+)=([\d.]+)/.exec(await send(guarded, publishing(8080), 400))!;
      await send({ ...guarded, [name]: address }, publishing(8080));
      await send(guarded, publishing(2222, 22));
      assert.match(await send(route, publishing(8080), 400), refusal);
      const file = cluster.deployment(
        `services: {app: {image: "${cluster.push('1')}", ports: ["2223:22"], deploy: {labels: {shoal.http.host: b.test, ${allow}}}}}`,
      );
      assert.match(await cluster.exits(1, file), /name that in the label shoal\.http\.port/);
    });

    it('is refused for a Traefik router too', async () => {
      await cluster.change('swarm update --http-labels traefik');
      const router = {
        'traefik.enable': 'true',
        'traefik.http.routers.web.rule': 'Host(`b.test`)',
        'traefik.http.routers.web.middlewares': 'office',
        'traefik.http.middlewares.office.ipallowlist.sourcerange': subnet,
        'traefik.http.services.web.loadbalancer.server.port': '80',
      };
      await send(router);
      assert.match(await send(router, publishing(8080), 400), refusal);
    });

    it('is not brought about by a rollback', async () => {
      await cluster.change(`${site('', { more: 'ports: ["8080:80"]' })} -d`);
      await cluster.change(`${site(allow, { tag: 'bad' })} -d`, 120);
      assert.equal(stored().UpdateStatus?.State, 'paused');
      assert.match(await cluster.exits(1, 'service rollback shop_web'), refusal);
    });

    it('is an error in the status if it is stored already, until the suggested command has run', async () => {
      await send(route, publishing(8080));
      const Spec = { ...stored().Spec, Labels: { ...stored().Spec!.Labels, ...guarded } };
      cluster.api.backend.commit({ Operations: [updateIfUnchanged('Service', { ...stored(), Spec })] });
      await cluster.change('service scale -d shop_web=2');
      const { out } = await cluster.shoal('status');
      assert.match(out, refusal);
      await cluster.change(`${/shoal (service update --label-add shoal\.ports.*)/.exec(out)![1]} -d`);
      assert.deepEqual(addresses(), ['127.0.0.1']);
      assert.doesNotMatch((await cluster.shoal('status')).out, refusal);
    });
  });
});
