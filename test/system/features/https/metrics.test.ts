import assert from 'node:assert/strict';
import { MetricsRegistry } from '../../../../src/api/metrics/metrics-registry.js';
import { HostMetrics } from '../../../../src/features/https/entrance/host-metrics.js';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import { ListedRoutes } from '../../../helpers/https/listed-routes.js';

const linesOf = (text: string, prefix: string) => text.split('\n').filter((line) => line.startsWith(prefix));

describe('the metrics of HTTP routes', () => {
  let api: ListedRoutes;
  beforeEach(async () => {
    api = await new ListedRoutes().start();
  });
  afterEach(() => api.stop());

  it('add up the responses of each host, and go with its route', async () => {
    await api.addService('shop', { host: 'shop.test' });
    const routes = () => new Map(httpRoutesOf(api.backend.view).map((route) => [route.ID, route]));
    const registry = new MetricsRegistry();
    const metrics = new HostMetrics(registry.child('http'));
    const serviceID = api.backend.view.byName('Service', 'shop')!.ID;
    const shop = { host: 'shop.test', serviceID, answers: [0, 3, 0, 0, 1], duration_s: 0.25 };
    metrics.add([shop, { host: '', serviceID: '', answers: [0, 0, 0, 2, 0], duration_s: 0 }], routes());
    metrics.add([shop], routes());
    assert.deepEqual(linesOf(await registry.text(), 'shoal_http_'), [
      'shoal_http_responses_total{host="shop.test",service="shop",code="2xx"} 6',
      'shoal_http_responses_total{host="shop.test",service="shop",code="5xx"} 2',
      'shoal_http_responses_total{host="",service="",code="4xx"} 2',
      'shoal_http_response_seconds_total{host="shop.test",service="shop"} 0.5',
      'shoal_http_response_seconds_total{host="",service=""} 0',
    ]);
    await api.call('DELETE', '/services/shop');
    metrics.add([shop], routes());
    assert.doesNotMatch(await registry.text(), /shop/);
  });

  it('tell the state and the remaining time of each certificate that a route needs', async () => {
    const scrape = async (prefix: string) => linesOf((await api.call('GET', '/shoal/metrics')).text, prefix);
    assert.deepEqual(await scrape('shoal_http_'), []);
    await api.addService('shop', { host: 'a.test,b.test,c.test,d.example.com,e.example.com' });
    for (const [name, left_days] of Object.entries({ a: 60, b: 3, c: -1, former: 1 }))
      api.storeCertificate(`private/${name}.test`, left_days);
    api.storeCertificate('acme/d.example.com', undefined, { Err: 'it points elsewhere' });
    assert.deepEqual(await scrape('shoal_http_certificate_state'), [
      'shoal_http_certificate_state{host="a.test",issuer="private",state="valid"} 1',
      'shoal_http_certificate_state{host="b.test",issuer="private",state="expiring"} 1',
      'shoal_http_certificate_state{host="c.test",issuer="private",state="expired"} 1',
      'shoal_http_certificate_state{host="d.example.com",issuer="acme",state="failed"} 1',
      'shoal_http_certificate_state{host="e.example.com",issuer="acme",state="pending"} 1',
    ]);
    const remaining = await scrape('shoal_http_certificate_remaining_seconds');
    assert.deepEqual(
      remaining.map((line) => Math.round(Number(line.split(' ')[1]) / 86_400)),
      [60, 3, -1],
    );
  });
});
