import assert from 'node:assert/strict';
import { servedCertificates } from '../../../../src/features/https/certificates/served.js';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import { withDefaultRules } from '../../../../src/features/https/traefik/default-rule.js';
import { bindDockerHost } from '../../../../src/features/https/upstreams/docker-host.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { buyCertificate } from '../../../helpers/https/bought-certificates.js';
import {
  LabelledCluster,
  type LabelledService,
  site,
  specOfLabelled,
  traefikLabels,
  traefikService,
} from '../../../helpers/https/traefik/labelled-cluster.js';

const nas = {
  routers: { nas: { rule: 'Host(`nas.test`)', service: 'nas' } },
  services: { nas: { loadBalancer: { servers: [{ url: 'http://192.0.2.7:5000' }] } } },
};
const mutual = { clientAuth: { caFiles: ['/ca.pem'], clientAuthType: 'RequireAndVerifyClientCert' } };
const at = (host: string, ...lines: string[]) => site(host.split('.')[0]!, `.rule=Host(\`${host}\`)`, ...lines);
const labelled = (service: LabelledService, more: object) => ({ ...service, labels: { ...service.labels, ...more } });

describe("Traefik's file provider, default rule and certificate store", () => {
  let cluster: LabelledCluster;
  beforeEach(async () => {
    cluster = await new LabelledCluster().start();
  });
  afterEach(() => cluster.api.stop());

  /** Returns what the switch prints. */
  async function migrate(dynamic: object, services: LabelledService[], args: string[] = []) {
    await cluster.put(traefikService(['--providers.file.filename=/dynamic.yml', ...args]), ...services);
    const printed = await cluster.switchOnWith({ '/dynamic.yml': JSON.stringify(dynamic, null, 1) });
    await cluster.shoal('service rm traefik');
    return printed;
  }
  const served = () => Object.entries(cluster.routes).flatMap(([name, { Refusal }]) => (Refusal ? [] : name));
  const wanted = (name: string) =>
    cluster.routes[name]!.Certificates.map(({ Issuer, Name, Resolver = '' }) =>
      `${Issuer} ${Name} ${Resolver}`.trim(),
    ).join(', ');

  async function createAsToken(service: LabelledService) {
    const token = { Name: `ci${cluster.view.index}`, Role: 'operate', Stack: 'other' };
    const { Token } = (await cluster.api.call('POST', '/shoal/tokens/create', token)).body;
    const spec = specOfLabelled({ ...service, stack: 'other', name: 'other_web' });
    return (await cluster.api.call('POST', '/services/create', spec, { Authorization: `Bearer ${Token}` })).status;
  }

  it("keep a file's routers without any service, until Shoal's labels take their host", async () => {
    const ui = { rule: 'Host(`nas.test`) && PathPrefix(`/dashboard`)', service: 'api@internal' };
    await migrate({ http: { ...nas, routers: { ...nas.routers, ui } } }, []);
    assert.deepEqual([served(), Object.keys(cluster.routes)], [['nas@file'], ['nas@file']]);
    await cluster.put({ name: 'own', labels: { 'shoal.http.host': 'nas.test' } });
    assert.deepEqual(served(), ['nas.test']);
  });

  for (const guard of [{ ipAllowList: { sourceRange: ['192.0.2.0/24'] } }, { plugin: { bouncer: {} } }]) {
    it(`report a route of Shoal's labels that lacks the ${Object.keys(guard)} of the router that it replaces`, async () => {
      const routers = { nas: { ...nas.routers.nas, middlewares: ['guard'] } };
      await migrate({ http: { ...nas, routers, middlewares: { guard } } }, []);
      await cluster.put({ name: 'own', labels: { 'shoal.http.host': 'nas.test' } });
      assert.match((await cluster.api.call('GET', '/shoal/status')).text, /route-unguarded/);
      await cluster.shoal('service update -d --http-allow 192.0.2.0/24 own');
      assert.deepEqual(Object.keys(cluster.routes), ['nas.test']);
    });
  }

  it('refuse entry points that would take a site down', async () => {
    await migrate({}, [site('shop', '.tls=true', '.entrypoints=websecure')]);
    await assert.rejects(
      cluster.shoal('swarm update --http-traefik-entrypoints web=443,websecure=80'),
      /shop.test down/,
    );
  });

  it('lead host.docker.internal nowhere once its node has no address, as after a restore', async () => {
    const setAddress = (Addr: string) => {
      for (const { ID, Status } of [...cluster.view.list('Node')])
        cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node: { ID, Status: { ...Status, Addr } } }] });
    };
    const binding = complete('HttpUpstreamName', {});
    setAddress('192.0.2.1');
    assert.equal(bindDockerHost(cluster.view, binding, ''), '192.0.2.1');
    setAddress('');
    assert.equal(bindDockerHost(cluster.view, binding, ''), undefined);
  });

  it('serve routes with harmless TLS options, say what is left out, and close the others', async () => {
    const options = { modern: { minVersion: 'VersionTLS13', sniStrict: true }, mutual, typo: { clientAut: {} } };
    const sites = [...Object.keys(options), 'missing'].map((name) => site(name, `.tls.options=${name}@file`));
    const printed = await migrate({ tls: { options } }, [...sites, site('usual', '.tls=true')]);
    assert.deepEqual(served(), ['modern', 'usual']);
    assert.match(printed, /tls.options.modern: is ignored: minVersion is not enforced/);
    assert.match(printed, /mutual.test\) responds with 503: the TLS options mutual require client certificates/);
  });

  it('close all that Traefik gives default TLS options with clientAuth', async () => {
    const open = '.tls.options=open@file';
    await migrate({ tls: { options: { default: mutual, open: {} } } }, [
      site('plain', '.entrypoints=web', '.rule=Host(`open.test`)'),
      site('open', open),
      site('usual', '.tls=true'),
      site('contested', open, '.rule=Host(`usual.test`) && Path(`/x`)'),
      site('any', open, '.rule=Path(`/any`)'),
    ]);
    assert.deepEqual(served(), ['plain', 'open']);
  });

  it('close routes with TLS while a file that may have the default options is not read', async () => {
    await cluster.put(
      traefikService(['--providers.file.filename=/dynamic.yml']),
      site('plain'),
      site('usual', '.tls=true'),
    );
    await cluster.switchOn();
    assert.deepEqual(served(), ['plain']);
    await cluster.switchOnWith({ '/dynamic.yml': 'tls: {options: {default: {sniStrict: true}}}' });
    assert.deepEqual(served(), ['plain', 'usual']);
  });

  it('open no route with default@file and keep no repeated slashes by an upgrade alone', async () => {
    const sites = [site('plain'), site('named', '.tls.options=default@file')];
    await migrate({ tls: { options: { default: { sniStrict: true } } } }, sites, [
      '--entrypoints.web.http.sanitizePath=false',
    ]);
    const keeping = () => served().filter((name) => cluster.routes[name]!.KeepsRepeatedSlashes);
    assert.deepEqual([served(), keeping()], [['plain', 'named'], ['plain']]);

    const stored = cluster.view.cluster()!;
    const Cluster = { ...stored, Traefik: { ...stored.Traefik!, HasReadFiles: false, Dynamic: {} } };
    cluster.api.backend.commit({
      Operations: [{ Action: 'update', ID: stored.ID, ExpectedVersion: stored.Version!.Index, Cluster }],
    });
    assert.deepEqual([served(), keeping()], [['plain'], []]);
  });

  it("apply an entry point's strategy for alias headers, and close its routes for an unknown one", async () => {
    await migrate(
      { http: nas },
      [site('secure', '.tls=true')],
      [
        '--entrypoints.web.http.aliasHeadersStrategy=reject',
        '--entrypoints.web.http.underscoreHeadersStrategy=keep',
        '--entrypoints.websecure.http.aliasHeadersStrategy=drop',
      ],
    );
    assert.deepEqual(served(), ['nas@file']);
    assert.deepEqual(cluster.routes['nas@file']!.Steps, [{ AliasHeaders: { OnlyUnderscores: false, Rejects: true } }]);
  });

  it('reach an authentication server by its own host name in spite of that strategy', async () => {
    const shop = site('shop', '.middlewares=sso', 'middlewares.sso.forwardauth.address=http://auth.test/verify');
    await migrate({ http: nas }, [site('auth'), shop], ['--entrypoints.web.http.aliasHeadersStrategy=delete']);
    assert.equal(cluster.routes.shop!.Steps[1]?.ForwardAuth?.Backend?.RouteID, cluster.routes.auth!.Backend!.RouteID);
  });

  it('publish no service without a port by the built-in default rule', async () => {
    await migrate({ http: nas }, [
      { name: 'db', labels: traefikLabels() },
      { name: 'web', labels: traefikLabels('services.web.loadbalancer.server.port=80') },
    ]);
    assert.deepEqual(served(), ['web', 'nas@file']);
  });

  it('serve the default certificate to the hosts that it matches and no other certificate does', async () => {
    const bought = [await buyCertificate(['a.example.com', 'b.example.net']), await buyCertificate(['*.example.net'])];
    const [defaultCertificate, other] = bought.map(({ leafPEM, keyPEM }) => ({ certFile: leafPEM, keyFile: keyPEM }));
    const hosts = ['a.example.com', 'b.example.net'];
    await migrate(
      { tls: { stores: { default: { defaultCertificate } }, certificates: [other] } },
      [...hosts, 'c.example.org'].map((host) => at(host, '.tls=true')),
    );
    const chains = new Map(servedCertificates(cluster.view).map(({ ID, ChainPEM }) => [ID, ChainPEM]));
    assert.deepEqual(
      hosts.map((host) => bought.findIndex(({ leafPEM }) => chains.get(host)?.startsWith(leafPEM))),
      [0, 1],
    );
    assert.equal(wanted('c'), 'private c.example.org');
  });

  it("let no other stack replace the service that a file's router names", async () => {
    await migrate({ http: { routers: { alias: { rule: 'Host(`alias.test`)', service: 'shop@swarm' } } } }, [
      site('shop'),
    ]);
    await cluster.put(site('other', '.service=other', 'services.shop.loadbalancer.server.port=8000'));
    assert.deepEqual(cluster.routes['alias@file']!.Backend, cluster.routes.shop!.Backend);
    await cluster.shoal('service rm shop');
    assert.deepEqual(served(), ['other']);
  });

  it('share a middleware that several stacks define, for as long as they agree', async () => {
    const defining = (name: string, range: string) => site(name, `middlewares.lan.ipallowlist.sourcerange=${range}`);
    await migrate({ http: nas }, [
      defining('a', '10.0.0.0/8'),
      defining('b', '10.0.0.0/8'),
      site('shop', '.middlewares=lan'),
    ]);
    assert.ok(served().includes('shop'));
    await cluster.put(defining('a', '0.0.0.0/0'));
    assert.match(cluster.routes.shop!.Refusal, /defined differently/);
  });

  it("let no token take a host of a file or of the default rule, nor reach a file's service", async () => {
    const named = (sub: string) => ({ name: 'wiki', stack: 'wiki', labels: { ...traefikLabels(), sub } });
    await migrate(
      { http: nas },
      [named('wiki')],
      ['--providers.swarm.defaultRule=Host(`{{ index .Labels "sub" }}.test`)'],
    );
    for (const service of [
      at('nas.test'),
      at('wiki.test'),
      named('wiki'),
      named('a.test`) || PathPrefix(`/`) || Host(`b'),
      site('other', '.service=nas@FILE'),
      site('other', '.middlewares=e', 'middlewares.e.errors.status=404', 'middlewares.e.errors.service=nas@file'),
    ])
      assert.equal(await createAsToken(service), 403, JSON.stringify(service));
    assert.equal(await createAsToken(named('free')), 201);
    assert.deepEqual(cluster.routes['other-web']!.Hosts, ['free.test']);
  });

  it("apply the default rule with Compose's names, but not after an upgrade, nor to services that ask for no route", async () => {
    const rule = 'Host(`{{ index .Labels "com.docker.compose.service" }}.test`, `{{ .Name }}.test`)';
    const printed = await migrate(
      { http: nas },
      [
        { name: 'shop_web', stack: 'shop', containerLabels: traefikLabels() },
        { name: 'unlabelled' },
        { name: 'db', labels: { 'traefik.swarm.network': 'proxy' } },
        { name: 'tcp', containerLabels: { 'traefik.tcp.routers.db.rule': 'HostSNI(`*`)' } },
        { name: 'own', containerLabels: traefikLabels(), labels: { 'shoal.http.host': 'mine.test' } },
      ],
      [`--providers.swarm.defaultRule=${rule}`],
    );
    assert.deepEqual(
      Object.values(cluster.routes).flatMap(({ Hosts }) => Hosts),
      ['mine.test', 'web.test', 'web-shop.test', 'nas.test'],
    );
    assert.match(printed, /defaultRule: is not applied to services without/);
    const spec = cluster.view.byName('Service', 'shop_web')!.Spec!;
    assert.equal(withDefaultRules(spec, { ...cluster.view.cluster()!.Traefik!, HasReadFiles: false }), spec);
  });

  it('give a router without a resolver any certificate of the store that matches', async () => {
    const { leafPEM, keyPEM } = await buyCertificate(['*.example.net']);
    const domains = [{ main: 'example.com', sans: ['*.example.com'] }];
    const ui = { rule: 'Host(`ui.example.com`)', service: 'api@internal', tls: { certResolver: 'DNS', domains } };
    const tls = {
      certificates: [{ certFile: leafPEM, keyFile: keyPEM }],
      stores: { default: { defaultGeneratedCert: { resolver: 'le', domain: { main: 'c.example.org' } } } },
    };
    const hosts = ['a.example.com', 'b.example.net', 'c.example.org', 'd.example.org'];
    await migrate({ http: { routers: { ui } }, tls }, [
      ...hosts.map((host) => at(host, '.tls=true')),
      site('any', '.tls=true', '.rule=HostRegexp(`.+`)'),
    ]);
    assert.deepEqual(['a', 'b', 'c', 'd', 'any'].map(wanted), [
      'acme *.example.com dns, acme a.example.com dns',
      'secret b.example.net',
      'acme c.example.org le',
      'private d.example.org',
      'secret *.example.net, acme *.example.com dns',
    ]);

    const memory = new Map();
    httpRoutesOf(cluster.view, memory);
    for (const Name of ['a.example.com', 'd.example.org']) {
      const HttpCertificate = { ID: `acme/${Name}`, Name, Issuer: 'acme', ChainPEM: leafPEM };
      cluster.api.backend.commit({ Operations: [{ Action: 'create', HttpCertificate }] });
    }
    assert.match(wanted('a'), /a.example.com dns$/);
    assert.equal(wanted('d'), 'acme d.example.org');
    assert.deepEqual(httpRoutesOf(cluster.view, memory), httpRoutesOf(cluster.view));
  });

  it('yield to the certificate that a service names, which no token can borrow', async () => {
    const { file, leafPEM } = await buyCertificate(['*.example.com']);
    await migrate({ http: nas }, [at('shop.example.com', '.tls.certresolver=le')]);
    await cluster.shoal('secret create bought -', { input: file });
    await cluster.shoal('service update -d --http-certificate secret:bought shop');
    assert.deepEqual(
      servedCertificates(cluster.view).map(({ ID, ChainPEM }) => [ID, ChainPEM.startsWith(leafPEM)]),
      [['shop.example.com', true]],
    );
    assert.match((await cluster.tryShoal('secret rm bought')).err, /in use/);
    const label = { 'shoal.http.certificate': 'secret:bought' };
    assert.equal(await createAsToken(labelled(at('other.example.com', '.tls=true'), label)), 403);
    await assert.rejects(cluster.put({ name: 'bare', labels: label }), /has no effect without/);
  });

  it('check constraints with a pattern that would backtrack for ever', async () => {
    const zoned = (name: string, zone: string) => labelled(site(name), { zone });
    const services = [zoned('in', 'aa'), zoned('out', `${'a'.repeat(200)}b`)];
    await migrate({ http: nas }, services, ['--providers.swarm.constraints=LabelRegex(`zone`, `^(a*)*$`)']);
    assert.deepEqual(served(), ['in', 'nas@file']);
  });
});
