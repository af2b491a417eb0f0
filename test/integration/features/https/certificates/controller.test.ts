import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { httpKeysOf, servedCertificates } from '../../../../../src/features/https/certificates/served.js';
import { wantedCertificates } from '../../../../../src/features/https/certificates/wanted.js';
import { certificateController } from '../../../../../src/features/https/controller.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { smallSpec } from '../../../../helpers/api-fixture.js';
import { buyCertificate, rootPEM, shakeHands, withServer } from '../../../../helpers/https/bought-certificates.js';
import { day_ms, ordered, RouteCluster } from '../../../../helpers/https/route-cluster.js';

describe('the certificates of routes', () => {
  let api: RouteCluster;
  beforeEach(async () => {
    api = await new RouteCluster().start();
  });
  afterEach(() => api.stop());
  const keys = () => httpKeysOf(api.view)!;
  const stored = (name: string) => api.view.get('HttpCertificate', `private/${name}`);
  const acme = { certificate: 'acme' };

  it('cost a cluster without routes no entry and no timer', async () => {
    await api.deploy(smallSpec('web'));
    const { index } = api.view;
    assert.deepEqual([api.lead(), api.view.index], [undefined, index]);
  });

  it('have shared keys from the first route on, of which that of tickets changes daily', async () => {
    await api.route('shop', 'shop.test', { certificate: 'off' });
    const now = Date.now();
    assert.equal(api.lead(now), now + day_ms);
    const first = keys();
    assert.deepEqual([first.TicketKey.length, first.ForwardingKey.length, first.AuthorityPEM], [48, 32, '']);
    api.lead(now + day_ms - 1);
    assert.equal(keys(), first);
    for (const time of [now + day_ms, now - day_ms]) {
      const before = keys().TicketKey;
      assert.equal(api.lead(time), time + day_ms);
      assert.notDeepEqual(keys().TicketKey, before);
      assert.deepEqual(keys().ForwardingKey, first.ForwardingKey);
    }
  });

  it('are planned after a change of a route or a certificate, and not after those of other services', async () => {
    const concerned: boolean[] = [];
    api.backend.manager()!.watch(({ changes }) => {
      concerned.push(changes.some((change) => certificateController.concerns(change, api.view)));
    });
    await api.deploy(smallSpec('web'));
    await api.route('shop', 'shop.test');
    api.addTask('shop', 'node2');
    api.storeOrdered('old.test', ordered(5));
    await api.call('DELETE', '/services/shop');
    assert.deepEqual(concerned, [false, true, false, true, true]);
  });

  describe('from the private authority', () => {
    it('are accepted by curl with the root that the command prints', async () => {
      const long = `${'a'.repeat(60)}.shop.internal`;
      await api.route('shop', `shop.test,*.shop.test,${long},192.0.2.7,2001:db8::7`);
      api.lead();
      const root = join(api.folder, 'root.pem');
      await writeFile(root, (await api.shoal('certificate authority')).out);
      const hosts = { '*.shop.test': 'www.shop.test', '2001:db8::7': '[2001:db8::7]' } as Record<string, string>;
      assert.equal(servedCertificates(api.view).length, 5);
      for (const served of servedCertificates(api.view)) {
        const { stdout } = await withServer(served, (port) => {
          const local = ['--noproxy', '*', '--connect-to', `::127.0.0.1:${port}`];
          return promisify(execFile)('curl', [
            '-sS',
            ...local,
            '--cacert',
            root,
            `https://${hosts[served.ID] ?? served.ID}/`,
          ]);
        });
        assert.equal(stdout, 'ok');
      }
    });

    it("are for their names only, are no client's, and have nothing to do with the nodes' root", async () => {
      await api.route('shop', 'shop.test');
      api.lead();
      const served = api.served('shop.test')!;
      await shakeHands(served, 'shop.test', keys().AuthorityPEM);
      await assert.rejects(shakeHands(served, 'bank.test', keys().AuthorityPEM), /altnames/);
      await assert.rejects(shakeHands(served, 'shop.test', api.view.cluster()!.RootCA!.CertificatePEM), /verify/);
      const { ca, keyUsage } = new X509Certificate(served.ChainPEM);
      assert.deepEqual([ca, keyUsage], [false, ['1.3.6.1.5.5.7.3.1']]);
    });

    it('are renewed with a new key after two thirds of their 90 days', async () => {
      await api.route('shop', 'shop.test');
      const now = Date.now();
      api.lead(now);
      const [first, root] = [stored('shop.test')!, keys().AuthorityPEM];
      const days = (time: string) => Math.round((Date.parse(time) - now) / day_ms);
      assert.deepEqual([days(first.RenewAt), days(first.NotAfter)], [60, 90]);
      const renewAt = Date.parse(first.RenewAt);
      assert.deepEqual([api.lead(renewAt - 1), stored('shop.test')], [renewAt, first]);
      api.lead(renewAt);
      assert.notEqual(stored('shop.test')!.KeyPEM, first.KeyPEM);
      assert.deepEqual([days(stored('shop.test')!.NotAfter), keys().AuthorityPEM], [150, root]);
    });

    it('stay trusted after the clock was wrong by decades', async () => {
      await api.route('shop', 'shop.test');
      api.lead();
      const installed = keys().AuthorityPEM;
      api.lead(Date.parse('2071-01-01'));
      assert.match(stored('shop.test')!.NotAfter, /^2071-04/);
      api.lead();
      for (const root of [installed, keys().AuthorityPEM])
        await shakeHands(api.served('shop.test')!, 'shop.test', root);
    });

    it('are issued twenty at a time', async () => {
      for (const part of ['a', 'b', 'c'])
        await api.route(part, Array.from({ length: 9 }, (_, at) => `${part}${at}.test`).join(','));
      const sizes = [1, 2, 3].map(() => {
        const [transaction] = certificateController.plan(api.view, Date.now(), seededRandom(1)).transactions;
        api.backend.commit(transaction!);
        return transaction!.Operations!.length;
      });
      assert.deepEqual(sizes, [1, 20, 7]);
    });

    it('are not served once no route needs them, and are removed when they expire', async () => {
      await api.route('shop', 'shop.test');
      api.lead();
      const first = stored('shop.test')!;
      await api.call('DELETE', '/services/shop');
      const end = Date.parse(first.NotAfter);
      assert.deepEqual([api.lead(end - 1), stored('shop.test'), servedCertificates(api.view)], [end, first, []]);
      assert.deepEqual([api.lead(end), stored('shop.test')], [undefined, undefined]);
    });

    it('are served until the ordered one is there', async () => {
      await api.route('shop', 'shop.test');
      api.lead();
      await api.route('shop', 'shop.test', acme);
      assert.equal(api.served('shop.test')?.KeyPEM, stored('shop.test')!.KeyPEM);
      api.storeOrdered('shop.test', ordered(90));
      assert.equal(api.served('shop.test')?.KeyPEM, 'ordered key');
    });
  });

  describe('from a secret', () => {
    it('are served for the names of their route only', async () => {
      await api.addSecret('tls', (await buyCertificate(['*.shop.test', 'bank.test'])).file);
      await api.route('shop', 'www.shop.test,a.b.shop.test,shop.test', { certificate: 'secret:tls' });
      await api.route('bank', 'bank.test,api.shop.test', acme);
      api.lead();
      assert.deepEqual(
        servedCertificates(api.view).map(({ ID }) => ID),
        ['www.shop.test'],
      );
      await shakeHands(api.served('www.shop.test')!, 'www.shop.test', rootPEM);
      assert.equal(api.view.count('HttpCertificate'), 0);
    });

    it('go before others for the same name', async () => {
      const { file, keyPEM } = await buyCertificate(['shop.test']);
      await api.addSecret('tls', file);
      await api.route('shop', 'shop.test');
      await api.route('admin', 'shop.test', { path: '/admin', certificate: 'secret:tls' });
      api.lead();
      assert.equal(api.served('shop.test')?.KeyPEM, keyPEM);
    });
  });

  describe('below a wildcard', () => {
    const wanted = () => wantedCertificates(api.view).map(({ Name, serviceIDs }) => `${Name} ${serviceIDs.length}`);
    beforeEach(async () => {
      await api.route('any', '*.shop.test', acme);
      await api.route('www', 'www.shop.test,a.b.shop.test', acme);
    });

    it('are not ordered', () => {
      assert.deepEqual(wanted(), ['*.shop.test 2', 'a.b.shop.test 1']);
      api.storeOrdered('*.shop.test', ordered(90));
      assert.deepEqual(
        servedCertificates(api.view).map(({ ID }) => ID),
        ['*.shop.test'],
      );
    });

    it('are ordered when it does not come, or is about to expire', () => {
      const separate = ['*.shop.test 1', 'www.shop.test 1', 'a.b.shop.test 1'];
      api.storeOrdered('*.shop.test', { Err: 'no command' });
      assert.deepEqual(wanted(), separate);
      api.storeOrdered('*.shop.test', ordered(20));
      assert.equal(wanted().length, 2);
      api.storeOrdered('*.shop.test', ordered(6));
      api.storeOrdered('www.shop.test', ordered(90));
      assert.deepEqual([wanted(), api.served('www.shop.test')?.ChainPEM], [separate, 'chain for 90 days']);
    });

    it('get one that is stored, although no route asks for it', async () => {
      await api.call('DELETE', '/services/any');
      api.storeOrdered('*.shop.test', ordered(40));
      assert.deepEqual(
        servedCertificates(api.view).map(({ ID }) => ID),
        ['www.shop.test'],
      );
    });

    it('are ordered where clients would refuse it', async () => {
      await api.route('any', '*.test', acme);
      await api.route('www', 'www.test', acme);
      assert.deepEqual(wanted(), ['*.test 1', 'www.test 1']);
    });
  });
});
