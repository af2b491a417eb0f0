import assert from 'node:assert/strict';
import { join } from 'node:path';
import { VisibleView } from '../../../../src/api/access/visible-view.js';
import { createStackHistoryController } from '../../../../src/features/stacks/controller.js';
import { shownHistory } from '../../../../src/features/stacks/history/deployments.js';
import { createBackup } from '../../../../src/manager/backup/create-backup.js';
import { openBackup } from '../../../../src/manager/backup/open-backup.js';
import { seededRandom } from '../../../../src/model/random.js';
import { restorableSpecs } from '../../../../src/store/restorable-specs.js';
import { cli } from '../../../helpers/cli.js';
import { CheckedDeployer } from '../../../helpers/deployments/checked-deployer.js';
import { brokenImage, StackCluster } from '../../../helpers/deployments/stack-cluster.js';

describe('the history of a stack', () => {
  let cluster: StackCluster;
  let deployer: CheckedDeployer;
  beforeEach(async () => {
    cluster = await new StackCluster(1).start();
    deployer = new CheckedDeployer(cluster);
  });
  afterEach(() => cluster.api.stop());

  const shoal = async (...args: string[]) => {
    const { folder } = cluster.api;
    const result = await cli(cluster, args, { folder, env: { USER: 'root', SUDO_USER: 'ada', DOCKER_CONFIG: folder } });
    cluster.settle();
    return result;
  };
  const deploy = async (services: string, rest = '', ...flags: string[]) => {
    deployer.write({ 'compose.yml': `services: {${services}}\n${rest}` });
    const { code, err } = await shoal('stack', 'deploy', '-d', '-c', deployer.file, ...flags, 'shop');
    assert.equal(code, 0, err);
  };
  const deployKey = (key: string, services = 'web: {image: web, secrets: [key]}') => {
    deployer.write({ key });
    return deploy(services, 'secrets: {key: {file: key}}');
  };
  const history = (format = '{{.Number}} {{.Changes}}') => shoal('stack', 'history', '--format', format, 'shop');
  const lines = async (format?: string) => (await history(format)).out.trim().split('\n');
  const service = (name = 'web') => cluster.store.byName('Service', `shop_${name}`)!;
  const container = (name?: string) => service(name).Spec!.TaskTemplate!.ContainerSpec!;
  const tag = () => container().Image.split('@')[0];
  const key = () => String(cluster.store.get('Secret', container().Secrets[0]!.SecretID)?.Spec?.Data);
  const logIn = (password: string) => {
    const auths = { 'https://index.docker.io/v1/': { auth: Buffer.from(`me:${password}`).toString('base64') } };
    deployer.write({ 'config.json': JSON.stringify({ auths }) });
  };

  it('has who changed what and when, and no deployment that changed nothing', async () => {
    await deployKey('a', 'web: {image: "web:1", secrets: [key]}, old: {image: old}');
    await deployKey('a', 'web: {image: "web:1", secrets: [key]}, old: {image: old}');
    await deploy('web: {image: "web:2"}', '', '--prune');
    const { out, err } = await shoal('stack', 'history', 'shop');
    assert.deepEqual(
      out
        .replace(/2030-01-01T04:\d\d:\d\dZ/g, 'THEN')
        .split('\n')
        .map((line) => line.replace(/ {2,}/g, ' | ')),
      [
        'NUMBER | TIME | BY | CHANGES | OUTCOME',
        '1 | THEN | ada@node1 | created network default, secret key, web (web:1), old (old:latest) | succeeded',
        '2 | THEN | ada@node1 | updated web (web:2); removed old | succeeded',
        '',
      ],
    );
    assert.equal(err, '');
  });

  it('keeps ten deployments, with their images', async () => {
    for (let version = 1; version <= 12; version++) await deploy(`web: {image: "web:${version}"}`);
    assert.equal((await lines('{{.Number}}')).join(), '3,4,5,6,7,8,9,10,11,12');
    const images = [...restorableSpecs(cluster.store)].map((spec) => spec.TaskTemplate!.ContainerSpec!.Image);
    assert.deepEqual(
      [2, 3].map((version) => images.some((one) => one.startsWith(`web:${version}@`))),
      [false, true],
    );
    const { code, err } = await shoal('stack', 'rollback', '--to', '2', 'shop');
    assert.match(`${code} ${err}`, /^1 .*stack shop has no deployment 2: its history has 3 to 12\n$/);
  });

  it('shows no content of a secret, no login and no variable', async () => {
    logIn('hunter1');
    for (const text of ['hunter2', 'hunter3']) {
      deployer.write({ key: text });
      const web = `web: {image: web, secrets: [key], environment: {A: ${text}}}`;
      await deploy(web, 'secrets: {key: {file: key}}', '--with-registry-auth');
    }
    const { text, body } = await cluster.api.call('GET', '/shoal/stacks/shop/history');
    assert.equal(body.Deployments.length, 2);
    for (const hidden of ['hunter', 'aHVudGVy', service().RegistryAuth]) assert.ok(!text.includes(hidden), hidden);
  });

  it('is without specifications and logins for who may only look, who still learns what has changed since', async () => {
    logIn('hunter1');
    await deploy('web: {image: web, environment: {PASSWORD: hunter2}}', '', '--with-registry-auth');
    const view = new VisibleView(cluster.store, { role: 'view', stack: '' });
    const [stored, seen] = [cluster.store, view].map((one) => JSON.stringify([...one.list('Deployment')]));
    for (const hidden of ['hunter2', service().RegistryAuth])
      assert.deepEqual([stored!.includes(hidden), seen!.includes(hidden)], [true, false], hidden);
    assert.deepEqual(shownHistory(view, 'shop').ChangedServices, []);
    await shoal('service', 'update', '-d', '--env-add=A=1', 'shop_web');
    assert.deepEqual(shownHistory(view, 'shop').ChangedServices, ['shop_web']);
  });

  it('says which secrets and configs go back', async () => {
    const files = 'secrets: {key: {file: key}, same: {file: same}}\nconfigs: {conf: {file: key}}';
    for (const key of ['a', 'b']) {
      deployer.write({ key, same: 'same' });
      await deploy('web: {image: web, secrets: [key, same], configs: [conf]}', files);
    }
    assert.deepEqual((await shoal('stack', 'rollback', '-d', 'shop')).out.split('\n'), [
      'Rolling back stack shop to deployment 1',
      'Rolling back secret shop_key',
      'Rolling back config shop_conf',
      `Updating service shop_web (id: ${service().ID})`,
      '',
    ]);
  });

  it('leads back to the services, secrets and networks of that time, as its dry run says', async () => {
    await deployKey('first', 'web: {image: "web:1", secrets: [key]}, old: {image: old, networks: [default]}');
    const before = service().Spec;
    deployer.write({ key: 'second' });
    const rest = 'secrets: {key: {file: key}}\nnetworks: {lan: {}}';
    await deploy(
      'web: {image: "web:2", secrets: [key], networks: [lan]}, new: {image: new, networks: [lan]}',
      rest,
      '--prune',
    );
    cluster.pushes++;
    assert.deepEqual((await deployer.rollBack()).objects, [
      'create service shop_old',
      'remove service shop_new',
      'update secret shop_key',
      'update service shop_web',
    ]);
    assert.deepEqual([service().Spec, key()], [before, 'first']);
    assert.equal(
      (await lines()).at(-1),
      '3 back to 1: created old (old:latest); updated secret key, web (web:1); removed new',
    );
    await deployer.rollBack();
    assert.deepEqual([tag(), key()], ['web:2', 'second']);
    await shoal('service', 'rm', 'shop_web', 'shop_new');
    assert.equal((await shoal('network', 'rm', 'shop_default')).code, 0);
    assert.ok((await deployer.rollBack('--to=1')).objects.includes('create network shop_default'));
  });

  it('moves a published port to another service, in any order, and back', async () => {
    const published = () =>
      cluster
        .services()
        .flatMap(({ Spec, Endpoint }) => Endpoint!.Ports.map((one) => `${Spec!.Name} ${one.PublishedPort}`));
    const deployPorts = async (ports: Record<string, string>) => {
      const services = Object.entries(ports).map(([name, list]) => `${name}: {image: web, ports: [${list}]}`);
      deployer.write({ 'compose.yml': `services: {${services.join(', ')}}` });
      return (await deployer.deploy()).warnings.join();
    };
    await deployPorts({ b: '"80:80"', c: '"81:80"' });
    assert.equal(await deployPorts({ a: '"80:80"', b: '"81:80"', c: '"80"' }), '');
    assert.deepEqual(published().sort(), ['shop_a 80', 'shop_b 81', 'shop_c 30000']);
    assert.equal(service('b').PreviousSpec?.EndpointSpec?.Ports[0]?.PublishedPort, 80);
    assert.deepEqual((await deployer.rollBack()).warnings, []);
    assert.deepEqual(published().sort(), ['shop_b 80', 'shop_c 81']);
    assert.match(await deployPorts({ b: '"81:80"', c: '"80:80"' }), /port '80' is already in use by service 'shop_b'/);
  });

  it('moves a fixed address to another service, also from one that is removed, and back', async () => {
    const lan = 'networks: {lan: {ipam: {config: [{subnet: 10.9.0.0/24}]}}}';
    const [fixed, any] = ['{ipv4_address: 10.9.0.50}', '{}'].map((one) => `{image: web, networks: {lan: ${one}}}`);
    const holders = () =>
      [...cluster.store.list('Task')]
        .filter(
          (task) => task.Status?.State === 'running' && task.NetworksAttachments[0]?.Addresses[0] === '10.9.0.50/24',
        )
        .map(({ ServiceName }) => ServiceName);
    await deploy(`a: ${any}, b: ${fixed}`, lan);
    await deploy(`a: ${fixed}, b: ${any}`, lan);
    assert.deepEqual(holders(), ['shop_a']);
    await deploy(`b: ${any}, c: ${fixed}`, lan, '--prune');
    assert.deepEqual(holders(), ['shop_c']);
    await deployer.rollBack('--to=1');
    assert.deepEqual(holders(), ['shop_b']);
  });

  it('leads back to the image that a name stood for on a node', async () => {
    const pin = () => service().Spec!.TaskTemplate!.ImagePin?.Images[0]?.Key;
    await deploy('web: {image: "local:1"}');
    const first = pin();
    cluster.pushes++;
    await deploy('web: {image: "local:1"}');
    assert.notEqual(pin(), first);
    assert.deepEqual((await deployer.rollBack()).tasks, ['start shop_web.1', 'stop shop_web.1']);
    assert.equal(pin(), first);
  });

  it('leads back with the newest login, and with that of the time for a service that is gone', async () => {
    const password = (name: string) =>
      JSON.parse(Buffer.from(service(name).RegistryAuth, 'base64').toString()).password;
    logIn('first');
    await deploy('web: {image: "web:1"}, old: {image: old}', '', '--with-registry-auth');
    logIn('second');
    await deploy('web: {image: "web:2"}', '', '--with-registry-auth', '--prune');
    await deployer.rollBack();
    assert.deepEqual([password('web'), password('old')], ['second', 'first']);
  });

  it('warns if a user has removed the secret of that time, and refuses without any', async () => {
    await deployKey('leaked');
    await deployKey('new');
    assert.equal((await shoal('secret', 'rm', 'shop_key.1')).code, 0);
    const { warnings } = await deployer.rollBack();
    assert.deepEqual(
      [key(), warnings],
      ['new', ['service shop_web gets the current secret shop_key: the version that it used before has been removed']],
    );
    await deploy('web: {image: web}');
    await shoal('secret', 'rm', 'shop_key');
    assert.match(
      (await deployer.rollBack()).warnings.join(),
      /failed to update service shop_web: secret not found: shop_key/,
    );
  });

  it('goes back beyond a deployment that only tried a failed one again', async () => {
    const web = (image: string) =>
      `web: {image: "${image}", restart: "no", deploy: {update_config: {failure_action: pause}}}`;
    for (const image of ['web:1', brokenImage, brokenImage]) await deploy(web(image));
    assert.equal((await lines()).length, 3);
    const onSleep = () => cluster.settle();
    const { code, out, err } = await cli(cluster, ['stack', 'rollback', 'shop'], { onSleep });
    assert.deepEqual([code, err, tag()], [0, '', 'web:1']);
    assert.match(
      out,
      /^Rolling back stack shop to deployment 1\nImage of shop_web: broken:1 -> web:1\nUpdating service shop_web/,
    );
    const again = await cli(cluster, ['stack', 'rollback', 'shop'], { onSleep });
    assert.equal(again.code, 1, 'it waits for the services, as a deployment does');
  });

  it('begins with the stack as another client left it, and names what is changed in that way later', async () => {
    const label = '--label=com.docker.stack.namespace=shop';
    await shoal('service', 'create', '-d', '--name=shop_web', label, 'web:1');
    assert.match(
      (await history()).err,
      /^stack shop has no deployment history\. The history omits "docker stack deploy"/,
    );
    await deploy('web: {image: "web:2"}');
    assert.equal((await lines())[0], '1 as the first recorded deployment found it');
    await shoal('service', 'update', '-d', '--force', '--replicas=3', 'shop_web');
    assert.equal((await history()).err, '');
    await shoal('service', 'update', '-d', '--image=web:3', 'shop_web');
    assert.match(
      (await history()).err,
      /^Changed since the last deployment, .*: shop_web\nTo undo that: shoal stack rollback --to 2 shop\n$/,
    );
    await deployer.rollBack('--to=2');
    assert.deepEqual([tag(), (await history()).err], ['web:2', '']);
    await deployer.rollBack();
    assert.equal(tag(), 'web:1');
  });

  it('keeps a secret of the stack that another client left, also if no service uses it', async () => {
    const label = '--label=com.docker.stack.namespace=shop';
    deployer.write({ key: 'old' });
    await shoal('service', 'create', '-d', '--name=shop_web', label, 'web:1');
    assert.equal((await shoal('secret', 'create', label, 'shop_key', join(cluster.api.folder, 'key'))).code, 0);
    await deployKey('new');
    await deployer.rollBack();
    assert.equal(String(cluster.store.byName('Secret', 'shop_key')?.Spec?.Data), 'old');
  });

  it('has nothing to go back to after one deployment, and goes with the last object of the stack', async () => {
    await deployKey('a');
    assert.match((await shoal('stack', 'rollback', 'shop')).err, /no earlier deployment .*: its history has only 1\n$/);
    await deployKey('b');
    await shoal('service', 'rm', 'shop_web');
    assert.equal((await lines()).length, 2);
    assert.equal((await shoal('stack', 'rm', 'shop')).code, 0);
    assert.deepEqual([cluster.store.count('Deployment'), cluster.store.count('Secret')], [0, 0]);
    assert.match((await shoal('stack', 'rollback', 'shop')).err, /stack shop has no deployment history/);
  });

  it('is removed after a search of all objects only once the stack has lost its services and networks', async () => {
    await deployKey('a');
    await shoal('service', 'create', '-d', '--name=other', 'web');
    const controller = createStackHistoryController({ raftStatus: () => undefined })!;
    const listed = new Set<string>();
    const view = new VisibleView(cluster.store, { role: 'admin', stack: '' });
    view.list = (kind) => {
      listed.add(kind);
      return cluster.store.list(kind);
    };
    const plan = () => controller.plan(view, 0, seededRandom(1)).transactions;
    plan();
    const remove = (Kind: 'Service' | 'Network' | 'Secret', name: string) => {
      const before = cluster.store.byName(Kind, name)!;
      cluster.api.backend.commit({ Operations: [{ Action: 'remove', Kind, ID: before.ID }] });
      if (Kind === 'Service') cluster.settle(); // its tasks go
      listed.clear();
      if (!controller.concerns({ kind: Kind, id: before.ID, before }, view)) return 'no plan';
      return `${plan().length} after ${[...listed]}`;
    };
    assert.equal(remove('Service', 'other'), 'no plan');
    assert.equal(remove('Service', 'shop_web'), '0 after Deployment');
    assert.equal(remove('Network', 'shop_default'), '0 after Deployment,Service,Network,Secret,Config');
    assert.match(remove('Secret', 'shop_key'), /^1 /);
    assert.equal(plan().length, 1, 'a plan that has failed is made again');
    const ofNewLeader = createStackHistoryController({ raftStatus: () => undefined })!;
    assert.equal(ofNewLeader.plan(view, 0, seededRandom(1)).transactions.length, 1);
  });

  it('goes when the last object leaves the stack by its label', async () => {
    await deploy('web: {image: web, network_mode: host}');
    assert.equal(cluster.store.count('Deployment'), 1);
    await shoal('service', 'update', '-d', '--label-rm=com.docker.stack.namespace', 'shop_web');
    assert.equal(cluster.store.count('Deployment'), 0);
  });

  it('is part of a backup', async () => {
    await deployKey('a');
    await deployKey('b');
    const passphrase = 'long enough for a backup';
    const { store } = await openBackup(createBackup(cluster.store, passphrase, cluster.clock), passphrase);
    for (const kind of ['Deployment', 'Secret'] as const) {
      assert.equal(store.count(kind), 2);
      assert.deepEqual([...store.list(kind)], [...cluster.store.list(kind)]);
    }
  });
});
