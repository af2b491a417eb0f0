import assert from 'node:assert/strict';
import { HostRouter } from '../../../../../src/features/https/proxy/routing/router.js';
import { httpPortsOf, httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import { httpRoleOf } from '../../../../../src/features/https/routes/node-roles.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { NodeRole } from '../../../../../src/model/types.js';
import { cli } from '../../../../helpers/cli.js';
import { routedRequest } from '../../../../helpers/routed-request.js';
import { htpasswdLine, RoutesApi } from '../../../../helpers/routes-api.js';

describe('the labels shoal.http.*', () => {
  let api: RoutesApi;
  beforeEach(async () => {
    api = await new RoutesApi().open();
  });
  afterEach(() => api.stop());

  /** Who answers a request: the proxy, or a port of a service. */
  async function visit(url: string, more: Parameters<typeof routedRequest>[1] = {}) {
    const router = new HostRouter();
    router.update(new Map(httpRoutesOf(api.backend.view).map((route) => [route.ID, route])));
    const request = routedRequest(url, more);
    const entry = router.find(request, url.replace(/^\w+:\/\/[^/]*/, ''));
    if (entry === undefined) return undefined;
    const { answer, path = request.path } = await entry.steps.run(request);
    if (answer) return [answer.status, answer.headers.location ?? []].flat().join(' ');
    return `${entry.route.ServiceName}:${entry.route.Backend?.RouteID.split('/').at(-1)}${path}`;
  }
  const signedIn = { headers: { authorization: `Basic ${btoa('ann:secret')}` } };

  it('give a service its hosts over HTTPS, however they are spelt', async () => {
    await api.create('shop', { host: 'Shop.Example.COM., bücher.test,[2001:DB8::1]', port: '8080' });
    assert.equal(await visit('https://shop.example.com/a'), 'shop:8080/a');
    assert.equal(await visit('https://xn--bcher-kva.test/'), 'shop:8080/');
    assert.equal(await visit('http://shop.example.com/a?b'), '301 https://shop.example.com/a?b');
    assert.equal(await visit('https://example.com/'), undefined);
    assert.deepEqual(
      httpRoutesOf(api.backend.view).flatMap(({ Certificates }) =>
        Certificates.map(({ Name, Issuer }) => `${Name} ${Issuer}`),
      ),
      ['shop.example.com acme', 'xn--bcher-kva.test private', '2001:db8::1 private'],
    );
  });

  it('keep repeated slashes on request, which lead around no guarded path', async () => {
    const admin = { 'routes.admin.path': '/admin', 'routes.admin.allow': '10.0.0.0/8' };
    await api.create('s3', { host: 's3.test', 'repeated-slashes': 'keep', ...admin });
    const paths = ['/bucket//key', '/admin//users', '//admin', '//host/admin'];
    assert.deepEqual(await Promise.all(paths.map((path) => visit(`https://s3.test${path}`))), [
      's3:80/bucket//key',
      '403',
      '400',
      '400',
    ]);
  });

  it('prefer the longer path, and a name to a wildcard', async () => {
    await api.create('rest', { host: '*.shop.test', path: '/api/very/long', certificate: 'off' });
    await api.create('web', { host: 'a.shop.test', plain: 'serve' });
    await api.create('api', { host: 'a.shop.test', path: '/api/', 'strip-prefix': 'true', plain: 'serve' });
    assert.equal(await visit('http://a.shop.test/api/very/long'), 'api:80/very/long');
    assert.equal(await visit('http://a.shop.test/apiary'), 'web:80/apiary');
    assert.equal(await visit('http://b.shop.test/api/very/long'), 'rest:80/api/very/long');
  });

  it('have named routes, which inherit what protects the main one', async () => {
    await api.secret('users', htpasswdLine);
    await api.create('shop', {
      host: 'shop.test',
      passwords: 'users',
      'routes.admin.path': '/admin',
      'routes.admin.port': '9000',
      'routes.admin.allow': '10.0.0.0/8',
      'routes.admin.certificate': 'off',
      'routes.www.host': 'www.shop.test',
      'routes.www.redirect': 'https://shop.test/',
      'routes.www.passwords': '',
    });
    assert.equal(await visit('https://shop.test/'), '401');
    assert.equal(await visit('https://shop.test/', signedIn), 'shop:80/');
    assert.equal(await visit('https://shop.test/admin', signedIn), '403');
    assert.equal(await visit('https://shop.test/admin', { clientAddress: '10.0.0.1' }), '401');
    assert.equal(await visit('https://shop.test/admin', { ...signedIn, clientAddress: '10.0.0.1' }), 'shop:9000/admin');
    assert.equal(await visit('http://www.shop.test/a?b'), '302 https://shop.test/a?b');
    assert.deepEqual(httpPortsOf(api.stored('shop').Spec!, api.backend.view.cluster()), [80, 9000]);
  });

  it('serve no route whose secret is missing or malformed, and say why without quoting it', async () => {
    await api.create('web', { host: 'shop.test' });
    await api.create('admin', { host: 'shop.test', path: '/admin', passwords: 'users' });
    const refusal = () => httpRoutesOf(api.backend.view)[1]!.Refusal;
    assert.equal(await visit('https://shop.test/admin'), '503');
    assert.match(refusal(), /^the secret users does not exist/);
    await api.secret('users', `# staff\r\n${htpasswdLine}\r\nbob:hunter2`);
    assert.equal(await visit('https://shop.test/admin', signedIn), '503');
    assert.match(refusal(), /^the secret users: line 3 is not USER:HASH/);
    assert.doesNotMatch(refusal(), /hunter2/);
  });

  it('take no passwords from a secret that another stack has named so', async () => {
    await api.create('shop_web', { host: 'shop.test', passwords: 'users' }, { stack: 'shop' });
    for (const name of ['users', 'shop_users']) await api.secret(name, htpasswdLine, 'other');
    assert.equal(await visit('https://shop.test/', signedIn), '503');
    await api.secret('other_users', htpasswdLine, 'other');
    await api.update('shop_web', { host: 'shop.test', passwords: 'other_users' }, { stack: 'shop' });
    assert.equal(await visit('https://shop.test/', signedIn), 'shop_web:80/');
  });

  it('are refused by name where they are wrong', async () => {
    const hosts = [
      'https://a.test',
      'a.test:80',
      'a.test/b',
      'a.*.test',
      '*',
      '-a.test',
      'a..test',
      '1.2.3',
      '*.1.2.3.4',
    ];
    const wrong: [Record<string, string>, RegExp][] = [
      ...hosts.map((host): (typeof wrong)[0] => [{ host }, /shoal\.http\.host.*expected names such as/]),
      ...['api', '/a/../b', '/a//b', '/a?b', '/a/*', ''].map((path): (typeof wrong)[0] => [
        { path },
        /expected a path/,
      ]),
      [{ password: 'users' }, /shoal\.http\.password.*is not known.*did you mean shoal\.http\.passwords\?/],
      [{ 'routes.a.alow': '::1' }, /routes\.a\.alow.*is not known/],
      [{ 'routes.a.allow': '10.0.0.0/33' }, /routes\.a\.allow.*expected addresses or subnets/],
      [{ 'routes.a.port': '81' }, /the main route and the route a both have a\.test/],
      [{ redirect: 'https://a.test' }, /would redirect to itself/],
      [{ certificate: 'secret:' }, /expected auto, acme/],
      [{ 'request-headers': 'Transfer-Encoding=chunked' }, /not Host, Content-Length/],
      [{ 'response-headers': 'A=b\r\nC: d' }, /expected Name=value/],
    ];
    for (const [labels, message] of wrong) {
      const { status, body } = await api.create('shop', { host: 'a.test', ...labels });
      assert.equal(status, 400, JSON.stringify(labels));
      assert.match(body.message, message);
    }
    assert.match((await api.create('shop', { port: '80' })).body.message, /without the label shoal\.http\.host/);
    const job = { more: { Mode: { ReplicatedJob: {} } } };
    assert.match((await api.create('shop', { host: 'a.test' }, job)).body.message, /cannot be used for jobs/);
  });

  it('warn of a password without TLS', async () => {
    const { Warnings } = (await api.create('shop', { host: 'a.test', passwords: 'users', plain: 'serve' })).body;
    assert.match(Warnings.join('\n'), /a\.test uses basic authentication without TLS/);
  });

  it('have flags, and lines in service inspect --pretty', async () => {
    const run = async (line: string) => {
      const { code, out, err } = await cli({ host: `unix://${api.socket}` }, line.split(' '));
      assert.equal(code, 0, err);
      return out;
    };
    const flags =
      '--http-host a.test --http-host b.test --http-path /api --http-strip-prefix --http-port 81 --http-sticky-cookie task';
    await run(
      `service create -d --no-resolve-image --name shop ${flags} --http-response-header A=1,2 --http-response-header B= web:1`,
    );
    const { Steps, Backend } = httpRoutesOf(api.backend.view)[1]!;
    assert.deepEqual(Steps[1]?.Headers?.Response, { a: '1,2', b: '' });
    assert.deepEqual(Backend?.Sticky, { Name: 'task', Attributes: 'Path=/api; HttpOnly; SameSite=Lax; Secure' });
    const shown =
      /HTTP routes:\n https:\/\/a\.test\/api, https:\/\/b\.test\/api\n {2}Port:\s+81 \(http\)\n {2}Certificate:\s+auto/;
    assert.match(await run('service inspect --pretty shop'), shown);
    await run('service update -d --http-host= shop');
    assert.deepEqual(api.stored('shop').Spec?.Labels, {});
  });

  it('make managers proxies and let workers forward, unless a node has its own', () => {
    const roleOf = (Role: NodeRole, Labels = {}) => httpRoleOf(complete('Node', { Spec: { Role, Labels } }));
    assert.deepEqual([roleOf('manager'), roleOf('worker')], ['proxy', 'forward']);
    assert.deepEqual(
      [roleOf('manager', { 'shoal.http': 'off' }), roleOf('worker', { 'shoal.http': 'proxy' })],
      ['off', 'proxy'],
    );
  });
});
