import assert from 'node:assert/strict';
import { type RouteRow, shownBackendOf } from '../../../../../src/features/https/api/answers.js';
import { routeRows } from '../../../../../src/features/https/api/route-rows.js';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import { traefikRecordOf } from '../../../../../src/features/https/traefik/record.js';
import { createUpstreamController } from '../../../../../src/features/https/upstreams/controller.js';
import { updateIfUnchanged } from '../../../../../src/manager/replicated-store/optimistic-updates.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { urlPortsOf } from '../../../../../src/model/service/http-backends.js';
import { stackLabel } from '../../../../../src/model/service/stack-label.js';
import type { TraefikRecord } from '../../../../../src/model/types.js';
import {
  LabelledCluster,
  specOfLabelled,
  traefikLabels,
  traefikService,
} from '../../../../helpers/https/traefik/labelled-cluster.js';

// No proxy runs here: nothing connects to these addresses.
describe('the host of a URL in a route', () => {
  let cluster: LabelledCluster;
  let settle: () => void;
  beforeEach(async () => {
    cluster = await new LabelledCluster().start();
    const controller = createUpstreamController({ raftStatus: () => undefined })!;
    let isDue = false;
    cluster.api.backend.proposer.store.watch(({ changes }) => {
      isDue ||= changes.some((change) => controller.concerns(change, cluster.view));
    });
    settle = () => {
      const plan = () => controller.plan(cluster.view, Date.now(), seededRandom(1)).transactions;
      // Authors first, then names.
      for (let round = 0; round < 2 && isDue; round++) {
        isDue = false;
        for (const one of plan()) cluster.api.backend.commit(one);
      }
      isDue = false;
      assert.deepEqual(plan(), [], 'the controller has missed a change, or does not come to rest');
    };
    await cluster.shoal('network create --driver overlay shared');
  });
  afterEach(() => cluster.api.stop());

  /** `aliases`: on the shared network; null: it is not on it. The stack is the first part of the name. */
  async function tryPut(
    Name: string,
    labels = {},
    { aliases = [] as string[] | null, token = {}, Hostname = '' } = {},
  ) {
    const old = cluster.view.byName('Service', Name);
    const Networks = aliases && [{ Target: 'shared', Aliases: aliases }];
    const Labels = { ...labels, [stackLabel]: Name.split('_')[0] };
    const spec = { Name, Labels, TaskTemplate: { ContainerSpec: { Image: 'app:1', Hostname }, Networks } };
    const path = old ? `/services/${old.ID}/update?version=${old.Version!.Index}` : '/services/create';
    const response = await cluster.api.call('POST', path, spec, token);
    settle();
    return response;
  }
  async function put(...what: Parameters<typeof tryPut>) {
    const { status, text } = await tryPut(...what);
    assert.ok(status < 300, text);
  }
  const shoal = (line: string) => cluster.shoal(line).finally(settle);
  async function tokenFor(Stack: string) {
    const { body } = await cluster.api.call('POST', '/shoal/tokens/create', {
      Name: `ci${Stack}`,
      Role: 'operate',
      Stack,
    });
    return { Authorization: `Bearer ${body.Token}` };
  }
  const guarded = (url: string) => ({ 'shoal.http.host': 'shop.test', 'shoal.http.forward-auth': url });
  const serving = (url: string, ...more: string[]) =>
    traefikLabels('routers.r.rule=Host(`shop.test`)', `services.s.loadbalancer.server.url=${url}`, ...more);
  const row = () => routeRows(cluster.view, 0).find(({ Hosts }) => Hosts[0] === 'shop.test')!;
  const shown = ({ State, Message, Servers, AuthServers } = row()) =>
    State === 'refused' ? Message : String(AuthServers ?? Servers);
  /** In a new service. */
  async function meaningOf(labels: object, token = {}) {
    await put('shop_web', labels, { token });
    const meaning = shown();
    await shoal('service rm shop_web');
    return meaning;
  }
  async function recordTraefik(fields: Partial<TraefikRecord>) {
    await cluster.put(traefikService());
    await cluster.switchOn();
    await shoal('service rm traefik');
    const Traefik = { ...traefikRecordOf(cluster.view), HasReadFiles: true, ...fields };
    cluster.api.backend.commit({ Operations: [updateIfUnchanged('Cluster', { ...cluster.view.cluster(), Traefik })] });
    settle();
  }

  it('means a service by any name that a container would find it by', async () => {
    await put('auth_server', {}, { aliases: ['Authelia', 'sso.lan'], Hostname: 'login' });
    for (const host of ['auth_server', 'server', 'authelia', 'sso.lan', 'login', 'tasks.auth_server', 'tasks.authelia'])
      assert.equal(await meaningOf(guarded(`http://${host}:9091/verify`)), 'auth_server:9091', host);
  });

  it('needs the full name for another stack without a shared network, and gives that service a port while it is used', async () => {
    await put('auth_server', {}, { aliases: null });
    assert.match(
      await meaningOf(guarded('http://server:9091')),
      /host server of its forward authentication matches no service/,
    );
    await put('shop_web', guarded('http://auth_server:9091'));
    assert.deepEqual(
      [...urlPortsOf(cluster.view.cluster())],
      [[cluster.view.byName('Service', 'auth_server')!.ID, [9091]]],
    );
    assert.match(await shoal('route ls'), /80 \(auth: auth_server:9091\)/);
    assert.match((await cluster.tryShoal('status')).out, /forward authentication at auth_server:9091: no task runs/);
    await shoal('service rm shop_web');
    assert.equal(urlPortsOf(cluster.view.cluster()).size, 0);
  });

  it('stays with the stack that had it first, also while that has no such service', async () => {
    await put('shop_web', guarded('http://sso'));
    await put('auth_sso');
    await put('other_sso');
    assert.equal(shown(), 'auth_sso:80');
    await shoal('service rm shop_web');
    await put('shop_web', guarded('http://sso'));
    await shoal('service rm auth_sso');
    assert.match(shown(), /matches no service/);
    await put('auth_sso');
    assert.equal(shown(), 'auth_sso:80');
  });

  it('means no service if two other stacks have it, unless its own stack has it too', async () => {
    for (const name of ['a_sso', 'b_sso']) await put(name);
    await put('shop_web', guarded('http://sso'));
    assert.match(shown(), /use its full name/);
    await put('shop_sso');
    assert.equal(shown(), 'shop_sso:80');
  });

  it("does not pass to a limited token's stack, not even after the token is gone", async () => {
    const token = await tokenFor('other');
    await put('shop_web', guarded('http://sso'));
    await put('other_sso', { 'shoal.http.host': 'sso.test' }, { token });
    assert.match(shown(), /matches no service/);
    await put('shop_web', guarded('https://sso.test'));
    await shoal('token rm ciother');
    assert.equal(shown(), 'sso.test:443');
    await put('shop_web', guarded('http://other_sso'));
    assert.equal(shown(), 'other_sso:80');
  });

  it('stays an external server when another stack takes it as an alias', async () => {
    await put('shop_web', guarded('http://sso.lan:9091'));
    await put('other_app', {}, { aliases: ['sso.lan'] });
    assert.equal(shown(), 'sso.lan:9091');
  });

  it("leads straight to the backend of one of the cluster's routes, but never past its guards", async () => {
    const routes = {
      host: 'sso.test',
      port: '9091',
      'routes.a.path': '/api',
      'routes.a.port': '9092',
      'routes.b.path': '/lan',
      'routes.b.allow': '10.0.0.0/8',
    };
    await put(
      'auth_sso',
      Object.fromEntries(Object.entries(routes).map(([key, value]) => [`shoal.http.${key}`, value])),
    );
    assert.equal(await meaningOf(guarded('https://sso.test/verify')), 'auth_sso:9091');
    assert.equal(await meaningOf(guarded('https://sso.test/api/verify')), 'auth_sso:9092');
    assert.equal(await meaningOf(guarded('https://sso.test:8443/')), 'sso.test:8443');
    for (const url of ['https://sso.test/lan', 'https://shop.test/'])
      assert.match(await meaningOf(guarded(url)), /middlewares that would be skipped/);
  });

  it('is confined to the stacks of the token that wrote it, whatever happens later', async () => {
    await cluster.switchOn();
    const token = await tokenFor('shop');
    const before = await meaningOf(serving('http://auth_sso'), token);
    await put('auth_sso', { 'shoal.http.host': 'sso.test' });
    assert.equal(await meaningOf(serving('http://auth_sso'), token), before);
    assert.match(before, /no service that the token which set the URL may use/);
    const aliases = ['nas.lan', 'localhost', '192.0.2.7'];
    await put('shop_api', {}, { aliases }); // a token may only keep these on a shared network
    await put('shop_api', { by: 'token' }, { token, aliases });
    for (const host of ['localhost', '192.0.2.7', '0xc0000207', '[::1]', 'host.docker.internal', 'sso.test'])
      for (const labels of [serving, guarded])
        assert.equal((await tryPut('shop_web', labels(`http://${host}`), { token })).status, 403, host);

    await put('shop_web', serving('http://nas.lan'), { token });
    assert.equal(shown(), 'shop_api:80');
    for (const line of ['service rm shop_api', 'token rm cishop', 'service scale -d shop_web=2']) await shoal(line);
    assert.match(shown(), /may use/);
  });

  it("is confined too if a token wrote it before Traefik's labels were switched on", async () => {
    await put('shop_web', serving('http://192.0.2.7'), { token: await tokenFor('') });
    await cluster.switchOn();
    assert.match(shown(), /may use/);
  });

  /** Leaves the service without the authors of its URLs. */
  function forgetAuthors(name: string) {
    const { UrlAuthors: _, ...service } = cluster.view.byName('Service', name)!;
    cluster.api.backend.commit({ Operations: [updateIfUnchanged('Service', service)] });
    settle();
  }

  it('from before the upgrade keeps working when its stack gets a token', async () => {
    await put('shop_web', guarded('http://sso.lan'));
    forgetAuthors('shop_web');
    await tokenFor('shop');
    assert.equal(shown(), 'sso.lan:80');
  });

  it('from before the upgrade stays confined when the token is removed, until an admin changes it', async () => {
    await put('auth_sso');
    await put('shop_web', guarded('http://auth_sso'), { token: await tokenFor('shop') });
    forgetAuthors('shop_web');
    await shoal('token rm cishop');
    assert.match(shown(), /may use.*capital letters/);
    await put('shop_web', guarded('http://AUTH_SSO'));
    assert.equal(shown(), 'auth_sso:80');
  });

  it("in the labels of Traefik's service keeps its author when that is removed", async () => {
    await put('auth_sso');
    await put('shop_web', traefikLabels('routers.r.rule=Host(`shop.test`)', 'routers.r.middlewares=sso'));
    const labels = traefikLabels('middlewares.sso.forwardauth.address=http://auth_sso');
    const spec = specOfLabelled({ ...traefikService([], labels), name: 'edge_traefik', ports: [] });
    const { status, text } = await cluster.api.call('POST', '/services/create', spec, await tokenFor('edge'));
    assert.equal(status, 201, text);
    await shoal('swarm update --http-labels traefik --http-traefik-entrypoints web=80,websecure=443');
    for (const line of ['token rm ciedge', 'service rm edge_traefik']) await shoal(line);
    assert.match(shown(), /may use/);
  });

  /** The labels by service. */
  function deployShop(services: Record<string, Record<string, string>>, token = {}) {
    const Services = Object.entries(services).map(([name, labels]) => ({
      Spec: specOfLabelled({ name: `shop_${name}`, stack: 'shop', labels }),
    }));
    return cluster.api.call('POST', '/shoal/stacks/shop/deploy', { Services, Prune: true }, token).finally(settle);
  }

  it("stays confined when an admin's rollback restores its removed service", async () => {
    await put('auth_sso');
    await deployShop({ web: guarded('http://auth_sso') }, await tokenFor('shop'));
    assert.match(shown(), /may use/);
    await deployShop({ other: {} });
    assert.equal(row(), undefined);
    await shoal('stack rollback --detach shop');
    assert.match(shown(), /may use/);
  });

  it('keeps what an admin has given a token, for that purpose alone, and hides the service behind it', async () => {
    await cluster.switchOn();
    await put('auth_hidden', {}, { aliases: ['sso'] });
    await put('shop_web', guarded('http://sso'));
    const token = await tokenFor('shop');
    await put('shop_web', { ...guarded('http://sso'), version: '2' }, { token });
    assert.equal(shown(), 'auth_hidden:80');
    const read = (path: string) => cluster.api.call('GET', `/shoal/${path}`, undefined, token);
    assert.deepEqual(((await read('http-routes')).body as RouteRow[]).map(shownBackendOf), ['80 (auth: sso:80)']);
    assert.doesNotMatch((await read('status')).text, /hidden/);
    await put(
      'shop_web',
      { ...guarded('http://sso'), ...serving('http://sso', 'routers.r.rule=Host(`b.test`)') },
      { token },
    );
    assert.match(shown(routeRows(cluster.view, 0)[0]), /may use/);
  });

  it("in Traefik's files is resolved as in Traefik's container, with its serversTransport", async () => {
    await put('app_api', {}, { aliases: ['api-1'] });
    const hosts = ['api-1:8443', 'nas:5001', 'printer', 'shop.test', 'localhost'];
    await recordTraefik({
      Networks: [cluster.view.byName('Network', 'shared')!.ID],
      ExtraHosts: ['192.0.2.9 printer'],
      Dynamic: {
        'http.routers.r.rule': 'Host(`shop.test`)',
        'http.routers.r.service': 's',
        ...Object.fromEntries(
          hosts.map((host, at) => [`http.services.s.loadbalancer.servers[${at}].url`, `https://${host}`]),
        ),
        'http.services.s.loadbalancer.serverstransport': 'lax',
        'http.serverstransports.lax.insecureskipverify': 'true',
      },
    });
    assert.equal(shown(), 'app_api:8443,nas:5001,192.0.2.9:443,shop.test:443,localhost:443');
    assert.match(row().Message, /server localhost:443: there is no such service/);
    assert.equal(httpRoutesOf(cluster.view)[0]!.Backend!.Upstream!.SkipsVerification, true);
  });

  it('is refused beyond a thousand uses by one token', async () => {
    const token = await tokenFor('shop');
    for (let service = 0; service < 11; service++) {
      const hosts = Array.from({ length: 91 }, (_, at) => `${service}-${at}.test`).join();
      await put(`shop_web${service}`, { ...guarded('http://web0'), 'shoal.http.host': hosts }, { token });
    }
    assert.equal(httpRoutesOf(cluster.view).filter(({ Refusal }) => /1000 times/.test(Refusal)).length, 1);
  });

  it('refuses its route if the URL or its options are not understood', async () => {
    await cluster.switchOn();
    const option = (line: string) => serving('https://nas.lan/app', `services.s.loadbalancer.${line}`);
    assert.match(await meaningOf(serving('nas.lan:80')), /must be SCHEME:\/\/HOST/);
    assert.match(await meaningOf(option('server.port=80')), /excludes port/);
    assert.match(await meaningOf(option('server.preservePath=true')), /addPrefix/);
    assert.match(await meaningOf(option('serversTransport=lax@file')), /serversTransport lax@file comes from/);
  });
});
