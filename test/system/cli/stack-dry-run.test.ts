import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';
import { CheckedDeployer } from '../../helpers/deployments/checked-deployer.js';
import { brokenImage, StackCluster } from '../../helpers/deployments/stack-cluster.js';
import { harmlessIncidents } from '../../helpers/deployments/stack-history.js';
import { type Answer, ErrorResponse, startFakeDaemon } from '../../helpers/fake-daemon.js';

// Small inputs of the kinds that simulation/deployments.test.ts generates. Each deployment is held against its dry run.

describe('a deployment and its dry run', () => {
  let cluster: StackCluster;
  let deployer: CheckedDeployer;
  beforeEach(async () => {
    cluster = await new StackCluster(1).start();
    deployer = new CheckedDeployer(cluster);
  });
  afterEach(() => cluster.api.stop());

  const write = (services: string, rest = '') => deployer.write({ 'compose.yml': `services: {${services}}\n${rest}` });
  const deploy = (services: string, rest = '', ...flags: string[]) => {
    write(services, rest);
    return deployer.deploy(...flags);
  };
  const stack = (command: string, ...flags: string[]) =>
    deployer.shoal('stack', command, '-c', deployer.file, ...flags, 'shop');
  const service = (name: string) => cluster.store.byName('Service', `shop_${name}`)!;
  const scheduled = 'backup: {image: backup, deploy: {labels: {shoal.schedule: "0 3 * * *"}}}';
  const startRun = () => harmlessIncidents['scheduled run']!(deployer, () => undefined);

  it('leave an unchanged service as it is, with the version that a rollback leads to', async () => {
    await deploy('web: {image: "web:1"}');
    await deploy('web: {image: "web:2"}');
    await deployer.deployUnchanged();
    assert.match(service('web').PreviousSpec!.TaskTemplate!.ContainerSpec!.Image, /^web:1@/);
    assert.equal((await stack('deploy', '-d')).out, `Service shop_web is up to date (id: ${service('web').ID})\n`);
  });

  it('place a task with a new host path while a job still runs', async () => {
    const job =
      'job: {image: job, deploy: {mode: replicated-job, replicas: 2, placement: {constraints: [node.role==manager]}}}';
    const { places } = await deploy(`${job}, db: {image: db, volumes: ["/srv/db:/db"]}`);
    assert.ok(places.includes('shop_db.1 on second'), places.join());
  });

  it('restart a sidecar that loses its network while a canary without that network waits', async () => {
    const canary = 'deploy: {replicas: 2, labels: {shoal.canary.replicas: "1", shoal.canary.promote: manual}}';
    await deploy(`vpn: {image: "vpn:1"}, web: {image: web, network_mode: "service:vpn", ${canary}}`);
    await deploy(`vpn: {image: "vpn:1"}, web: {image: web, ${canary}}`);
    const { tasks } = await deploy(`vpn: {image: "vpn:2"}, web: {image: web, ${canary}}`);
    assert.ok(tasks.includes('stop shop_web.2') && tasks.includes('start shop_web.2'), tasks.join());
  });

  it('end well with the file that a failed update was rolled back to', async () => {
    await deploy('web: {image: web}');
    assert.ok(await harmlessIncidents['rollback of a failed update']!(deployer, () => 'shop_web'));
    assert.equal(service('web').UpdateStatus?.State, 'rollback_completed');
    await deployer.deployUnchanged();
    const { code, err } = await stack('deploy');
    assert.deepEqual([code, err], [0, '']);
  });

  it('say that they continue a paused update, and keep its rollback', async () => {
    await deploy('web: {image: web}');
    write(`web: {image: "${brokenImage}", restart: "no", deploy: {update_config: {failure_action: pause}}}`);
    await stack('deploy', '-d');
    cluster.settle();
    assert.match((await stack('diff')).out, /^~ service shop_web\n {2}- UpdateStatus.State: "paused"\n/);
    await stack('deploy', '-d');
    assert.notEqual(service('web').UpdateStatus?.State, 'paused');
    assert.match(service('web').PreviousSpec!.TaskTemplate!.ContainerSpec!.Image, /^web:latest@/);
  });

  it("continue an update of Docker's client that a user has paused, and keep its rollback", async () => {
    const second = 'web: {image: "web:2", deploy: {replicas: 2, update_config: {delay: 1h}}}';
    await deploy(second);
    const { Spec } = (await cluster.api.call('GET', '/services/shop_web')).body;
    await deploy('web: {image: "web:1", deploy: {replicas: 2}}');
    cluster.pass(3600);
    await cluster.api.call('POST', `/services/shop_web/update?version=${service('web').Version!.Index}`, Spec);
    write(second);
    cluster.pass(30);
    const paused = await cluster.api.call(
      'POST',
      `/shoal/services/shop_web/pause?version=${service('web').Version!.Index}`,
    );
    assert.equal(paused.status, 200, paused.text);
    await stack('deploy', '-d');
    assert.notEqual(service('web').UpdateStatus?.State, 'paused');
    assert.match(service('web').PreviousSpec!.TaskTemplate!.ContainerSpec!.Image, /^web:1@/);
  });

  it('run a job again with a changed stack, and not with the same', async () => {
    const services = (tag: number) =>
      `migrate: {image: migrate}, web: {image: "web:${tag}", depends_on: {migrate: {condition: service_completed_successfully}}}`;
    await deploy(services(1));
    await deployer.deployUnchanged();
    write(services(2));
    assert.match((await stack('diff')).out, /^~ service shop_migrate\n {2}is a job, and runs again\n/);
    assert.deepEqual((await deployer.deploy()).tasks, ['start shop_migrate.0', 'start shop_web.1', 'stop shop_web.1']);
  });

  it('run a job again that has failed', async () => {
    write(`once: {image: "${brokenImage}", restart: "no", deploy: {mode: replicated-job}}`);
    await stack('deploy', '-d');
    cluster.settle();
    assert.match((await stack('diff')).out, /is a job, and runs again/);
    await stack('deploy', '-d');
    assert.equal(service('once').JobStatus?.JobIteration?.Index, 1);
  });

  it('replace a service that becomes a job', async () => {
    await deploy('once: {image: app}');
    write('once: {image: app, deploy: {mode: replicated-job}}');
    assert.match((await stack('diff')).out, /^± service shop_once\n {2}is removed and recreated/);
    assert.deepEqual((await deployer.deploy()).tasks, ['start shop_once.0', 'stop shop_once.1']);
  });

  it('let a scheduled run go on, also when its service gets a label', async () => {
    await deploy(scheduled);
    assert.ok(await startRun());
    await deployer.deployUnchanged();
    const { objects, tasks } = await deploy(scheduled.replace('{shoal', '{team: a, shoal'));
    assert.deepEqual([objects, tasks], [['update service shop_backup'], []]);
  });

  it('say that a run is interrupted by the update of a service whose volumes it has', async () => {
    const services = (tag: number) =>
      `db: {image: "db:${tag}"}, ${scheduled.replace('deploy', 'volumes_from: [db], deploy')}`;
    await deploy(services(1));
    assert.ok(await startRun());
    assert.ok((await deploy(services(2))).tasks.includes('stop shop_backup.0'));
  });

  it('let the run of a service with the labels of swarm-cronjob go on', async () => {
    const labels = '{swarm.cronjob.enable: "true", swarm.cronjob.schedule: "0 3 * * *", swarm.cronjob.replicas: "1"}';
    await deploy(`backup: {image: backup, restart: "no", deploy: {replicas: 0, labels: ${labels}}}`);
    assert.ok(await startRun());
    await deployer.deployUnchanged();
  });

  it('let such a run go on if the file only leaves out a default', async () => {
    const labels = '{swarm.cronjob.enable: "true", swarm.cronjob.schedule: "0 3 * * *", swarm.cronjob.replicas: "1"}';
    const backup = (update: string) =>
      `backup: {image: backup, restart: "no", deploy: {replicas: 0, labels: ${labels}, update_config: {${update}}}}`;
    await deploy(backup('failure_action: rollback, order: stop-first'));
    assert.ok(await startRun());
    const { objects, tasks } = await deploy(backup('failure_action: rollback'));
    assert.deepEqual([objects, tasks], [['update service shop_backup'], []]);
  });

  it('start no scheduled run when a service with a volume is pruned', async () => {
    await deploy(`${scheduled}, db: {image: db, volumes: ["data:/data"]}`, 'volumes: {data: {}}');
    assert.deepEqual((await deploy(scheduled, '', '--prune')).tasks, ['stop shop_db.1']);
  });

  it('give the port of a pruned service to a new one', async () => {
    await deploy('old: {image: web, ports: ["80:80"]}');
    assert.ok((await deploy('new: {image: web, ports: ["80:80"]}')).isRefused);
    assert.deepEqual((await deployer.deploy('--prune')).objects, [
      'create service shop_new',
      'remove service shop_old',
    ]);
  });

  it('are refused before the first change', async () => {
    await deploy('a: {image: "web:1"}, b: {image: web}');
    const refusals = {
      'mode change is not allowed': 'b: {image: web, deploy: {mode: global}}',
      "port '80' is already in use": 'b: {image: web, ports: ["80:80"]}, c: {image: web, ports: ["80:81"]}',
      'secret not found: missing': 'b: {image: web, secrets: [missing]}',
      'network shop_local cannot be used with services': 'b: {image: web, networks: [local]}',
    };
    for (const [reason, services] of Object.entries(refusals)) {
      const rest = 'secrets: {missing: {external: true}}\nnetworks: {local: {driver: weave}}';
      const { isRefused, warnings } = await deploy(`a: {image: "web:2"}, ${services}`, rest);
      assert.ok(isRefused && warnings.join().includes(reason), warnings.join());
    }
  });

  it('know that new services take room from each other', async () => {
    const large = '{image: app, deploy: {replicas: 2, resources: {reservations: {memory: 5G}}}}';
    const { tasks } = await deploy(`a: ${large}, b: ${large}`);
    assert.deepEqual(tasks, ['start shop_a.1', 'start shop_a.2', 'start shop_b.1', 'wait shop_b.2']);
  });

  it('give a service a fixed address on a new network', async () => {
    const networks = 'networks: {lan: {ipam: {config: [{subnet: 10.9.0.0/24}]}}}';
    const { tasks } = await deploy('web: {image: web, networks: {lan: {ipv4_address: 10.9.0.20}}}', networks);
    assert.deepEqual(tasks, ['start shop_web.1']);
  });

  it('restart unchanged services that follow a changed one, whatever their restart policy', async () => {
    const services = (tag: number) => `vpn: {image: "vpn:${tag}"},
  app: {image: app, depends_on: {vpn: {condition: service_started, restart: true}}},
  beside: {image: app, network_mode: "service:vpn", restart: "no"}`;
    await deploy(services(1));
    const { objects, tasks } = await deploy(services(2));
    assert.deepEqual(objects, ['update service shop_vpn']);
    assert.deepEqual(
      tasks,
      ['start', 'stop'].flatMap((what) => ['app', 'beside', 'vpn'].map((name) => `${what} shop_${name}.1`)),
    );
  });

  it('change the labels of a config, make it a template, and remove versions that nothing leads back to', async () => {
    const deployConfig = async (keys: string) =>
      (await deploy('web: {image: web, configs: [page]}', `configs: {page: {${keys}}}`)).objects;
    await deployConfig('content: a');
    assert.deepEqual(await deployConfig('content: a, labels: {b: c}'), ['update config shop_page']);
    const updates = ['update config shop_page', 'update service shop_web'];
    assert.deepEqual(await deployConfig('content: a, template_driver: golang'), updates);
    assert.equal(cluster.store.byName('Config', 'shop_page')?.Spec?.Templating?.Name, 'golang');
    for (let version = 4; version <= 12; version++) await deployConfig(`content: v${version}`);
    assert.deepEqual(await deployConfig('content: c'), ['remove config shop_page.1', ...updates]);
  });

  it('warn that a network is not what the file says', async () => {
    const web = 'web: {image: web}';
    const networks =
      'networks: {default: {attachable: true, driver_opts: {com.docker.network.driver.mtu: "1400"}, ipam: {config: [{subnet: 10.9.0.0/24}]}}}';
    await deploy(web, networks);
    assert.deepEqual((await deployer.deploy()).warnings, []);
    const { objects, warnings } = await deploy(web, networks.replace('attachable', 'internal').replace('10.9', '10.8'));
    assert.deepEqual(objects, []);
    assert.match(
      warnings.join(),
      /^network shop_default stays as it is, and differs from the file in internal, attachable, ipam:/,
    );
  });

  it('store a new registry login of an unchanged service', async () => {
    write('web: {image: web}');
    const withLogin = (password: string, ...flags: string[]) => {
      const auths = { 'https://index.docker.io/v1/': { auth: Buffer.from(`me:${password}`).toString('base64') } };
      deployer.write({ 'config.json': JSON.stringify({ auths }) });
      const { folder } = cluster.api;
      const command = ['stack', ...flags, '--with-registry-auth', '-c', deployer.file, 'shop'];
      return cli(cluster, command, { folder, env: { DOCKER_CONFIG: folder } });
    };
    await withLogin('first', 'deploy', '-d');
    assert.equal((await withLogin('first', 'diff')).out, 'No changes.\n');
    assert.match((await withLogin('second', 'diff')).out, /~ RegistryAuth: "earlier login" -> "new login"\n/);
    await withLogin('second', 'deploy', '-d');
    assert.match(Buffer.from(service('web').RegistryAuth, 'base64').toString(), /second/);
  });

  it('see a tag that was pushed again, as `stack diff` does', async () => {
    await deploy('web: {image: web}');
    cluster.pushes++;
    assert.match((await stack('diff')).out, /~ TaskTemplate.ContainerSpec.Image: /);
    assert.equal((await stack('diff', '--resolve-image=never')).out, 'No changes.\n');
  });

  it('name the builds whose outcome nobody knows yet', async () => {
    await deploy('web: {image: shop-web}');
    deployer.write({ Dockerfile: 'FROM scratch' });
    write('web: {build: .}');
    assert.match((await stack('deploy', '--dry-run')).out, /^\* image shop_web\n {2}is built first; [^\n]*\n$/);
  });

  it('go on when another program has written a service meanwhile', async () => {
    await deploy('a: {image: "web:1"}, b: {image: "web:1"}');
    const { backend } = cluster.api;
    backend.beforePropose = () => {
      backend.beforePropose = undefined;
      const b = service('b');
      const Spec = { ...b.Spec, TaskTemplate: { ...b.Spec!.TaskTemplate, ForceUpdate: 7 } };
      backend.commit({ Operations: [{ Action: 'update', Service: { ...b, Spec } }] });
    };
    write('a: {image: "web:2"}, b: {image: "web:2"}');
    assert.equal((await stack('deploy', '-d')).code, 0);
    const { ForceUpdate, ContainerSpec } = service('b').Spec!.TaskTemplate!;
    assert.deepEqual([ForceUpdate, ContainerSpec!.Image.split('@')[0]], [7, 'web:2']);
  });

  it('fail for as long as replicas run different images', async () => {
    const web = (tag: number) => `web: {image: "web:${tag}", pull_policy: always, deploy: {replicas: 2}}`;
    const deployAndSettle = async (services: string) => {
      write(services);
      await stack('deploy', '-d', '--resolve-image=never');
      cluster.settle();
      return service('web').UpdateStatus?.State;
    };
    await deployAndSettle(web(1));
    cluster.imageOf = ({ Slot }) => `linux/amd64 ${Slot}`;
    assert.equal(await deployAndSettle(web(2)), 'paused');
    assert.equal(await deployAndSettle(web(2)), 'paused');
    const line = ['stack', 'deploy', '-c', deployer.file, '--resolve-image=never', 'shop'];
    const { code, err } = await cli(cluster, line, { folder: cluster.api.folder, onSleep: () => cluster.pass(1) });
    assert.equal(code, 1);
    assert.match(err, /different images named web:2/);
    cluster.imageOf = () => 'linux/amd64 1';
    assert.equal(await deployAndSettle(web(3)), 'completed');
  });

  it('look the name of a local image up again only with --resolve-image=always', async () => {
    await deploy('web: {image: "local:1"}');
    cluster.pushes++;
    assert.deepEqual((await deployer.deploy('--resolve-image=changed')).objects, []);
    assert.deepEqual((await deployer.deploy()).objects, ['update service shop_web']);
  });

  const runAgainst = async (routes: Record<string, Answer>, commands = ['deploy -d', 'diff']) => {
    const daemon = await startFakeDaemon({ 'GET /services': [], 'GET /networks': [], ...routes });
    write('web: {image: web}');
    const run = (...words: string[]) =>
      deployer.shoal('-H', daemon.host, 'stack', ...words, '--resolve-image=never', '-c', deployer.file, 'shop');
    const results = [];
    for (const command of commands) results.push(await run(...command.split(' ')));
    await daemon.close();
    return { results, sent: daemon.requests.filter(({ method }) => method !== 'GET') };
  };

  it('name a proxy that refuses the size of the request', async () => {
    const { results } = await runAgainst({
      'GET /shoal/stacks/shop/history': {},
      'POST /shoal/stacks/shop/deploy': new ErrorResponse(413, 'Request Entity Too Large'),
    });
    for (const { code, err } of results) assert.match(`${code} ${err}`, /^1 the stack is too large for a proxy/);
  });

  it('send nothing to a Docker Engine, and say what it is', async () => {
    for (const status of [404, 400]) {
      const { results, sent } = await runAgainst({ 'GET /shoal/*': new ErrorResponse(status, 'no') });
      for (const { code, err } of results) assert.match(`${code} ${err}`, /^1 .*it is a Docker Engine/s);
      assert.deepEqual(sent, []);
    }
  });
});
