import assert from 'node:assert/strict';
import { join } from 'node:path';
import { internalHostsOf } from '../../../../src/features/https/publishing/internal-hosts.js';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import { timeLimit_ms } from '../../../../src/features/volume-data/backups/runs.js';
import { tryRun } from '../../../../src/lab/run.js';
import { defaultsFields, newestDefaults } from '../../../../src/model/defaults/versions.js';
import { levelLabel } from '../../../../src/model/feature-level.js';
import { packageRoot } from '../../../../src/model/package-root.js';
import { httpTargetsOf } from '../../../../src/model/service/http-backends.js';
import { NetworkTable } from '../../../../src/network/routes/network-table.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { UpgradedCluster } from '../../../helpers/deployments/upgraded-cluster.js';
import { localNodeID } from '../../../helpers/memory-backend.js';

describe('the settings of a cluster of 0.3', () => {
  let cluster: UpgradedCluster;
  beforeEach(async () => {
    cluster = await UpgradedCluster.from('0.3');
  });
  afterEach(() => cluster.api.stop());
  const outdated = async () =>
    Object.values(await cluster.settings()).flatMap((one) =>
      one.Value === one.Latest && !one.Exceptions ? [] : one.Name,
    );
  const site = '--http-host shop.internal --http-port 80';

  it('are listed with their value, its source and the newest default', async () => {
    await cluster.run('swarm update --volume-on-loss wait');
    const out = await cluster.run('swarm settings');
    assert.match(out, /^task-ports +open +defaults 0\.3 +closed$/m);
    assert.match(out, /^volume-prune-protection +on +--volume-on-loss +on$/m);
    const { Value, Source, Latest } = (await cluster.settings())['connection-hold']!;
    assert.deepEqual([Value, Source, Latest], ['0s', 'default', '2m']);
  });

  it('take one line of a status that succeeds, until its command has adopted the newest defaults', async () => {
    const status = await cluster.run('status');
    assert.equal(status.split('\n').filter((line) => /defaults/i.test(line)).length, 1);
    assert.equal((await cluster.follow(status)).code, 0);
    assert.deepEqual(await outdated(), []);
    assert.doesNotMatch(await cluster.run('status'), /defaults/i);
    assert.match((await cluster.adopt('', { input: '' })).out, /Nothing to change/);
  });

  it('have status name a service whose bind mount is at risk, until its command has pinned it', async () => {
    for (const { ID } of cluster.store.list('Node')) cluster.hostFiles.set(ID, '/mnt/nfs', 'shared');
    await cluster.create('db', '--mount type=bind,source=/srv/db,target=/data');
    await cluster.create('media', '--mount type=bind,source=/mnt/nfs,target=/data');
    await cluster.create('fixed', '--mount type=bind,source=/srv/x,target=/data --constraint node.hostname==node1');
    const status = await cluster.run('status');
    assert.deepEqual(status.match(/\w+(?= can start on another node)/g), ['db']);
    await cluster.follow(status, 'swarm update');
    assert.doesNotMatch(await cluster.run('status'), /bind mount/);
  });

  it('stay after a dry run, which names the services, and without a yes', async () => {
    await cluster.create('web', '-p 8080:80');
    await cluster.create('queue');
    const before = cluster.store.cluster();
    assert.match(
      (await cluster.adopt('--dry-run')).out,
      /connection-hold: 0s -> 2m {2}\(web\).*one at a time.*\n {2}web\n\n/s,
    );
    assert.equal(JSON.parse((await cluster.adopt('--dry-run=json')).out).To, newestDefaults);
    for (const input of ['n\n', ''])
      assert.match((await cluster.adopt('', { input })).err, /Nothing was changed.*--yes/);
    assert.equal(cluster.store.cluster(), before);
  });

  it('stay if the cluster changes between the plan and the answer', async () => {
    const { err } = await cluster.adopt('', { onOutput: () => cluster.setCluster({}) });
    assert.match(err, /has changed since this plan/);
    assert.equal(cluster.store.cluster()!.Defaults, undefined);
  });

  it('keep the value of a flag, until the printed command removes it', async () => {
    await cluster.run('swarm update --log-rotation off');
    const { out } = await cluster.adopt('--image-expiry builds');
    assert.deepEqual(await outdated(), ['log-rotation', 'image-expiry']);
    await cluster.follow(out, 'swarm update --log-rotation');
    assert.deepEqual(await outdated(), ['image-expiry']);
  });

  it('restrict the tunnel to nodes only once the owner has checked those behind NAT', async () => {
    const { backend } = cluster.api;
    const Description = { Hostname: 'rented', HostNetwork: { Addresses: ['192.168.0.5'] } };
    backend.addNode(
      { ID: 'rented', Number: 9, Description, Status: { Addr: '203.0.113.5' }, Spec: { Role: 'worker' } },
      '',
    );
    const table = new NetworkTable(cluster.store);
    cluster.store.watch((commit) => void table.applyCommit(commit));
    const { out } = await cluster.adopt('--yes', { input: '' });
    assert.match(out, /behind NAT: rented/);
    assert.equal(table.peers.get('rented')!.AcceptsOnlyNodes, undefined);
    await cluster.follow(out, 'swarm update --defaults');
    assert.equal(table.peers.get('rented')!.AcceptsOnlyNodes, true);
  });

  it('that need preparation are left out until the printed command confirms them', async () => {
    await cluster.create('web', site);
    await cluster.run('notify add pager --format webhook --url http://pager.test/');
    const { out, code } = await cluster.adopt('--yes', { input: '' });
    assert.deepEqual([code, await outdated()], [0, ['firewall-match', 'outbound-proxy', 'http-proxy-subnet']]);
    assert.match(await cluster.run('swarm settings'), /firewall-match +task-port +kept.*DOCKER-USER/s);
    assert.match((await cluster.shoal('status')).out, /3 settings have a newer default/);
    await cluster.follow(out, 'swarm update --defaults');
    assert.deepEqual(await outdated(), []);
  });

  it('that need preparation are changed by their own flag, with a warning', async () => {
    await cluster.create('web', site);
    assert.match(await cluster.run('swarm update --firewall-match published-port'), /DOCKER-USER/);
    assert.equal((await cluster.settings())['firewall-match']!.Value, 'published-port');
  });

  it('that need preparation stay when a client erases their override, under the newest defaults', async () => {
    await cluster.adopt('--firewall-match task-port');
    await cluster.create('web', site);
    const said = await cluster.follow('shoal swarm update --firewall-match ""');
    assert.deepEqual(await outdated(), ['firewall-match']);
    await cluster.follow(said.err, 'swarm update --confirm');
    assert.deepEqual(await outdated(), []);
  });

  it('keep the anonymous volume of a removed service', async () => {
    await cluster.adopt();
    await cluster.create('db', '--volume-copies 1 --mount source=files,target=/files');
    cluster.addAnonymousVolume('db');
    await cluster.run('service rm db');
    assert.match((await cluster.shoal('swarm update --volume-anonymous discard')).err, /was not changed.*services db/);
  });

  it('that need preparation refuse their own flag until it is confirmed, under the newest defaults', async () => {
    await cluster.create('web', site);
    await cluster.adopt();
    const { err } = await cluster.shoal('swarm update --firewall-match published-port');
    assert.match(err, /was not changed.*DOCKER-USER/);
    await cluster.follow(err);
    await cluster.follow('shoal swarm update --firewall-match ""');
    assert.deepEqual(await outdated(), ['http-proxy-subnet']);
  });

  it('survive a client that sends a specification without labels', async () => {
    await cluster.create('web', site);
    await cluster.adopt();
    const before = await cluster.settings();
    const path = `/swarm/update?version=${cluster.store.cluster()!.Version!.Index}`;
    assert.equal((await cluster.api.call('POST', path, { Name: 'default', Labels: {} })).status, 200);
    assert.deepEqual(await cluster.settings(), before);
  });

  it('never give the proxy the subnet of a network', async () => {
    await cluster.run('network create -d overlay --subnet 10.253.83.0/24 taken');
    await cluster.create('web', site);
    assert.match((await cluster.adopt()).out, /http-proxy-subnet stays "off".*network taken/);
    for (const flag of ['--confirm http-proxy-subnet', '--http-proxy-subnet 10.253.83.0/24'])
      assert.match((await cluster.shoal(`swarm update ${flag}`)).err, /was not changed.*network taken/);
    assert.equal((await cluster.settings())['http-proxy-subnet']!.Value, 'off');
  });

  for (const way of ['--defaults', 'their own flags']) {
    const change = async (flag: string) => {
      const { code, out, err } = await (way === '--defaults' ? cluster.adopt() : cluster.shoal(`swarm update ${flag}`));
      assert.equal(code, 0, err);
      cluster.pass(2);
      return out + err;
    };

    it(`changed by ${way} move no route that works, but one whose port is wrong`, async () => {
      await cluster.create('broken', '--http-host broken.internal');
      cluster.report({ State: 'running', Listening: { Ports: [8080], Closed: [80] } });
      await cluster.create('web', '--http-host shop.internal');
      assert.match(await change('--http-default-port exposed'), /stays "fixed" for web\./);
      await cluster.create('later', '--http-host later.internal');
      cluster.report({ State: 'running', ImagePorts: { Ports: [8080] } });
      const ports = ['web', 'broken', 'later'].map((name) => httpTargetsOf(cluster.running(name)[0]!)[0]);
      assert.deepEqual(ports, [80, 8080, 8080]);
      await cluster.run('service update -d --http-port 80 web');
      await cluster.adopt();
      assert.equal((await cluster.settings())['http-default-port']!.Exceptions, '');
    });

    it(`changed by ${way} leave a hostname with an allow list to external DNS until that is confirmed`, async () => {
      await cluster.create('web', site);
      await cluster.create('admin', '--http-host admin.office.internal --http-port 80 --http-allow 192.0.2.0/24');
      await cluster.create('any', '--http-host *.office.internal --http-port 80');
      const internal = () => internalHostsOf(cluster.store, httpRoutesOf(cluster.store)).map(({ Name }) => Name);
      const said = await change('--http-internal-dns on');
      assert.deepEqual(internal(), ['shop.internal']);
      await cluster.follow(said, 'swarm update --confirm');
      assert.deepEqual(internal(), ['*.office.internal', 'admin.office.internal', 'shop.internal']);
    });

    it(`changed by ${way} give no backup a timeout that it would exceed`, async () => {
      await cluster.create('photos');
      const at = (hours: number) => new Date(cluster.clock.now() + hours * 3_600_000).toISOString();
      const Last = { StartedAt: at(-13), EndedAt: at(0) };
      const VolumeBackup = { ID: 'b', ServiceName: 'photos', Last, LastGood: Last };
      cluster.api.backend.commit({ Operations: [{ Action: 'create', VolumeBackup }] });
      const record = cluster.store.get('VolumeBackup', 'b')!;
      assert.match(await change('--volume-backup-timeout 12h'), /stays "0s" for photos.*13 h/);
      const limits = ['photos', 'other'].map((ServiceName) => timeLimit_ms(cluster.store, { ...record, ServiceName }));
      assert.deepEqual(limits, [0, 12 * 3_600_000]);
    });
  }

  it('keep the exception of a removed service for its next deployment', async () => {
    await cluster.create('web', '--http-host shop.internal');
    const { out } = await cluster.adopt();
    await cluster.run('service rm web');
    await cluster.follow(out, 'swarm update --defaults');
    assert.equal((await cluster.settings())['http-default-port']!.Exceptions, 'web=fixed');
  });

  it('go back to an earlier version without the values that waiting tasks and internal hostnames need', async () => {
    await cluster.adopt();
    await cluster.create('db', `${site} --mount source=files,target=/files`);
    await cluster.run(`node update --availability drain ${cluster.running('db')[0]!.NodeID}`);
    const { out } = await cluster.follow('shoal swarm update --defaults 0.3');
    assert.match(out, /volume-on-loss stays "wait"\. Tasks of db wait.*http-internal-dns stays "on"/s);
  });

  it('go back to an earlier version, but a service keeps its anonymous volume', async () => {
    await cluster.adopt();
    await cluster.create('db', '--volume-copies 1 --mount source=files,target=/files');
    const volume = cluster.addAnonymousVolume('db');
    assert.match((await cluster.follow('shoal swarm update --defaults 0.3')).out, /stays "keep" for db/);
    assert.equal((await cluster.settings())['volume-anonymous']!.Value, 'discard');
    assert.match(
      await cluster.run('swarm update --confirm volume-anonymous --dry-run'),
      /keep -> discard.*for db too.*lose the data/s,
    );
    cluster.pass(5);
    await cluster.change('service restart -d db');
    assert.equal(cluster.running('db')[0]!.KeptVolumes?.Mounts[0]?.Source, volume);
  });

  it('let a restart look the tag up again, until the newest defaults keep the image', async () => {
    await cluster.create('web', '--no-resolve-image');
    const buildAfter = async (command: string, build: string) => {
      cluster.push('1', build);
      await cluster.run(`service ${command} -d web`);
      return cluster.started.at(-1);
    };
    assert.equal(await buildAfter('restart', 'second'), 'second');
    await cluster.adopt();
    assert.equal(await buildAfter('restart', 'third'), 'second');
    assert.equal(await buildAfter('update --force', 'fourth'), 'fourth');
  });

  it('that only keep old behaviour have their flags at the end of the help', async () => {
    const { stdout } = await tryRun(join(packageRoot(), 'bin/shoal'), ['swarm', 'update', '--help']);
    assert.match(stdout, /--max-snapshots.*\nBehaviour of earlier versions:.*--task-ports/s);
  });

  it('name what is wrong with a version, a confirmation or another flag', async () => {
    for (const [flags, error] of [
      ['--yes', /--yes needs --defaults/],
      ['--defaults 9.9', /expected latest, or one of 0\.1, 0\.3, 0\.4/],
      ['--defaults latest --confirm firewall', /cannot confirm "firewall"/],
      ['--defaults latest --autolock', /--autolock cannot be combined/],
    ] as const)
      assert.match((await cluster.shoal(`swarm update ${flags}`)).err, error);
  });
});

