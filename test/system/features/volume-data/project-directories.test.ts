import assert from 'node:assert/strict';
import { backupCheckController } from '../../../../src/features/volume-data/backups/verification/controller.js';
import { withCurrentAliases } from '../../../../src/features/volume-data/mounts/aliased-volumes.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import { splitWords } from '../../../../src/model/shell-words.js';
import type { HostPathInit } from '../../../../src/model/types.js';
import { directoryVolumeName, isInStackDirectory } from '../../../../src/model/volume/aliases.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { mounting } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const project = '/home/me/shop';
const bind = (name: string) => ({ Type: 'bind', Source: `${project}/${name}`, Target: `/${name}` });
const relative = (...names: string[]) => ({
  'shoal.project.paths': JSON.stringify(Object.fromEntries(names.map((name) => [`/${name}`, `./${name}`]))),
});
const volume = { Type: 'volume', Source: 'shop_data', Target: '/db' };
const failover = { 'shoal.volume.copies': '1', 'shoal.volume.failover': 'auto' };

describe('the bind mounts of a project', () => {
  let api: BackupCluster;
  const random = seededRandom(2);
  beforeEach(async () => {
    api = await new BackupCluster().start();
  });
  afterEach(() => api.stop());

  function lead(): void {
    for (let plans = 0; plans < 5; plans++) {
      for (const transaction of new MountController().plan(api.backend.view, api.now, random).transactions)
        api.backend.commit(transaction);
      api.lead();
    }
  }

  async function runApp(Mounts: object[], labels: object, found: Record<string, HostPathInit> = {}): Promise<void> {
    const { Name, Labels } = mounting('shop_app', 'shop', {});
    const spec = {
      Name,
      Labels: { ...Labels, ...labels },
      TaskTemplate: { ContainerSpec: { Image: 'lab/bb', Mounts } },
    };
    const { status, text } = await api.deploy(spec);
    assert.equal(status, 201, text);
    const Paths = Object.entries(found).map(([name, report]) => ({ ...report, Path: `${project}/${name}` }));
    api.commit({ Action: 'create', NodePaths: { ID: 'n2', NodeName: 'node2', Paths } });
    api.addTask('shop_app', 'node2');
    lead();
  }

  describe('with other data on a second node', () => {
    const Path = `${project}/data`;
    const split = async () =>
      (await api.problems()).find(({ Code, Message }) => Code === 'volume-split' && Message!.startsWith('shop_app'));
    const home = () => api.backend.view.get('VolumeLocation', `${directoryVolumeName(Path)}/shop_app.1`)!.NodeID;
    const constraints = () =>
      api.backend.view.byName('Service', 'shop_app')!.Spec!.TaskTemplate!.Placement!.Constraints;
    async function run(command: string): Promise<void> {
      const { code, err } = await api.shoal(argumentsIn(command).join(' '));
      assert.equal(code, 0, err);
    }
    beforeEach(async () => {
      await runApp([bind('data')], relative('data'), { data: { Kind: 'directory', Fingerprint: 'new' } });
      const Paths = [{ Path, Kind: 'directory' as const, Fingerprint: 'old' }];
      api.commit({ Action: 'create', NodePaths: { ID: 'n3', NodeName: 'node3', Paths } });
    });

    it('are named by the status, until the suggested command keeps the copy in use', async () => {
      assert.match((await api.shoal('status')).out, /\/home\/me\/shop\/data is in use on node2, and unused on node3/);
      await run((await split())!.Remedy!);
      assert.deepEqual([await split(), home(), constraints()], [undefined, 'n2', ['node.id==n2']]);
    });

    it('are released for the other node by the suggested commands', async () => {
      for (const command of (await split())!.Command!.split(' && ')) await run(command);
      assert.deepEqual([await split(), home(), constraints()], [undefined, '', ['node.id==n3']]);
    });

    it('are not named during and after a move to that node', async () => {
      await run('shoal volume move -d ./data node3');
      assert.equal(await split(), undefined);
      api.fill();
      api.complete();
      assert.deepEqual([await split(), home()], [undefined, 'n3']);
    });
  });

  it('are backed up if they are directories or data files, and named if they have other data', async () => {
    const found = {
      data: { Kind: 'directory' },
      conf: { Kind: 'file' },
      sqlite: { Kind: 'data-file' },
      restic: { Kind: 'directory' },
      link: { Kind: 'directory', IsLinked: true },
    } as const;
    const names = Object.keys(found);
    await runApp(
      names.map(bind),
      { ...relative(...names), ...backupLabelsOf({ repository: `${project}/restic` }) },
      found,
    );
    await api.shoal('volume backup -d ./data/');
    const { out } = await api.shoal('status');
    assert.deepEqual(
      api.records[0]!.Volumes,
      ['data', 'sqlite'].map((name) => directoryVolumeName(`${project}/${name}`)),
    );
    assert.deepEqual(out.match(/(?<=leaves out )\S+/g), ['/restic', '/link'], out);
    assert.match((await api.shoal('volume backup ./other')).err, /no stack has a project directory/);
  });

  it('are not shared with a second stack from the same directory, unless their path is absolute', async () => {
    await runApp([bind('data')], relative('data'), { data: { Kind: 'directory' } });
    const { Name, Labels } = mounting('staging_app', 'staging', {});
    const TaskTemplate = { ContainerSpec: { Image: 'lab/other', Mounts: [bind('data')] } };
    const create = (labels: object) =>
      api.call(
        'POST',
        '/services/create',
        { Name, Labels: { ...Labels, ...labels }, TaskTemplate },
        { 'Shoal-Data-Loss': 'refuse' },
      );
    assert.match(
      (await create(relative('data'))).body.message,
      /staging_app and shop_app can both write to \/home\/me\/shop\/data.*\n.*a volume of its own/,
    );
    assert.equal((await create({})).status, 201);
    const inner = {
      Name,
      Labels: { ...Labels, ...relative('data/db') },
      TaskTemplate: { ContainerSpec: { Image: 'lab/other', Mounts: [bind('data/db')] } },
    };
    assert.match((await api.deploy(inner)).text, /can both write to/);
  });

  it('are backed up for a renamed stack, once the former one is removed', async () => {
    await api.addSecret('word');
    await api.shoal('swarm update --backup @daily --backup-repository /mnt/b --backup-password word');
    await runApp([bind('data')], relative('data'), { data: { Kind: 'directory' } });
    await api.shoal('stack rm shop');
    lead();
    const { Name, Labels } = mounting('store_app', 'store', {});
    const TaskTemplate = { ContainerSpec: { Image: 'lab/bb', Mounts: [bind('data')] } };
    const spec = { Name, Labels: { ...Labels, ...relative('data') }, TaskTemplate };
    await api.deploy(spec);
    api.addTask('store_app', 'node2');
    lead();
    const record = api.records.find(({ ServiceName }) => ServiceName === 'store_app');
    assert.deepEqual(record?.Volumes, [directoryVolumeName(`${project}/data`)]);
  });

  for (const schedule of ['service', 'cluster'])
    it(`are in the status if they are data files that the backups of the ${schedule} leave out`, async () => {
      await api.addSecret('word');
      if (schedule === 'cluster')
        await api.shoal('swarm update --backup @daily --backup-repository /mnt/b --backup-password word');
      const labels = { ...relative('data', 'db'), ...(schedule === 'service' && backupLabelsOf({})) };
      await runApp([bind('data'), bind('db')], labels, { db: { Kind: 'data-file', IsLinked: true } });
      assert.match((await api.shoal('status')).out, /is incomplete.*leaves out .db of shop_app: .*symbolic link/s);
      const { err } = await api.shoal('service update -d --label-add shoal.volume.backup.exclude=/db shop_app');
      assert.doesNotMatch((await api.shoal('status')).out, /incomplete/, err);
    });

  it('are in the status if they are SQLite databases, whose journals no backup has', async () => {
    await api.addSecret('word');
    await runApp(
      [bind('db')],
      { ...relative('db'), ...backupLabelsOf({}) },
      { db: { Kind: 'data-file', IsSQLite: true } },
    );
    assert.match((await api.shoal('status')).out, /SQLite database \/db, but not its journal/);
    assert.match((await api.call('GET', '/shoal/volume-backups')).body.Defects.join(), /but not its journal/);
    await api.shoal('service update -d --label-add shoal.volume.backup.covers=/db shop_app');
    assert.doesNotMatch((await api.shoal('status')).out, /incomplete|inconsistent/);
  });

  it('are shown by their paths in errors and in the status', async () => {
    await runApp([bind('data')], relative('data'));
    for (const command of ['promote', 'discard', 'backup --cancel', 'move --cancel'])
      assert.match((await api.shoal(`volume ${command} ./data`)).err, /shop\/data/);
    await api.shoal('volume move -d ./data node3');
    api.fail(`no consistent state of ${directoryVolumeName(`${project}/data`)}`);
    assert.doesNotMatch((await api.shoal('status')).out, /dir\./);
    const [problem] = await api.problems();
    const { err } = await api.shoal(`${problem!.Command!.replace('shoal ', '')} -d`);
    assert.equal(api.change.Phase, 'waiting', err);
  });

  it('are shown by their paths in a test restore, and in the advice to accept a backup', async () => {
    await runApp([bind('data')], { ...relative('data'), ...backupLabelsOf() });
    const backUp = (Suspicion: string) =>
      api.shoalWithSteps('volume backup ./data', [
        lead,
        () => api.reportBackup({ Snapshots: [{ ID: 'ab', Suspicion }] }),
      ]);
    await backUp('');
    assert.match((await backUp('it shrank')).err, /--accept .*\/home\/me\/shop\/data$/m);
    for (const one of backupCheckController.plan(api.backend.view, api.now, random).transactions)
      api.backend.commit(one);
    const { Runs } = (await api.call('POST', '/shoal/volumes/shop_app/verify', {})).body;
    assert.equal(Runs[0].Subject, `${project}/data`);
  });

  it('are asked for if a removed service comes back with a mistyped path', async () => {
    await runApp([bind('data')], relative('data'));
    const { Source, Target } = bind('data');
    const Mounts = [{ Service: 'shop_app', Path: './data', Source, Target }];
    api.commit({ Action: 'create', StackProject: { ID: 'shop', Mounts, Sources: { './data': Source } } });
    await api.shoal('service rm shop_app');
    lead();
    const create = (name: string) =>
      api.shoal(
        `service create -d --no-resolve-image --name shop_app -l com.docker.stack.namespace=shop --mount type=bind,src=${project}/${name},dst=/data lab/bb`,
      );
    assert.match((await create('dta')).err, /was refused.*To keep it, leave \.\/data mounted at \/data/s);
    await api.shoal('trash empty');
    assert.match((await create('dta')).err, /was refused.*To keep it, mount \.\/data at \/data/s);
    assert.equal((await create('data')).code, 0);
  });

  it('are restored and backed up after their service is removed', async () => {
    await runApp([bind('data')], relative('data'));
    await api.shoal('service rm shop_app');
    lead();
    const name = directoryVolumeName(`${project}/data`);
    api.setSnapshots({ Series: `shop_app.1:${name}${api.here}`, Volumes: [name] });
    for (const command of ['backup -d', 'restore -df']) {
      const { code, err } = await api.shoal(
        `volume ${command} --repository ${bucket} --password-secret shop_key ./data`,
      );
      assert.equal(code, 0, err);
    }
    assert.equal(api.change.Volumes[0]!.Alias?.Directory, `${project}/data`);
  });

  it('are named as in the stack file when they are dropped, and stay on record as unused', async () => {
    await runApp([bind('data')], relative('data'));
    const drop = 'service update -d --mount-rm /data --label-rm shoal.project.paths shop_app';
    assert.match((await api.shoal(drop)).err, /leave \.\/data mounted at \/data/);
    const { code, err } = await api.shoal(drop.replace('-d', '-d --accept-data-loss'));
    assert.equal(code, 0, err);
    api.commit({ Action: 'remove', Kind: 'Task', ID: 'task1shop_app' });
    lead();
    assert.match((await api.shoal('volume ls')).out, /shop\/data +node2 .*Unused/);
    assert.equal((await api.shoal('service rollback -d shop_app')).code, 0);
    lead();
    assert.equal(
      api.backend.view.get('VolumeLocation', `${directoryVolumeName(`${project}/data`)}/shop_app.1`)?.NodeID,
      'n2',
    );
  });

  it('are named, like volumes, when their service is created again without them after it has left the trash', async () => {
    await runApp([bind('data')], relative('data'));
    await api.shoal('stack rm shop');
    await api.shoal('trash empty');
    lead();
    const create = 'service create -d --no-resolve-image --label com.docker.stack.namespace=shop';
    for (const [name, data] of [
      ['shop_app', './data'],
      ['shop_db', 'shop_data'],
    ])
      for (const flags of ['--dry-run --name', '--name']) {
        const { code, out, err } = await api.shoal(`${create} ${flags} ${name} lab/bb`);
        assert.deepEqual([code, (out + err).includes(`it stays in ${data} on node2`)], [0, true], out + err);
      }
  });

  it('stay one directory when the service with the outer mount is removed', async () => {
    await runApp([bind('data')], relative('data'));
    const { Name, Labels } = mounting('shop_job', 'shop', {});
    const inner = {
      Name,
      Labels: { ...Labels, ...relative('data/in') },
      TaskTemplate: { ContainerSpec: { Image: 'lab/bb', Mounts: [bind('data/in')] } },
    };
    await api.deploy(inner);
    api.addTask(Name, 'node2');
    await api.shoal('service rm shop_app');
    lead();
    const paths = [...api.backend.view.list('Volume')].flatMap(
      ({ Description }) => Description?.Alias?.ProjectPath ?? [],
    );
    assert.deepEqual(paths, ['./data']);
  });

  it('are not emptied on a node that may export them to another', () => {
    const Path = '/srv/shoal/shop/project/data';
    const work = complete('VolumeWork', {
      Action: 'set-aside',
      NodeID: 'n2',
      Volumes: [{ Alias: { Directory: Path, ProjectPath: './data' } }],
    });
    const isEmptied = () => isInStackDirectory(withCurrentAliases(api.backend.view, work).Volumes[0]!.Alias);
    assert.equal(isEmptied(), true);
    api.commit({ Action: 'create', NodePaths: { ID: 'n3', Paths: [{ Path, Kind: 'shared' }] } });
    assert.equal(isEmptied(), false);
  });

  it('do not move to a node that lacks a mounted file', async () => {
    await runApp([bind('data'), bind('conf')], relative('data', 'conf'), { conf: { Kind: 'file' } });
    assert.match((await api.shoal('volume move -d ./data node3')).err, /cannot run on node3: .*shop\/conf/);
  });

  it('without a copy block a promotion, until the owner runs the command that leaves them behind', async () => {
    await runApp([volume, bind('media')], {}, { media: { Kind: 'directory' } });
    const copy = { ID: 'copy', Purpose: 'standby' as const, Stack: 'shop', NodeID: 'n3', SourceNodeID: 'n2' };
    const Volumes = [{ Name: 'shop_data', Driver: 'local' }];
    api.commit({ Action: 'create', VolumeCopy: { ...copy, Volumes, StateAt: new Date(api.now).toISOString() } });
    api.observeNode('node2', { Status: { State: 'down' } });
    const { err } = await api.shoal('volume promote -d shop_data');
    const [, line = ''] = /without the data in \S+media.*\n *\$ (.*)/.exec((await api.shoal('status')).out) ?? [];
    const [confirmation = '', ...commands] = line.split(' && ');
    await api.shoal(splitWords(confirmation).slice(1).join(' '));
    assert.ok(err.includes(`without that data: ${commands[0]}`), err);
    for (const command of commands) await api.shoal(`${splitWords(command).slice(1).join(' ')} -d`);
    assert.equal(api.change.Kind, 'promotion');
  });

  it('without a copy are in the status of a service with automatic failover', async () => {
    await runApp([volume, bind('media')], failover);
    assert.match((await api.shoal('status')).out, /shop_app cannot fail over automatically\n.*includes \S+media/);
  });
});
