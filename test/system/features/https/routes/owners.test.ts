import assert from 'node:assert/strict';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import type { Answer } from '../../../../helpers/api-fixture.js';
import { type HttpLabels, htpasswdLine, RoutesApi, routedSpec } from '../../../../helpers/routes-api.js';

describe('the owners of HTTP routes', () => {
  let api: RoutesApi;
  beforeEach(async () => {
    api = await new RoutesApi().open();
  });
  afterEach(() => api.stop());

  const accepted = async (answer: Promise<Answer>) => assert.ok((await answer).status < 300, (await answer).text);
  const refused = async (answer: Promise<Answer>, status: number, message: RegExp) => {
    assert.equal((await answer).status, status, (await answer).text);
    assert.match((await answer).body.message, message);
  };
  const owners = () =>
    Object.fromEntries(httpRoutesOf(api.backend.view).map(({ Hosts, ServiceName }) => [Hosts, ServiceName]));
  const publishing = (PublishedPort: number, port = {}) => ({
    more: { EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort, ...port }] } },
  });

  it('are one service for a host and path, also when two ask at once', async () => {
    const answers = await Promise.all(['one', 'two'].map((name) => api.create(name, { host: 'a.test', path: '/api' })));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [201, 400]);
    const message = /^a\.test\/api is already a route of the service (?:one|two);/;
    await refused(api.create('web', { host: 'b.test,A.test.', path: '/api/' }), 400, message);
    await accepted(api.create('web', { host: 'a.test' }));
    await refused(api.update('web', { host: 'a.test', 'routes.api.path': '/api' }), 400, message);
    await accepted(api.update('web', { host: 'a.test', port: '81' }));
  });

  it('are one service for a name that is not ASCII, in every spelling', async () => {
    await accepted(api.create('books', { host: 'bücher.test' }));
    for (const host of ['bücher.test', 'BÜCHER.test.', 'xn--bcher-kva.test'])
      await refused(api.create('other', { host }), 400, /is already a route of the service books/);
  });

  it('lose no host to a rollback', async () => {
    await api.create('old', { host: 'a.test' });
    await api.update('old', { host: 'b.test' });
    await accepted(api.create('new', { host: 'a.test' }));
    await refused(api.update('old', { host: 'b.test' }, {}, '&rollback=previous'), 400, /of the service new/);
  });

  it('change in one deployment, in whatever order it has them', async () => {
    const deploy = (hosts: Record<string, string>) =>
      api.call('POST', '/shoal/stacks/shop/deploy', {
        Services: Object.entries(hosts).map(([name, host]) => ({
          Spec: routedSpec(`shop_${name}`, { host }, { stack: 'shop' }),
        })),
      });
    await accepted(deploy({ a: 'a.test', b: 'b.test', c: 'c.test' }));
    await accepted(deploy({ a: 'b.test', b: 'c.test', c: 'd.test' }));
    const moved = { 'b.test': 'shop_a', 'c.test': 'shop_b', 'd.test': 'shop_c' };
    assert.deepEqual(owners(), moved);
    await refused(deploy({ a: 'e.test', b: 'e.test' }), 400, /e\.test is already a route of the service shop_a/);
    assert.deepEqual(owners(), moved);
  });

  it('keep their secrets, as the cluster keeps that of its ACME account', async () => {
    for (const name of ['shop_users', 'users', 'pair', 'acme']) await api.secret(name, htpasswdLine);
    await api.create('shop_web', { host: 'a.test', passwords: 'users', certificate: 'secret:pair' }, { stack: 'shop' });
    for (const name of ['shop_users', 'pair'])
      await refused(api.call('DELETE', `/secrets/${name}`), 400, /in use by the following service: shop_web/);
    await accepted(api.call('DELETE', '/secrets/users'));
    const { Spec, Version } = (await api.call('GET', '/swarm')).body;
    const Labels = { ...Spec.Labels, 'shoal.acme.secret': 'acme' };
    await accepted(api.call('POST', `/swarm/update?version=${Version.Index}`, { ...Spec, Labels }));
    await refused(api.call('DELETE', '/secrets/acme'), 400, /in use by the swarm/);
  });

  it('lose the ports 80 and 443 to no service that did not publish them before', async () => {
    await accepted(api.create('traefik', {}, publishing(80)));
    await refused(api.create('shop', { host: 'a.test' }, publishing(443)), 400, /^port '443' is in use by HTTP routes/);
    await accepted(api.create('shop', { host: 'a.test' }));
    await accepted(api.update('traefik', { 'traefik.enable': 'false' }, publishing(80)));
    await refused(api.update('traefik', {}, publishing(443)), 400, /of the service shop/);
    await refused(api.create('other', {}, publishing(443, { PublishMode: 'host' })), 400, /of the service shop/);
    await accepted(api.create('quic', {}, publishing(443, { Protocol: 'udp' })));
  });

  describe('against a token that is limited to another stack', () => {
    let own: { stack: string; as: Record<string, string> };
    const rule = (text: string) => ({ 'traefik.http.routers.r.rule': text });
    beforeEach(async () => {
      const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop' });
      own = { stack: 'shop', as: { Authorization: `Bearer ${body.Token}` } };
      await api.create('bank_web', { host: 'www.bank.test,*.apps.test' }, { stack: 'bank' });
      await api.create('loose', rule('Host(`old.test`)'));
    });

    it('keep every path of their hosts, and are not named', async () => {
      const reaching: HttpLabels[] = [
        { host: 'www.bank.test' },
        { host: 'WWW.bank.test.', path: '/login' },
        { host: 'shop.test', 'routes.a.host': '*.bank.test' },
        { host: 'a.apps.test' },
        { host: 'old.test' },
        rule('Host(`shop.test`) || Host(`www.bank.test`)'),
        { ...rule('Host(`shop.test`)'), 'traefik.http.routers.r.tls.domains[0].main': 'www.bank.test' },
      ];
      for (const labels of reaching)
        await refused(api.create('shop_web', labels, own), 403, /a service of another stack has the host/);
      for (const text of [
        'PathPrefix(`/`)',
        'HostRegexp(`.+`)',
        '!Host(`shop.test`)',
        'Host(`shop.test`) || Path(`/a`)',
      ])
        await refused(api.create('shop_web', rule(text), own), 403, /must name its hosts/);
      const more = { TaskTemplate: { ContainerSpec: { Image: 'web:1', Labels: rule('Host(`old.test`)') } } };
      await refused(api.create('shop_web', {}, { ...own, more }), 403, /has the host old\.test/);
      await refused(api.create('shop_web', {}, { ...own, ...publishing(443) }), 400, /those of another stack/);
      await accepted(api.create('shop_web', { host: 'shop.test', ...rule('Host(`www.shop.test`)') }, own));
      await accepted(api.create('shop_api', { host: 'shop.test', path: '/api' }, own));
    });

    it("leave Traefik's labels to it in a cluster that has no routes of its own", async () => {
      await accepted(api.update('bank_web', {}, { stack: 'bank' }));
      await accepted(api.create('shop_web', rule('Host(`old.test`) || PathPrefix(`/shop`)'), own));
    });

    describe('with a HostRegexp', () => {
      const switchOn = async () => {
        const { Spec, Version } = (await api.call('GET', '/swarm')).body;
        const Labels = { ...Spec.Labels, 'shoal.http.labels': 'traefik' };
        await accepted(api.call('POST', `/swarm/update?version=${Version.Index}`, { ...Spec, Labels }));
      };
      const served = (text: string) => ({
        ...rule(text),
        'traefik.enable': 'true',
        'traefik.http.services.s.loadbalancer.server.port': '80',
      });
      const tryOut = (labels: HttpLabels) =>
        api.call('POST', '/services/create?dryRun=true', routedSpec('shop_web', labels, own), own.as);
      const isTaken = (host: string) => new RegExp(`another stack has the host ${host.replace(/[.*]/g, '\\$&')},`);
      const cases: { text: string; taken: string[]; free: string[]; more?: HttpLabels }[] = [
        {
          text: 'HostRegexp(`^.+\\.pay\\.test$`)',
          taken: ['a.pay.test', '*.pay.test', '*.a.pay.test'],
          free: ['pay.test', '*.shop.test'],
        },
        {
          text: 'HostRegexp(`^(eu|us)-[0-9]{2,20}\\.pay\\.test$`) && Path(`/a`)',
          taken: ['eu-12.pay.test', '*.pay.test'],
          free: ['eu-1.pay.test', '*.a.pay.test'],
        },
        {
          text: 'HostRegexp(`^a\\.b\\.pay\\.test$`, `^pay\\.test$`)',
          taken: ['pay.test', '*.b.pay.test'],
          free: ['*.pay.test'],
        },
        {
          text: 'HostRegexp(`{name:[a-z]+}.Pay.test`)',
          taken: ['a.pay.test', '*.pay.test'],
          free: ['a1.pay.test', '*.shop.test'],
        },
        {
          text: 'HostRegexp(`pay.test`)',
          more: { 'traefik.http.routers.r.rulesyntax': 'v2' },
          taken: ['pay.test'],
          free: ['a.pay.test', '*.pay.test'],
        },
        { text: 'HostRegexp(`^www\\.`)', taken: ['www.shop.test', '*.shop.test'], free: ['shop.test'] },
        {
          text: 'HostRegexp(`\\.pay\\.test$`) && !Host(`a.pay.test`) && !HostRegexp(`^b`)',
          taken: ['c.pay.test', '*.pay.test'],
          free: ['a.pay.test', 'b.pay.test'],
        },
        { text: 'HostRegexp(`.+`) || HostRegexp(`^pay\\.test$`)', taken: ['pay.test'], free: ['shop.test'] },
        // Too large to try on wildcards.
        { text: 'HostRegexp(`(?:^){0,20}pay\\.test$`)', taken: ['pay.test', '*.pay.test'], free: ['shop.test'] },
        // Backtracking would not end.
        {
          text: 'HostRegexp(`^(a*)*b\\.pay\\.test$`)',
          taken: ['ab.pay.test'],
          free: [`${'a'.repeat(63)}.pay.test`, '*.shop.test'],
        },
      ];
      for (const { text, taken, free, more } of cases) {
        it(`keep the hosts that ${text} serves`, async () => {
          await switchOn();
          await accepted(api.create('bank_pay', { ...served(text), ...more }, { stack: 'bank' }));
          for (const host of taken)
            for (const labels of [{ host }, rule(`Host(\`${host}\`)`)])
              await refused(tryOut(labels), 403, isTaken(host));
          for (const host of free) await accepted(tryOut({ host }));
        });
      }

      it('keep none by a pattern for any host, a negated one, or one that is bound to names', async () => {
        await switchOn();
        const texts = [
          'HostRegexp(`.+`)',
          'HostRegexp(`{any:.*}`)',
          'HostRegexp(`^[a-z.]+$`)',
          'HostRegexp(`^[^.]+\\.[a-z]{2,6}$`)',
          '!HostRegexp(`shop`)',
          'Host(`pay.test`) && HostRegexp(`test$`)',
        ];
        for (const [at, text] of texts.entries()) await accepted(api.create(`all${at}`, served(text)));
        await accepted(api.create('shop_web', { host: 'shop.test,*.shop.test' }, own));
      });

      it("keep them only while Traefik's labels are on, and not from their own stack or an admin's gift", async () => {
        await accepted(api.create('bank_pay', served('HostRegexp(`\\.pay\\.test$`)'), { stack: 'bank' }));
        await accepted(api.create('shop_all', served('HostRegexp(`\\.shop\\.test$`)'), { stack: 'shop' }));
        await accepted(tryOut({ host: 'a.pay.test' }));
        await switchOn();
        await refused(api.create('shop_web', { host: 'a.pay.test' }, own), 403, isTaken('a.pay.test'));
        await accepted(api.create('shop_web', { host: 'a.pay.test' }, { stack: 'shop' }));
        await accepted(api.update('shop_web', { host: 'a.pay.test,a.shop.test', port: '81' }, own));
        await refused(api.update('shop_web', { host: 'b.pay.test' }, own), 403, isTaken('b.pay.test'));
      });
    });

    it('share no more of a host than an admin has given away', async () => {
      const given = { host: 'www.bank.test', path: '/shop', ...rule('Host(`old.test`) && Path(`/shop`)') };
      await accepted(api.create('shop_web', given, { stack: 'shop' }));
      await accepted(api.update('shop_web', { ...given, port: '81' }, own));
      const changes: HttpLabels[] = [
        { path: '/login' },
        { certificate: 'private' },
        { 'traefik.http.routers.r.priority': '99' },
      ];
      for (const change of changes)
        await refused(api.update('shop_web', { ...given, ...change }, own), 403, /another stack has the host/);
    });

    it('keep their secrets, but for the use that an admin has allowed', async () => {
      await api.secret('bank_pair', 'x', 'bank');
      await api.secret('shop_users', htpasswdLine, 'shop');
      const naming: HttpLabels[] = [
        { certificate: 'secret:bank_pair' },
        { passwords: 'bank_pair' },
        { passwords: 'later' },
      ];
      for (const labels of naming)
        await refused(api.create('shop_web', { host: 'shop.test', ...labels }, own), 403, /only name existing secrets/);
      const given = { host: 'shop.test', certificate: 'secret:bank_pair' };
      await api.create('shop_web', given, { stack: 'shop' });
      await accepted(api.update('shop_web', { ...given, passwords: 'users' }, own));
      await refused(api.update('shop_web', { ...given, host: 'other.test' }, own), 403, /not bank_pair/);
    });
  });
});
