import assert from 'node:assert/strict';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';

const prefixed = (prefix: string, labels: Record<string, string>) =>
  Object.fromEntries(Object.entries(labels).map(([name, value]) => [prefix + name, value]));
const own = (labels = {}) => prefixed('shoal.http.', { host: 'shop.test', port: '80', ...labels });
const traefik = (rule: string, labels = {}) => ({
  'traefik.enable': 'true',
  ...prefixed('traefik.http.', { 'routers.web.rule': rule, 'services.web.loadbalancer.server.port': '80', ...labels }),
});

describe('the request with which a node tests a route', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness(1, { Labels: { 'shoal.http.labels': 'traefik' } });
    world.addNodes(1);
  });

  const request = () => world.running('web')[0]!.Probe?.Requests[0];
  function create(Labels: Record<string, string>): void {
    const ContainerSpec = { Image: 'web:1', OptionLabels: { 'shoal.health-http': '/up' } };
    world.create('web', 1, { Labels, TaskTemplate: { ContainerSpec } });
    world.settle();
  }

  for (const [labels, expected] of [
    [own(), 'https://shop.test/ as http shop.test/'],
    [own({ path: '/api', 'strip-prefix': 'true', protocol: 'h2c' }), 'https://shop.test/api as h2c shop.test/'],
    [own({ host: '*.shop.test,shop.test' }), 'https://shop.test/ as http shop.test/'],
    [own({ host: '*.shop.test', certificate: 'off' }), 'http://www.shop.test/ as http www.shop.test/, a guess'],
    [traefik('PathPrefix(`/api`)'), 'https://localhost/api as http localhost/api, a guess'],
    [traefik('Host(`a.test`) && Method(`POST`)'), 'https://a.test/ as http a.test/, a guess'],
    [
      traefik('Host(`a.test`) && (Path(`/x`) || Path(`/y`))', {
        'routers.web.tls': 'true',
        'routers.web.middlewares': 'add,host',
        'middlewares.add.addprefix.prefix': '/v1',
        'middlewares.host.headers.customrequestheaders.Host': 'inner',
      }),
      'https://a.test/x as http inner/v1/x',
    ],
  ] as const) {
    it(`is ${expected} for ${Object.values(labels)}`, () => {
      create(labels);
      const { URL, Protocol, Host, Path, IsGuess, Headers } = request()!;
      assert.equal(`${URL} as ${Protocol} ${Host}${Path}${IsGuess ? ', a guess' : ''}`, expected);
      assert.equal(Headers[Headers.indexOf('x-forwarded-proto') + 1], URL.split(':')[0]);
    });
  }

  it('follows a change of the hostname', () => {
    create(own());
    world.update('web', (spec) => Object.assign(spec, { Labels: own({ host: 'new.test' }) }));
    world.settle();
    assert.equal(request()?.Host, 'new.test');
  });
});
