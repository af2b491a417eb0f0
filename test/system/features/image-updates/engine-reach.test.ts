import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { registryReachOn } from '../../../../src/features/image-updates/registry/machine/engine-reach.js';
import {
  type EngineRegistrySettings,
  engineProxyFor,
  isInsecureRegistry,
} from '../../../../src/features/image-updates/registry/machine/engine-settings.js';
import { buyCertificate, rootPEM } from '../../../helpers/https/bought-certificates.js';
import { checkImage, digestNamed, digestsOf, failureOf } from '../../../helpers/image-updates/fake-registries.js';

describe('the way of an engine to a registry', () => {
  it('is insecure if the engine names the registry so, or a subnet with its address', async () => {
    const RegistryConfig = {
      InsecureRegistryCIDRs: ['127.0.0.0/8', 'fd00::/8', 'nonsense/99'],
      IndexConfigs: { 'docker.io': { Secure: true }, 'Plain.test:5000': { Secure: false } },
    };
    const names = ['plain.test:5000', '127.0.0.2:5000', 'localhost:5000', '[fd00::1]:5000', 'docker.io', '10.0.0.1'];
    const found = await Promise.all(names.map((name) => isInsecureRegistry({ RegistryConfig }, name)));
    assert.deepEqual(found, [true, true, true, true, false, false]);
  });

  it('leads through its proxy, except to loopback and what NO_PROXY names', () => {
    const settings = {
      HttpsProxy: 'proxy.test:3128',
      NoProxy: 'a.test, .b.test,*.c.test,d.test:5000,10.0.0.0/8,[fd00::1]:443,',
    };
    const isProxied = (host: string) => engineProxyFor(new URL(`https://${host}`), settings, {}) !== undefined;
    const direct = [
      'a.test',
      'x.a.test',
      'x.b.test',
      'x.c.test',
      'd.test:5000',
      '10.1.2.3',
      '[fd00::1]',
      'localhost:1',
      '127.0.0.9',
      '[::1]',
    ];
    const proxied = ['xa.test', 'b.test', 'c.test', 'd.test', '11.1.2.3', '[fd00::1]:5000'];
    assert.deepEqual([...direct, ...proxied].filter(isProxied), proxied);
    assert.equal(engineProxyFor(new URL('http://e.test'), settings, {}), undefined);
    assert.throws(
      () => engineProxyFor(new URL('http://e.test'), { HttpProxy: 'socks5://p.test' }, {}),
      /not an HTTP or HTTPS proxy/,
    );
  });

  describe('with a proxy', () => {
    const found = { 1: digestNamed('1') };
    const serve: RequestListener = (_, response) => response.setHeader('docker-content-digest', found[1]).end();
    const servers: Server[] = [];
    const listen = async (server: Server) => {
      servers.push(server);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return (server.address() as AddressInfo).port;
    };
    let folder: string;
    let seen: string[];
    /** Whatever they are asked for, they lead to this test's registry. */
    const proxies = { http: '', https: '' };
    let refusal = '';

    before(async () => {
      folder = mkdtempSync(join(tmpdir(), 'shoal-certs-'));
      mkdirSync(join(folder, 'certs.d'));
      writeFileSync(join(folder, 'roots.pem'), rootPEM);
      const { file } = await buyCertificate(['registry.test', 'localhost']);
      const tls = { key: file, cert: file };
      const registryPort = await listen(createSecureServer(tls, serve));
      for (const [scheme, proxy] of [
        ['http', createServer()],
        ['https', createSecureServer(tls)],
      ] as const) {
        const note = ({ method, url, headers }: Parameters<RequestListener>[0]) =>
          seen.push(`${method} ${url} ${headers.host} ${atob(headers['proxy-authorization']?.slice(6) ?? '')}`.trim());
        proxy.on('request', (request, response) => note(request) && serve(request, response));
        proxy.on('connect', (request, socket) => {
          note(request);
          if (refusal) return void socket.end(`HTTP/1.1 ${refusal}\r\n\r\n`);
          socket.write('HTTP/1.1 200 OK\r\n\r\n');
          pipeline(socket, connect(registryPort, '127.0.0.1'), socket, () => {});
        });
        proxies[scheme] = `${scheme}://${scheme === 'http' ? '127.0.0.1' : 'localhost'}:${await listen(proxy)}`;
      }
    });
    beforeEach(() => {
      [seen, refusal] = [[], ''];
    });
    after(() => {
      for (const server of servers) server.close();
      rmSync(folder, { recursive: true });
    });

    function reachBy(askEngine: () => Promise<EngineRegistrySettings>, environment = {}) {
      const files = {
        certificateFolder: join(folder, 'certs.d'),
        rootFiles: [join(folder, 'none'), join(folder, 'roots.pem')],
      };
      const reach = registryReachOn({ askEngine, environment, ...files });
      return (host = 'registry.test') => checkImage({ reach, memory: {}, now: () => 0 }, `${host}/web:1`);
    }

    for (const scheme of ['http', 'https'] as const) {
      it(`is a tunnel through an ${scheme} proxy, in which the registry's certificate counts`, async () => {
        const check = reachBy(async () => ({ HttpsProxy: proxies[scheme] }));
        assert.deepEqual(digestsOf(await check()), found);
        assert.deepEqual(seen, ['CONNECT registry.test:443 registry.test:443']);
        assert.match(failureOf(await check('other.test')), /does not match certificate/);
      });

      it(`is a plain request to an ${scheme} proxy for an insecure registry without TLS`, async () => {
        refusal = '403 Forbidden';
        const RegistryConfig = { IndexConfigs: { 'plain.test:5000': { Secure: false } } };
        const check = reachBy(async () => ({
          RegistryConfig,
          HttpProxy: proxies[scheme],
          HttpsProxy: proxies[scheme],
        }));
        assert.deepEqual(digestsOf(await check('plain.test:5000')), found);
        assert.equal(seen[1], 'HEAD http://plain.test:5000/v2/web/manifests/1 plain.test:5000');
      });
    }

    it("takes the proxy's login from the daemon's environment, and says so if it is not there", async () => {
      const withLogin = (login: string) => proxies.http.replace('//', `//${login}@`);
      const askEngine = async () => ({ HttpsProxy: withLogin('xxxxx:xxxxx') });
      assert.match(failureOf(await reachBy(askEngine)()), /set the same HTTPS_PROXY .* \/etc\/default\/shoal/);
      const check = reachBy(askEngine, { https_proxy: withLogin('me:can%40ry') });
      assert.deepEqual(digestsOf(await check()), found);
      assert.deepEqual(seen, ['CONNECT registry.test:443 registry.test:443 me:can@ry']);
      refusal = '407 Proxy Authentication Required';
      assert.match(
        failureOf(await check()),
        /^registry.test cannot be reached: the proxy [\d.:]+ responded with status 407$/,
      );
    });

    it('is the last one known while the engine is away, and none before', async () => {
      let isAway = true;
      const check = reachBy(() =>
        isAway ? Promise.reject(new Error('away')) : Promise.resolve({ HttpsProxy: proxies.http }),
      );
      assert.match(failureOf(await check()), /engine did not report its settings for registry.test: away/);
      for (isAway of [false, true]) assert.deepEqual(digestsOf(await check()), found);
    });
  });
});
