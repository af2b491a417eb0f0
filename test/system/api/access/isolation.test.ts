import assert from 'node:assert/strict';
import { createReservationController } from '../../../../src/features/isolation/controller.js';
import { ClaimOwners } from '../../../../src/manager/access/claims.js';
import type { ControllerInputs } from '../../../../src/manager/controllers/controller.js';
import { PublishedPorts } from '../../../../src/manager/reconcile/networking/endpoint.js';
import { planMigration } from '../../../../src/migrations/plan-migration.js';
import { systemRandom } from '../../../../src/model/random.js';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { NetworkTable } from '../../../../src/network/routes/network-table.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import {
  allowed,
  forbidden,
  operatorOf,
  type ServiceParts,
  type StackClient,
  stackClient,
} from '../../../helpers/stack-tokens.js';
import { tokenClient } from '../../../helpers/token-client.js';

describe("a stack's access token", () => {
  let api: ApiFixture;
  let shop: StackClient;
  let bank: StackClient;
  let admin: StackClient;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    [shop, bank, admin] = [await operatorOf(api, 'shop'), await operatorOf(api, 'bank'), stackClient(api, 'shop')];
    await allowed(admin.create('networks', 'proxy', { Labels: {} }));
  });
  afterEach(() => api.stop());

  const taken = /is in use outside these stacks, or was in the last 7 days/;
  const needsAdmin = /needs the role admin/;
  const port = (PublishedPort: number, PublishMode = 'ingress') => ({
    ports: [{ PublishedPort, TargetPort: 80, PublishMode }],
  });
  const onProxy = (...Aliases: string[]) => ({ task: { Networks: [{ Target: 'proxy', Aliases }] } });
  const subnet = (Subnet: string) => ({ IPAM: { Config: [{ Subnet }] } });
  const unkillable = { container: { OomScoreAdj: -1000 } };
  const rewrite = (name: string, fields: object) =>
    api.backend.commit({
      Operations: [{ Action: 'update', Service: { ...api.backend.view.byName('Service', name), ...fields } }],
    });
  function storeAsBeforeTheRules(name: string, fields: object): void {
    rewrite(name, { ...fields, IsAuthorized: undefined });
    const { operations } = planMigration(api.backend.view, new Date().toISOString());
    if (operations.length > 0) api.backend.commit({ Operations: operations });
  }

  it('adds no setting that affects the node, and neither does an operator of all stacks', async () => {
    const labels =
      'cgroup-parent=system.slice oom-kill-disable=true cpu-shares=2048 cpu-rt-runtime=9000 blkio-config.weight=1000 runtime=runc import.helper=true';
    const settings: ServiceParts[] = [
      unkillable,
      { container: { Sysctls: { 'vm.max_map_count': '1' } } },
      { container: { Ulimits: [{ Name: 'rtprio', Soft: 99, Hard: 99 }] } },
      { container: { Labels: { 'shoal.copier': 'x' } } },
      { container: { Mounts: [{ Type: 'volume', Target: '/a', VolumeOptions: { Labels: { 'shoal.copy': 'x' } } }] } },
      { task: { LogDriver: { Name: 'awslogs' } } },
      { task: { LogDriver: { Options: { 'syslog-address': 'unix:///example.sock' } } } },
      { labels: { 'shoal.post-start': '[{"command":["id"],"privileged":true}]' } },
      port(22, 'host'),
      ...labels.split(' ').map((label) => ({ labels: Object.fromEntries([`shoal.${label}`.split('=')]) })),
    ];
    for (const client of [shop, await operatorOf(api, 'shop', '')])
      for (const parts of settings) await forbidden(client.deploy(parts), needsAdmin);
    await forbidden(shop.deploy({ container: { Labels: stackLabels('bank') } }), needsAdmin);
  });

  it('deploys the usual tuning of a container', () =>
    allowed(
      shop.deploy({
        container: {
          OomScoreAdj: 500,
          Sysctls: { 'net.core.somaxconn': '1024' },
          Ulimits: [{ Name: 'memlock', Soft: -1, Hard: -1 }],
        },
        task: { LogDriver: { Name: 'json-file', Options: { 'max-size': '10m' } } },
        labels: { 'shoal.cpu-shares': '512', 'shoal.shm-size': '1g' },
      }),
    ));

  it('keeps what an admin has added, and does not roll back to what an admin has removed', async () => {
    await allowed(admin.deploy(unkillable));
    await allowed(shop.deploy({ container: { ...unkillable.container, Image: 'web:2' } }));
    assert.doesNotMatch((await admin.call('GET', '/shoal/status')).text, /token-privileges/);
    await allowed(admin.deploy());
    await forbidden(shop.update({}, '&rollback=previous'), needsAdmin);
    await forbidden(shop.call('POST', '/shoal/stacks/shop/rollback', { To: 1 }), needsAdmin);
  });

  it('scales, redeploys and rolls back a service from before the rules, which is reported until an admin updates it', async () => {
    const parts = { ...unkillable, task: { Networks: [{ Target: 'shop_lan' }] } };
    const rest = { Networks: [{ Name: 'shop_lan', Labels: stackLabels('shop'), ...subnet('192.168.50.0/24') }] };
    await allowed(admin.deploy(parts, rest));
    storeAsBeforeTheRules('shop_web', { HasLabelsOfStackToken: true, LastChange: { Kind: 'token', Name: 'cishop' } });
    await allowed(shop.update({ Mode: { Replicated: { Replicas: 2 } } }));
    await allowed(shop.deploy(parts, rest));
    await allowed(shop.deploy());
    await allowed(shop.update({}, '&rollback=previous'));
    const status = async () => (await admin.call('GET', '/shoal/status')).text;
    assert.match(await status(), /token-privileges.*oom_score_adj, the subnet 192.168.50.0\/24/);
    const { Token } = await allowed(admin.call('POST', '/shoal/tokens/create', { Name: 'root', Role: 'admin' }));
    const client = await tokenClient(api, Token);
    const [, command] = /token-privileges.*?"Command":"shoal (.*?)"/.exec(await status())!;
    assert.equal((await cli(client, command!.split(' '), client)).code, 0);
    await allowed(shop.update());
    assert.doesNotMatch(await status(), /token-privileges/);
  });

  it('chooses no subnet, not even in the address pool, but gets back its own', async () => {
    for (const one of ['192.168.50.0/24', '10.50.0.0/24'])
      await forbidden(shop.create('networks', 'shop_lan', subnet(one)), /would reroute/);
    await allowed(admin.create('networks', 'shop_lan', subnet('10.50.0.0/24')));
    await allowed(shop.call('DELETE', '/networks/shop_lan'));
    await forbidden(bank.create('networks', 'bank_lan', subnet('10.50.0.0/24')), /would reroute/);
    await allowed(shop.create('networks', 'shop_lan', subnet('10.50.0.0/24')));
  });

  it('has fixed addresses only on its own networks', async () => {
    const fixed = (Target: string) => ({
      task: { Networks: [{ Target }] },
      labels: { [`shoal.networks.${Target}.mac-address`]: '02:42:0a:00:00:09' },
    });
    await forbidden(shop.deploy(fixed('proxy')), needsAdmin);
    const address = (await allowed(shop.call('GET', '/networks/proxy'))).IPAM.Config[0].Subnet.replace('0/24', '9');
    await forbidden(
      shop.deploy({ ...onProxy(), labels: { 'shoal.networks.proxy.ipv4-address': address } }),
      needsAdmin,
    );
    await allowed(shop.deploy(fixed('shop_lan'), { Networks: [{ Name: 'shop_lan', Labels: stackLabels('shop') }] }));
  });

  it('takes no port of another stack in either mode, nor between two deployments, until the reservation expires', async () => {
    for (const parts of [port(8080, 'host'), {}]) {
      await allowed(bank.deploy(parts));
      for (const mode of ['host', 'ingress']) await forbidden(shop.deploy(port(8080, mode)), taken);
    }
    const controller = createReservationController({} as ControllerInputs)!;
    const planAt = (now: number) => controller.plan(api.backend.view, now, systemRandom);
    const { transactions, wakeAt } = planAt(Date.now());
    assert.deepEqual(transactions, []);
    api.backend.commit(planAt(wakeAt!).transactions[0]!);
    await allowed(shop.deploy(port(8080)));
  });

  it('takes no hostname, port or alias of a removed stack, unless an admin hands it over', async () => {
    const host = (name: string) => ({ labels: { 'shoal.http.host': name, 'shoal.http.port': '80' } });
    const all = { ...host('pay.example.test'), ...port(8080), ...onProxy('ledger') };
    await allowed(bank.deploy(all));
    await allowed(bank.remove());
    const ofTraefik = { labels: { 'traefik.http.routers.a.rule': 'Host(`pay.example.test`)' } };
    for (const parts of [
      host('pay.example.test'),
      host('*.example.test'),
      ofTraefik,
      port(8080),
      port(443),
      onProxy('Ledger'),
    ])
      await forbidden(shop.deploy(parts), taken);
    for (const client of [bank, admin, shop]) {
      await allowed(client.deploy(all));
      await allowed(client.remove());
    }
  });

  it('takes no name that another stack has had, will give, or refers to', async () => {
    for (const kind of ['services', 'networks', 'secrets', 'configs']) {
      await forbidden(shop.create(kind, 'bank_new'), /has the prefix of another stack/);
      await allowed(bank.create(kind, 'ledger'));
      await allowed(bank.call('DELETE', `/${kind}/ledger`));
      await forbidden(shop.create(kind, 'ledger'), taken);
      await allowed(bank.create(kind, 'ledger'));
    }
    const labels = { 'shoal.http.host': 'bank.test', 'shoal.http.port': '80', 'shoal.http.passwords': 'users' };
    await allowed(stackClient(api, 'bank').deploy({ labels }));
    await forbidden(shop.create('secrets', 'users'), taken);
  });

  it('answers to no name of others on a shared network', async () => {
    await allowed(bank.deploy(onProxy('web', 'ledger')));
    for (const name of ['ledger', 'BANK_db', 'api.example.com']) {
      await forbidden(shop.deploy(onProxy(name)), /the DNS name/);
      await forbidden(shop.deploy({ ...onProxy(), container: { Hostname: name } }), /the DNS name/);
    }
    await forbidden(shop.deploy({ ...onProxy(), name: 'ledger' }), taken);
    await forbidden(
      shop.deploy({ ...onProxy(), container: { Hostname: '{{index .Service.Labels "a"}}' }, labels: { a: 'ledger' } }),
      /plain placeholders/,
    );
    await allowed(shop.deploy({ ...onProxy('cart'), container: { Hostname: 'cart-{{.Task.Slot}}' } }));
  });

  it('may have the Compose key of another stack on a shared network, where only its own stack resolves it', async () => {
    await allowed(bank.deploy(onProxy('web')));
    await allowed(shop.deploy(onProxy('web')));
    await allowed(shop.deploy({ ...onProxy('web'), container: { Image: 'web:2' } }));
    const { view } = api.backend;
    const networkID = view.byName('Network', 'proxy')!.ID;
    for (const [name, Addr] of Object.entries({ bank_web: '10.0.0.2/24', shop_web: '10.0.0.3/24' }))
      rewrite(name, { Endpoint: { VirtualIPs: [{ NetworkID: networkID, Addr }] } });
    const records = new DnsRecords(new NetworkTable(view));
    const webFor = (address: string) => records.resolve({ networkID, address }, 'web')?.addresses;
    assert.deepEqual([webFor('10.0.0.9'), webFor('10.0.0.3')], [['10.0.0.2'], ['10.0.0.3']]);
  });

  it('neither uses nor changes the secrets of ACME resolvers and cluster backups, and neither does an operator of all stacks', async () => {
    const cluster = api.backend.view.cluster()!;
    const Labels = {
      'shoal.acme.resolvers.a.dns-credentials': 'dns',
      'shoal.acme.secret': 'eab',
      'shoal.backup.password': 'word',
    };
    api.backend.commit({
      Operations: [{ Action: 'update', Cluster: { ...cluster, Spec: { ...cluster.Spec, Labels } } }],
    });
    const operator = await operatorOf(api, 'shop', '');
    for (const [name, text] of Object.entries({
      dns: 'CF_DNS_API_TOKEN_FILE=/run/secrets/key',
      key: 'x',
      eab: 'x',
      word: 'x',
    })) {
      await forbidden(operator.create('secrets', name), needsAdmin);
      const { ID } = await allowed(admin.create('secrets', name, { Data: btoa(text) }));
      const container = { Secrets: [{ SecretID: ID, SecretName: name, File: { Name: 'a' } }] };
      const labels = { 'shoal.http.host': 'shop.test', 'shoal.http.port': '80', 'shoal.http.passwords': name };
      for (const client of [shop, operator])
        for (const parts of [{ container }, { labels }])
          await forbidden(
            client.deploy(parts),
            /using the secret (word of the cluster's backups|(dns|key|eab) of the cluster's settings) needs/,
          );
    }
  });

  it('is not suspected of what the token of an admin did before the rules', async () => {
    await allowed(admin.call('POST', '/shoal/tokens/create', { Name: 'root', Role: 'admin' }));
    await allowed(admin.deploy(unkillable));
    for (const Name of ['root', 'cishop']) {
      storeAsBeforeTheRules('shop_web', { LastChange: { Kind: 'token', Name } });
      assert.equal(/token-privileges/.test((await shop.call('GET', '/shoal/status')).text), Name !== 'root');
    }
  });

  it('rolls back its own removal of what an admin gave, and so does an operator of all stacks', async () => {
    await allowed(admin.deploy({ task: { LogDriver: { Name: 'gelf' }, ...onProxy('api.internal').task } }));
    for (const client of [shop, await operatorOf(api, 'shop', '')]) {
      await allowed(client.deploy());
      await allowed(client.update({}, '&rollback=previous'));
      await allowed(client.deploy());
      await allowed(client.call('POST', '/shoal/stacks/shop/rollback', { To: 1 }));
    }
  });

  it('gets back the shared ports and unusual names of its removed stack, until an admin takes them away', async () => {
    const parts = { ...port(8080, 'host'), ...onProxy('api.internal') };
    for (const stack of ['shop', 'bank']) await allowed(stackClient(api, stack).deploy(parts));
    await allowed(admin.create('secrets', 'bank_password'));
    await allowed(shop.call('DELETE', '/secrets/bank_password'));
    await allowed(shop.create('secrets', 'bank_password'));
    for (const client of [shop, bank]) await allowed(client.remove());
    await forbidden(shop.deploy(port(8080)), taken);
    for (const client of [shop, bank]) await allowed(client.deploy(parts));
    await allowed(admin.deploy());
    await forbidden(shop.deploy(port(8080, 'host')), taken);
    await forbidden(shop.deploy(onProxy('api.internal')), /has a dot/);
  });

  it('has its reserved port assigned to no other stack, but loses it to one that an admin chooses', async () => {
    const { view } = api.backend;
    await allowed(shop.deploy(port(30_000, 'host')));
    await allowed(shop.remove());
    assert.deepEqual(
      ['shop', 'bank'].map((stack) => new PublishedPorts(view).allocate('tcp', stack)),
      [30_000, 30_001],
    );
    assert.equal(ClaimOwners.of(view), ClaimOwners.of(view));
    await allowed(stackClient(api, 'bank').deploy(port(30_000, 'host')));
    await forbidden(shop.deploy(port(30_000, 'host')), taken);
  });

  it('has a private Compose key only on the network where it came second, until the name is free', async () => {
    const { view } = api.backend;
    const on = (...names: string[]) => ({ task: { Networks: names.map((Target) => ({ Target, Aliases: ['web'] })) } });
    const privateOn = () =>
      [...new NetworkTable(view).services.values()].flatMap((one) =>
        one.PrivateAlias ? view.get('Network', one.NetworkID)!.Spec!.Name : [],
      );
    await allowed(admin.create('networks', 'metrics', { Labels: {} }));
    await allowed(shop.deploy(on('proxy')));
    await allowed(stackClient(api, 'bank').deploy(on('metrics')));
    await allowed(shop.deploy(on('proxy', 'metrics')));
    assert.deepEqual(privateOn(), ['metrics']);
    await forbidden(shop.deploy({ ...on('proxy', 'metrics'), container: { Hostname: 'web' } }), taken);
    await allowed(bank.remove());
    await allowed(shop.update());
    assert.deepEqual(privateOn(), ['metrics']);
    api.backend.commit({
      Operations: Array.from(view.list('Reservation'), ({ ID }) => ({ Action: 'remove', Kind: 'Reservation', ID })),
    });
    await allowed(shop.update());
    assert.deepEqual(privateOn(), []);
  });
});
