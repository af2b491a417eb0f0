import assert from 'node:assert/strict';
import { HostRouter } from '../../../../../src/features/https/proxy/routing/router.js';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import { describeStep } from '../../../../../src/features/https/routes/step-descriptions.js';
import { urlBackendID } from '../../../../../src/model/service/http-backends.js';
import { cli } from '../../../../helpers/cli.js';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { routedRequest } from '../../../../helpers/routed-request.js';
import { RoutesApi } from '../../../../helpers/routes-api.js';

describe("the middlewares of Shoal's labels", () => {
  const start = useProxies();
  const host = 'shop.test';
  const guarded = {
    host,
    plain: 'serve',
    'forward-auth': 'http://auth:9091/verify',
    'forward-auth-headers': 'Remote-User',
  };
  let api: RoutesApi;
  beforeEach(async () => {
    api = await new RoutesApi().open();
    await api.create('auth', {});
  });
  afterEach(() => api.stop());

  async function shoal(line: string, ...more: string[]) {
    const { code, out, err } = await cli({ host: `unix://${api.socket}` }, [...line.split(' '), ...more]);
    assert.equal(code, 0, err);
    return out;
  }

  /** A proxy with the steps of the last route. The user's name is the URI that the authentication server was asked about. */
  async function proxy() {
    const at = await start();
    await at.stepBackend(urlBackendID(api.stored('auth').ID, 9091), ({ headers }, response) =>
      response.writeHead(headers.cookie ? 200 : 401, { 'Remote-User': headers['x-forwarded-uri'] }).end(),
    );
    at.route.Steps = httpRoutesOf(api.backend.view).at(-1)!.Steps;
    await at.serve();
    return at;
  }

  it('have flags, are listed, and apply in order', async () => {
    await api.create('shop', { host, plain: 'serve' });
    await shoal(
      'service update -d shop --http-compress --http-rate-limit 2/m --http-cors-origins https://*.Shop.test:443/ --http-cors-credentials --http-forward-auth http://auth:9091/verify --http-forward-auth-headers Remote-User --http-rewrite-path',
      '^/old/(.*) /new/$1',
    );
    assert.equal(await shoal('route ls --format {{.Steps}}'), 'cors, rate-limit, forward-auth, path, compression\n');
    assert.equal(
      httpRoutesOf(api.backend.view)[0]!.Steps.map(describeStep).join('; '),
      'CORS; rate limit 0.03333/s per proxy, burst 2; forward authentication at http://auth:9091/verify; replace-pattern ^/old/(.*) with /new/$1; compression',
    );
    const at = await proxy();
    const from = async (origin: string, method: string) => {
      const { status, headers } = await at.ask('/', {
        method,
        headers: { origin, 'access-control-request-method': 'PUT' },
      });
      return [status, headers['access-control-allow-origin'] === origin];
    };
    assert.deepEqual(await from('https://a.shop.test', 'OPTIONS'), [200, true]);
    for (const origin of ['https://a.shop.test.other.test', 'https://a-shop.test', 'http://a.shop.test', 'null'])
      assert.deepEqual(await from(origin, 'OPTIONS'), [200, false]);
    assert.deepEqual(await from('https://a.shop.test', 'GET'), [401, true]);
    const { url, headers } = await at.told('/old/a?b', { headers: { cookie: 'a' } });
    assert.deepEqual([url, headers['remote-user']], ['/new/a?b', '/old/a?b']);
    assert.deepEqual(await from('https://a.shop.test', 'GET'), [429, true]);
  });

  it('guard named routes too; one that opts out still drops the identity headers', async () => {
    const labels = { ...guarded, 'routes.hooks.path': '/hooks' };
    await api.create('shop', labels);
    assert.equal((await (await proxy()).ask('/hooks')).status, 401);
    await api.update('shop', { ...labels, 'routes.hooks.forward-auth': '' });
    const { status, body } = await (await proxy()).ask('/hooks', {
      headers: { 'Remote-User': 'root', 'Remote.User': 'root' },
    });
    assert.deepEqual([status, body.includes('root')], [200, false]);
  });

  it("leave the path of Authentik's outpost to its own route", async () => {
    const path = '/outpost.goauthentik.io';
    await api.create('shop', guarded);
    await api.update('auth', {
      host: 'auth.test',
      port: '9000',
      'routes.outpost.host': host,
      'routes.outpost.path': path,
    });
    const router = new HostRouter();
    router.update(new Map(httpRoutesOf(api.backend.view).map((route) => [route.ID, route])));
    const { route } = router.find(routedRequest(`https://${host}${path}/callback`), `${path}/callback`)!;
    assert.deepEqual(
      [route.ServiceName, route.Refusal, route.Steps.some((step) => step.ForwardAuth)],
      ['auth', '', false],
    );
  });

  it('refuse values that cannot work, and say what is expected', async () => {
    for (const [labels, message] of [
      [{ 'forward-auth': 'auth:9091' }, /a URL without credentials/],
      [{ 'forward-auth-headers': 'Remote-*' }, /names of headers/],
      [{ 'rate-limit': '100' }, /REQUESTS\/PERIOD/],
      [{ 'rate-limit': '100/week' }, /REQUESTS\/PERIOD/],
      [{ 'cors-origins': 'app.test' }, /origins such as/],
      [{ 'cors-origins': '*', 'cors-credentials': 'true' }, /browsers do not accept/],
      [{ 'rewrite-path': '^/(?!a) /b' }, /RE2/],
      [{ 'rewrite-path': '^/(a) /$2' }, /RE2/],
    ] as const)
      assert.match((await api.create('shop', { host, ...labels })).text, message);
  });

  it('refuse a published port that bypasses authentication', async () => {
    const more = { EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080 }] } };
    assert.match((await api.create('shop', guarded, { more })).text, /port 80 to everyone, which bypasses/);
  });
});