describe('a cluster with a manager of 0.4.0', () => {
  let api: ApiFixture;
  afterEach(() => api.stop());

  it('lists its settings, and names the manager that holds the newest defaults back', async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster(5);
    api.backend.commit({
      Operations: [{ Action: 'update', Cluster: { ...api.backend.view.cluster(), ...defaultsFields('0.4') } }],
    });
    const Description = { Hostname: 'old', Engine: { Labels: { [levelLabel]: '5' } } };
    api.backend.addNode({ ID: `${localNodeID}2`, Description, Spec: { Role: 'manager' } }, '');
    const shoal = (line: string) => cli({ host: `unix://${api.socket}` }, line.split(' '));
    assert.match((await shoal('swarm settings')).out, /^task-ports +closed +defaults 0\.4/m);
    assert.match((await shoal('status')).out, /once all managers are upgraded/);
    assert.match((await shoal('swarm update --defaults latest --yes')).err, /on all managers: upgrade .*old first/);
  });
});

describe('swarm init --defaults', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
  });
  afterEach(() => api.stop());
  const init = (...flags: string[]) => cli({ host: `unix://${api.socket}` }, ['swarm', 'init', '--defaults', ...flags]);

  it('takes the number of a release', async () => {
    assert.equal((await init('0.4.0')).code, 0);
    assert.match(JSON.stringify(api.backend.calls), /"defaults":"0\.4"/);
  });

  it('is refused for a forced new cluster, which keeps its state', async () => {
    assert.match((await init('0.4', '--force-new-cluster')).err, /keeps its defaults/);
  });
});
