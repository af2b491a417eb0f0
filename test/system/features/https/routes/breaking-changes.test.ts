import assert from 'node:assert/strict';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import * as planning from '../../../../../src/features/planning.js';
import type { TaskStatusInit, TransactionInit } from '../../../../../src/model/types.js';
import { buyCertificate } from '../../../../helpers/https/bought-certificates.js';
import { ordered, RouteCluster } from '../../../../helpers/https/route-cluster.js';
import { stackLabels } from '../../../../helpers/reported-volumes.js';
import { type HttpLabels, htpasswdLine, routedSpec } from '../../../../helpers/routes-api.js';

describe('a change to a site that works', () => {
  let cluster: RouteCluster;
  let good: Awaited<ReturnType<typeof buyCertificate>>;
  const host = 'shop.example.com';
  beforeEach(async () => {
    cluster = await new RouteCluster().start();
    good = await buyCertificate([host]);
    await cluster.addSecret('good', good.file);
    await cluster.route('web', host, { certificate: 'secret:good' });
    cluster.lead();
  });
  afterEach(() => cluster.stop());

  async function run(line: string, code = 0) {
    const result = await cluster.shoal(line);
    assert.equal(result.code, code, result.err);
    return result.out + result.err;
  }
  const secretOf = (Name: string, text: string, stack = 'shop') => ({
    Name,
    Data: btoa(text),
    Labels: stackLabels(stack),
  });
  const deploy = (services: Record<string, HttpLabels>, { Secrets = [] as object[], query = '', as = {} } = {}) => {
    const Services = Object.entries(services).map(([name, labels]) => ({
      Spec: routedSpec(`shop_${name}`, labels, { stack: 'shop' }),
    }));
    return cluster.call('POST', `/shoal/stacks/shop/deploy${query}`, { Services, Secrets }, as);
  };
  const accepted = ({ status, text }: { status: number; text: string }) => assert.ok(status < 300, text);
  const router = (rule: string, middlewares = '') => ({
    'traefik.enable': 'true',
    'traefik.http.routers.r.rule': rule,
    'traefik.http.routers.r.middlewares': middlewares,
    'traefik.http.services.s.loadbalancer.server.port': '80',
  });
  const blocksRollback = () => {
    const service = cluster.view.byName('Service', 'shop_web')!;
    return Object.values(planning).some((one) => one.blocksRollback?.(cluster.view, service, service.PreviousSpec!));
  };

  it('is refused, also as a dry run, if clients would reject its certificate', async () => {
    const mistakes: [string, RegExp][] = [
      [good.leafPEM, /it has no private key/],
      [(await buyCertificate(['other.example.com'])).file, /is for other\.example\.com, not for shop/],
      [(await buyCertificate([host], { to: -1 })).file, /expired at/],
      [(await buyCertificate([host], { from: 1 })).file, /is not valid before/],
    ];
    for (const [at, [content, cause]] of mistakes.entries()) {
      await cluster.addSecret(`bad${at}`, content);
      for (const flag of ['-d', '--dry-run'])
        assert.match(await run(`service update ${flag} --http-certificate secret:bad${at} web`, 1), cause);
    }
    await cluster.addSecret('next', (await buyCertificate([host])).file);
    await run('service update -d --http-certificate secret:next web');
  });

  it('is refused also if another route already has the unusable certificate', async () => {
    await cluster.addSecret('bad', good.leafPEM);
    await cluster.route('staging', 'staging.example.com', { certificate: 'secret:bad' });
    assert.match(await run('service update -d --http-certificate secret:bad web', 1), /take shop\.example\.com down/);
  });

  it('is refused if its basic authentication has no usable secret, also on a new path', async () => {
    assert.match(await run('service update -d --http-passwords users web', 1), /take shop\.example\.com down: .*users/);
    await cluster.addSecret('users', 'ann:plain');
    assert.match(
      await run('service update -d --http-path /a --http-passwords users web', 1),
      /line 1 is not USER:HASH/,
    );
    await cluster.route('new', 'new.example.com', { passwords: 'users' });
    await run('service update -d --label-add a=b new');
  });

  it('keeps the former certificate if it is already stored, and later updates warn of it', async () => {
    await cluster.addSecret('bad', good.leafPEM);
    const update = 'service update -d --http-certificate secret:bad web';
    assert.match(await run(update, 1), /would take shop\.example\.com down/);
    const stored = cluster.view.byName('Service', 'web')!;
    const Spec = { ...stored.Spec, Labels: { ...stored.Spec!.Labels, 'shoal.http.certificate': 'secret:bad' } };
    cluster.backend.commit({
      Operations: [{ Action: 'update', Service: { ...stored, Spec, PreviousSpec: stored.Spec } }],
    });
    assert.equal(cluster.served(host)?.KeyPEM, good.keyPEM);
    assert.match(await run(update), /secret bad cannot be used: it has no private key/);
  });

  it('keeps its own certificate until the CA has issued one', async () => {
    await run('service update -d --http-certificate auto web');
    assert.equal(cluster.served(host)?.KeyPEM, good.keyPEM);
    cluster.storeOrdered(host, ordered(80));
    assert.equal(cluster.served(host)?.KeyPEM, 'ordered key');
  });

  it("is refused if only a stack's secret changes, by either client's requests", async () => {
    const services = { web: { host: 'a.test', passwords: 'users' } };
    accepted(await deploy(services, { Secrets: [secretOf('shop_users', htpasswdLine)] }));
    const bad = secretOf('shop_users', 'ann:plain');
    for (const query of ['', '?dryRun=true'])
      assert.match((await deploy(services, { Secrets: [bad], query })).text, /would take a\.test down/);
    const version = cluster.view.byName('Secret', 'shop_users')!.Version!.Index;
    assert.match(
      (await cluster.call('POST', `/secrets/shop_users/update?version=${version}`, bad)).text,
      /a\.test down/,
    );
  });

  it('is judged as a whole deployment, and a removal warns', async () => {
    await run('swarm update --http-labels traefik');
    const stack = (defined: string, used: string) => ({
      guard: { ...router('Host(`b.test`)'), [`traefik.http.middlewares.${defined}.basicauth.users`]: htpasswdLine },
      web: router('Host(`a.test`)', used),
    });
    accepted(await deploy(stack('one', 'one')));
    assert.match((await deploy(stack('two', 'one'))).text, /would take a\.test down: the middleware one/);
    accepted(await deploy(stack('two', 'two')));
    assert.match(await run('service rm shop_guard'), /this takes a\.test down/);
  });

  it('is refused if its authentication server neither exists nor is deployed with it', async () => {
    const web = { host: 'a.test', 'forward-auth': 'http://sso:9091' };
    accepted(await deploy({ web: { host: 'a.test' } }));
    assert.match((await deploy({ web })).text, /would take a\.test down: the host sso .* matches no service/);
    accepted(await deploy({ web, sso: {} }));
    assert.match(await run('service rm shop_sso'), /this takes a\.test down/);
  });

  it("is refused, or else reported, if Shoal's labels would bypass the login of a Traefik router", async () => {
    await run('swarm update --http-labels traefik');
    accepted(
      await deploy({
        web: { ...router('Host(`a.test`)', 'login'), 'traefik.http.middlewares.login.basicauth.users': htpasswdLine },
      }),
    );
    const update = 'service update -d --http-host a.test --http-compress shop_web';
    const isReported = async () => (await cluster.problems()).some(({ Code }) => Code === 'route-unguarded');
    assert.match(await run(update, 1), /replace the Traefik router for a\.test, and lack its authentication/);
    const stored = cluster.view.byName('Service', 'shop_web')!;
    const Spec = { ...stored.Spec, Labels: { ...stored.Spec!.Labels, 'shoal.http.host': 'a.test' } };
    cluster.backend.commit({ Operations: [{ Action: 'update', Service: { ...stored, Spec } }] });
    assert.ok(await isReported());
    await cluster.addSecret('users', htpasswdLine);
    assert.match(await run('service update -d --http-passwords users shop_web'), /Traefik's middlewares do not apply/);
    assert.ok(!(await isReported()));
  });

  describe('that drops the label of the default port', () => {
    const unlabelled = { web: { host: 'a.test' } };
    const runTask = (Status: TaskStatusInit) => {
      const Task = { ID: 'task', ServiceID: cluster.view.byName('Service', 'shop_web')!.ID, DesiredState: 'running' };
      const Action = cluster.view.get('Task', 'task') ? 'observe' : 'create';
      const Operations = [{ Action, Task: { ...Task, Status: { State: 'running', ...Status } } }];
      cluster.backend.commit({ Operations } as TransactionInit);
    };
    beforeEach(async () => accepted(await deploy({ web: { host: 'a.test', port: '80' } })));

    it('is refused with the label to add, while the route could move', async () => {
      for (const status of [undefined, {}, { ImagePorts: { Ports: [9000] } }]) {
        if (status) runTask(status);
        assert.match((await deploy(unlabelled)).text, /could move from port 80 .* Add shoal\.http\.port=80 to/);
      }
      accepted(await deploy({ web: { host: 'a.test,b.test', port: '80' } }));
      accepted(await deploy({ web: { host: 'a.test', port: '9000' } }));
    });

    it('is accepted if the port stays', async () => {
      runTask({ ImagePorts: { Ports: [80, 9000] } });
      accepted(await deploy(unlabelled));
    });

    it('is accepted if the route does not work there', async () => {
      runTask({ Listening: { Ports: [9000], Closed: [80] } });
      accepted(await deploy(unlabelled));
    });

    it('is accepted as a rollback', async () => {
      for (const rollback of ['service rollback -d shop_web', 'stack rollback -d shop']) {
        accepted(await deploy({ web: { host: 'a.test', port: '81' } }));
        accepted(await deploy(unlabelled));
        accepted(await deploy({ web: { host: 'a.test', port: '80' } }));
        await run(rollback);
        assert.equal(cluster.view.byName('Service', 'shop_web')!.Spec!.Labels['shoal.http.port'], undefined);
      }
    });
  });

  it('is refused if it leaves no proxy', async () => {
    cluster.observeNode('node1', { Description: { Hostname: 'node1', Http: { Role: 'proxy', Ports: [80, 443] } } });
    assert.match(await run('node update --label-add shoal.http=off node1', 1), /no other node is a proxy/);
    await run('node update --label-add shoal.http=proxy --role worker --availability active node2');
    await run('node update --label-add shoal.http=off node1');
  });

  it('takes an htpasswd file in any usual encoding', async () => {
    const text = `${htpasswdLine}\r\n`;
    const utf16 = (content: string) => Buffer.from(content, 'utf16le');
    const files = [
      utf16(`\ufeff${text}`),
      utf16(text),
      utf16(`\ufeff${text}`).swap16(),
      Buffer.from(`\ufeff${text}`),
      Buffer.from(`# für\r${text}`, 'latin1'),
    ];
    for (const [at, file] of files.entries()) {
      await cluster.call('POST', '/secrets/create', { Name: `users${at}`, Data: file.toString('base64') });
      await run(`service update -d --http-passwords users${at} web`);
      assert.deepEqual(
        httpRoutesOf(cluster.view)[0]!.Steps.flatMap(({ Passwords }) => Passwords?.Users ?? []),
        [htpasswdLine],
      );
    }
  });

  it('is not rolled back automatically to a Traefik router without its allow list', async () => {
    await run('swarm update --http-labels traefik');
    const office = { 'traefik.http.middlewares.office.ipallowlist.sourcerange': '203.0.113.0/24' };
    const guarded = { ...router('Host(`a.test`)', 'office'), ...office };
    for (const labels of [router('Host(`a.test`)'), guarded]) accepted(await deploy({ web: labels }));
    assert.equal(blocksRollback(), true);
    accepted(await deploy({ web: { ...guarded, 'traefik.http.routers.r.priority': '5' } }));
    assert.equal(blocksRollback(), false);
  });

  it("is not rolled back automatically to a host that another stack's pattern serves now", async () => {
    await run('swarm update --http-labels traefik');
    for (const name of ['a.pay.test', 'b.test']) accepted(await deploy({ web: { host: name } }));
    assert.equal(blocksRollback(), false);
    accepted(await cluster.deploy(routedSpec('pay', router('HostRegexp(`\\.pay\\.test$`)'))));
    assert.equal(blocksRollback(), true);
  });

  for (const exists of [false, true]) {
    it(`by a stack's token has the same results ${exists ? 'with' : 'without'} an admin's secret of the same name`, async () => {
      if (exists) await cluster.addSecret('users', htpasswdLine);
      const { body } = await cluster.call('POST', '/shoal/tokens/create', {
        Name: 'ci',
        Role: 'operate',
        Stack: 'shop*',
      });
      const as = { Authorization: `Bearer ${body.Token}` };
      const guarded = { web: { host: 'a.test', passwords: 'users' } };
      assert.equal((await deploy(guarded, { as })).status, 403);
      accepted(await deploy(guarded, { as, Secrets: [secretOf('shop_users', htpasswdLine)] }));

      const version = cluster.view.byName('Secret', 'shop_users')!.Version!.Index;
      const moved = secretOf('shop_users', '', 'shop2');
      assert.equal(
        (await cluster.call('POST', `/secrets/shop_users/update?version=${version}`, moved, as)).status,
        403,
      );

      accepted(await deploy({ web: { host: 'a.test', passwords: 'off' } }, { as }));
      assert.equal(blocksRollback(), false);
      accepted(await cluster.call('DELETE', '/secrets/shop_users', undefined, as));
      assert.equal(blocksRollback(), true);
    });
  }
});
