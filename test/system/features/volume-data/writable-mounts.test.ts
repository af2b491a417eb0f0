import assert from 'node:assert/strict';
import { backupsBeforeChange } from '../../../../src/features/volume-data/backups/before-change.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { implicitMounts, keptVolumesOf } from '../../../../src/manager/volumes/implicit-mounts.js';
import { followRejoinedNodes } from '../../../../src/manager/volumes/rejoined-nodes.js';
import { seededRandom } from '../../../../src/model/random.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { Problem } from '../../../../src/model/status/report.js';
import { anonymousVolumeName, directoryVolumeName, parseAnonymousName } from '../../../../src/model/volume/aliases.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { mounting } from '../../../helpers/reported-volumes.js';
import { itInFull } from '../../../helpers/seeds.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const [hex, stable] = ['a'.repeat(64), 'shop_db.1.anon.data.tables'];
const directory = directoryVolumeName('/srv/app');
const bind = { Type: 'bind', Source: '/srv/app', Target: '/files' };
const managed = { 'shoal.volume.directories': '/srv/app/' };

describe('writable mounts without a plain named volume', () => {
  let api: BackupCluster;
  let controller: MountController;
  let isConcerned: boolean;
  const random = seededRandom(2);
  beforeEach(async () => {
    api = await new BackupCluster().start();
    [controller, isConcerned] = [new MountController(), true];
    api.backend.manager()!.watch(({ changes }) => {
      for (const change of changes) if (controller.concerns(change, api.backend.view)) isConcerned = true;
    });
  });
  afterEach(() => api.stop());

  function lead(): void {
    for (let plans = 0; plans < 10; plans++) {
      const [transaction] = isConcerned ? controller.plan(api.backend.view, api.now, random).transactions : [];
      isConcerned = transaction !== undefined;
      if (transaction === undefined) return void api.lead();
      api.backend.commit(transaction);
    }
    assert.fail('the controller does not come to rest');
  }

  function addAnonymous(name = hex, TaskID = 'task1shop_db'): void {
    const Owner = { Stack: 'shop', ServiceName: 'shop_db', Slot: 1 };
    api.addVolume('node2', name, { Anonymous: { TaskID, Target: '/data/tables' } }, { Owner });
    lead();
  }

  function deployApp(Mounts: object[], labels: object, token = {}) {
    const { Name, Labels } = mounting('shop_app', 'shop', {});
    const spec = {
      Name,
      Labels: { ...Labels, ...labels },
      TaskTemplate: { ContainerSpec: { Image: 'lab/bb', Mounts } },
    };
    return api.deploy(spec, token);
  }

  async function runApp(mounts: object[], labels: object = {}) {
    const response = await deployApp(mounts, { ...backupLabelsOf(), ...labels }, { 'Shoal-Data-Loss': 'accept' });
    api.addTask('shop_app', 'node2');
    lead();
    return response;
  }

  /** What the next task of shop_db would mount on the node. */
  function keptOn(NodeID: string): string[] {
    const { view } = api.backend;
    const task = { ...view.get('Task', 'task1shop_db')!, NodeID };
    return keptVolumesOf(view, task, implicitMounts(view).get('shop_db') ?? []).map(({ Source }) => Source);
  }

  it('have names that tell all targets apart', () => {
    for (const target of ['/a/b', '/a.b', '/a_2eb', '/node_modules', '/données/a b'])
      assert.deepEqual(parseAnonymousName(anonymousVolumeName('db', 1, target)), { serviceName: 'db', target });
    assert.notEqual(directory, directoryVolumeName('/srv-app'));
  });

  it('are kept for the next task only from the start of a move, also if it fails', async () => {
    addAnonymous();
    assert.deepEqual(keptOn('n2'), []);
    await api.shoal(`volume move -d ${hex} node3`);
    lead();
    assert.deepEqual([api.change.Volumes.map(({ Name }) => Name), keptOn('n3')], [['shop_data', stable], [stable]]);
    api.fail('no room');
    lead();
    assert.deepEqual(keptOn('n2'), [hex]);
  });

  it('fail a backup that reads the anonymous volume of a former task', async () => {
    addAnonymous();
    await api.shoal(`volume backup -d --repository ${bucket} --password-secret shop_key shop_data`);
    lead();
    api.commit({ Action: 'create', Task: { ...api.backend.view.get('Task', 'task1shop_db'), ID: 'next' } });
    addAnonymous('b'.repeat(64), 'next');
    assert.match(api.records[0]!.Last!.Error, /a new task has started with an empty anonymous volume/);
  });

  async function backUpCluster(): Promise<string> {
    await Promise.all([api.addSecret('word'), api.addSecret('keys')]);
    const { err } = await api.shoal(
      `swarm update --backup @daily --backup-repository ${bucket} --backup-password word --backup-credentials keys`,
    );
    lead();
    return err;
  }

  itInFull("are kept by the cluster's backups, also for a rollback, until the service opts out", async () => {
    addAnonymous();
    await backUpCluster();
    for (const [command, kept] of [
      ['update --mount-add source=other,target=/data/tables', []],
      ['rollback', [hex]],
      ['update --volume-backup off', []],
    ] as const) {
      await api.shoal(`service ${command} --accept-data-loss -d shop_db`);
      lead();
      assert.deepEqual([keptOn('n2'), api.backend.view.volumeOn('n2', stable) !== undefined], [kept, true], command);
    }
  });

  itInFull('are in the status if they belong to another stack', async () => {
    await api.deploy(mounting('old_db', 'old', { Source: 'old_data' }));
    api.addVolume('node2', 'old_data', {}, { Owner: { Stack: 'old', ServiceName: 'old_db', Slot: 1 } });
    await deployApp([bind, { Type: 'volume', Source: 'old_data', Target: '/data' }], managed);
    api.addTask('shop_app', 'node2');
    await backUpCluster();
    assert.match((await api.shoal('status')).out, /leaves out \/data of shop_app: it belongs to another stack/);
  });

  it('are named by each operation that leaves them out, unlike sockets and read-only mounts', async () => {
    const nfs = { DriverConfig: { Name: 'local', Options: { type: 'nfs', device: ':/x' } } };
    const { text } = await runApp(
      [
        bind,
        { Type: 'volume', Source: 'shop_nfs', Target: '/nfs', VolumeOptions: nfs },
        { Type: 'volume', Source: 'shop_data', Target: '/data' },
        { Type: 'bind', Source: '/var/run/docker.sock', Target: '/socket' },
        { Type: 'bind', Source: '/etc/app', Target: '/config', ReadOnly: true },
      ],
      { 'shoal.volume.copies': '1', 'shoal.volume.unpinned': '/files' },
    );
    assert.match(text, /standby copy leaves out \/files/);
    api.setSnapshots({ Series: `shop_app.1:shop_data${api.here}` });
    const commands = ['restore --dry-run', 'move --dry-run', 'move -d'].map((one) => `volume ${one} shop_data`);
    for (const command of [...commands, 'node drain --dry-run node2', 'node drain -d node2']) {
      const { err } = await api.shoal(command);
      assert.deepEqual(err.match(/(?<=leaves out )\S+/g), ['/files', '/nfs'], `${command}: ${err}`);
    }
  });

  it('move a directory only if an admin names the source of a writable mount', async () => {
    await runApp([bind]);
    assert.match((await api.shoal('node drain -d node2')).err, /shop_app stops, and waits for node2/);
    assert.equal((await deployApp([bind], managed, await api.tokenOf('ci', 'operate', 'shop'))).status, 403);
    for (const path of ['/srv', '/srv/app/inner', '/', '/srv/../srv/app', 'app'])
      assert.equal((await deployApp([bind], { 'shoal.volume.directories': path })).status, 400, path);
    await deployApp([bind], managed);
    lead();
    assert.equal((await api.shoal('volume move --dry-run /srv/app node3')).code, 0);
  });

  it("get no backup command from a token while a project's paths are nested", async () => {
    const Sources = { './a': '/srv/shoal/shop/project/a', './a/b': '/srv/shoal/shop/project/a/b' };
    api.backend.commit({ Operations: [{ Action: 'create', StackProject: { ID: 'shop', Sources } }] });
    const mounts = Object.values(Sources).map((Source) => ({ ...bind, Source, Target: Source }));
    await runApp(mounts, {});
    const body = { Repository: bucket, PasswordSecret: 'shop_key', Command: 'ls' };
    const token = await api.tokenOf('ci', 'operate', 'shop');
    assert.match((await api.call('POST', '/shoal/volumes/shop_app/backup', body, token)).text, /are nested/);
  });

  it('are restored to a directory only if a label names it', async () => {
    api.setSnapshots({ Volumes: [directory] });
    const restore = () => api.shoal(`volume restore -d --repository ${bucket} --password-secret shop_key ${directory}`);
    assert.match((await restore()).err, /deploy the service with that label first/);
    await deployApp([bind], managed);
    await restore();
    assert.equal(api.change.Volumes[0]!.Alias?.Directory, '/srv/app');
  });

  itInFull(
    'are replaced only by those who write them, in their own stack, and are not read once their service is gone',
    async () => {
      await runApp([bind], managed);
      const token = await api.tokenOf('ci', 'operate', 'shop');
      api.setSnapshots({ Volumes: [directory] });
      const body = { Repository: bucket, PasswordSecret: 'shop_key' };
      const restore = async () =>
        (await api.call('POST', `/shoal/volumes/${directory}/restore?dryRun=true`, body, token)).text;
      assert.match(await restore(), /"Move"/);
      await api.deploy(mounting('blog_app', 'blog', { ...bind, Source: '/srv/app/blog' }));
      assert.match(await restore(), /a service outside your stacks uses needs the role admin/);
      await api.shoal('service rm blog_app');
      await deployApp([bind, { ...bind, Source: '/srv', Target: '/parent' }], managed);
      assert.match(await restore(), /whose parent one of your services mounts writable/);
      await deployApp(
        [
          { ...bind, ReadOnly: true },
          { Type: 'volume', Source: 'shop_other', Target: '/other' },
        ],
        managed,
      );
      assert.match(await restore(), /none of your services mounts writable needs the role admin/);
      await deployApp([bind], managed);
      const repository = `--repository ${bucket} --password-secret shop_key`;
      api.addVolume('node2', 'blog_data', {}, { Owner: { Stack: 'blog' } });
      api.setSnapshots({ Volumes: ['blog_data', directory], Stack: 'blog' });
      assert.match((await api.shoal(`volume restore -df ${repository} blog_data`)).err, /no service of the stack blog/);
      await api.shoal('service rm shop_app');
      lead();
      for (const command of [`backup -d ${repository}`, 'move -d'])
        assert.match((await api.shoal(`volume ${command} ${directory}`)).err, /no service has in its label/);
    },
  );

  itInFull("do not get a directory back by an operator's rollback, or by a volume of its name", async () => {
    const mounts = [bind, { Type: 'volume', Source: directory, Target: '/named' }];
    await runApp([bind], managed);
    await deployApp(mounts, { 'shoal.volume.unpinned': '/files', 'shoal.volume.directories': 'off' });
    lead();
    assert.equal(api.backend.view.volumeOn('n2', directory), undefined);
    const { Spec } = (await api.call('GET', '/services/shop_app')).body;
    assert.equal((await api.deploy(Spec, await api.tokenOf('all', 'operate'), '&rollback=previous')).status, 403);
  });

  itInFull('are awaited by a change that needs a backup', async () => {
    await backUpCluster();
    await deployApp([bind], {});
    api.addTask('shop_app', 'node2');
    lead();
    const { view } = api.backend;
    const awaited = () =>
      backupsBeforeChange(view, view.byName('Service', 'shop_app')!, {
        from_ms: api.now,
        now_ms: api.now,
        retry_ms: 1,
      });
    assert.deepEqual(awaited()?.operations[0]?.VolumeBackup?.Volumes, [directory]);
  });

  itInFull('continue the series of the named volumes, and have a history', async () => {
    addAnonymous();
    await api.label();
    api.leadAtNextTime();
    const { Series, Histories } = api.works[0]!.Backup!;
    assert.deepEqual([Series, Object.keys(Histories)], [`shop_db.1:shop_data${api.here}`, ['shop_data', stable]]);
  });

  itInFull('are expected by a service that is created again, but only in their own stack', async () => {
    await api.label();
    addAnonymous();
    api.leadAtNextTime();
    api.reportBackup();
    const { view } = api.backend;
    api.commit({ Action: 'remove', Kind: 'Volume', ID: view.volumeOn('n2', hex)!.ID });
    for (const stack of ['shop', 'blog']) {
      await api.shoal('service rm shop_db');
      lead();
      await api.deploy(mounting('shop_db', stack, { Source: `${stack}_data` }));
      assert.equal(implicitMounts(view).has('shop_db'), stack === 'shop');
    }
    lead();
    assert.equal(view.volumeOn('n2', stable), undefined);
  });

  itInFull('must not overlap with the directory of another service, or with the repository', async () => {
    const inside = backupLabelsOf({ repository: '/srv/app/backups' });
    assert.match((await deployApp([bind], { ...managed, ...inside })).text, /must not contain/);
    await deployApp([bind], managed);
    const create = (path: string) =>
      api.shoal(
        `service create -d --no-resolve-image --mount type=bind,source=${path},target=/d --volume-directories ${path} lab/bb`,
      );
    for (const path of ['/srv', '/srv/app/db']) assert.match((await create(path)).err, /of another service/);
    assert.equal((await create('/srv/app')).code, 0);
  });

  itInFull('get a warning if they contain a repository, unless they are read-only', async () => {
    const warning = /can delete or replace the backup repository \/srv\/app\/backups/;
    await deployApp(
      [{ Type: 'volume', Source: 'shop_files', Target: '/data' }],
      backupLabelsOf({ repository: '/srv/app/backups' }),
    );
    lead();
    const create = async (mount: string) =>
      (await api.shoal(`service create -d --no-resolve-image --mount type=bind,target=/d,source=${mount} lab/bb`)).err;
    for (const mount of ['/srv/app', '/']) assert.match(await create(mount), warning);
    for (const mount of ['/srv/app,readonly', '/srv/app/uploads']) assert.doesNotMatch(await create(mount), warning);
  });

  itInFull('get that warning before the first backup, whichever service comes first', async () => {
    const create = async (flags: string) =>
      (await api.shoal(`service create -d --no-resolve-image ${flags} lab/bb`)).err;
    const writer = (name: string) => `--name ${name} --mount type=bind,target=/d,source=/srv/app`;
    assert.doesNotMatch(await create(writer('first')), /can delete/);
    const { text } = await deployApp(
      [{ Type: 'volume', Source: 'shop_files', Target: '/data' }],
      backupLabelsOf({ repository: '/srv/app/backups' }),
    );
    assert.match(text, /first can delete or replace/);
    assert.match(await create(writer('second')), /second can delete or replace/);
  });

  itInFull('are named as left out of a dump that stands for several volumes', async () => {
    const mounts = [bind, { Type: 'volume', Source: 'shop_data', Target: '/data' }];
    await runApp(mounts, { ...managed, ...backupLabelsOf({ command: 'dump' }) });
    const status = async () => (await api.shoal('status')).out;
    assert.match(await status(), /shop_app is incomplete.*\/files.*\/data/s);
    await api.shoal('service update -d --label-add shoal.volume.backup.covers=/data/ shop_app');
    assert.match(
      await status(),
      /^ +the backup leaves out \/files of shop_app: it has only the output of the backup command$/m,
    );
    await api.shoal(argumentsIn(await status(), 'service update').join(' '));
    assert.doesNotMatch(await status(), /leaves out/);
  });

  itInFull('are not named for the dump of one volume, unless they are outside it', async () => {
    await api.shoal('swarm update --volume-on-loss wait');
    await api.label(backupLabelsOf({ command: 'dump' }));
    addAnonymous();
    assert.doesNotMatch((await api.shoal('status')).out, /leaves out/);
    api.addVolume('node2', 'b'.repeat(64), { Anonymous: { TaskID: 'task1shop_db', Target: '/uploads' } });
    assert.match((await api.shoal('status')).out, /leaves out \/uploads of shop_db/);
  });

  itInFull('are named by an update that ends their backups by mounting something else there', async () => {
    await api.label();
    addAnonymous();
    const { err } = await api.shoal(
      'service update -d --accept-data-loss --mount-add src=more,dst=/data/tables shop_db',
    );
    assert.match(err, /disables all backups and copies of the anonymous volume at \/data\/tables/);
  });

  itInFull('are shown by their host path when they are backed up', async () => {
    await runApp([bind], managed);
    const { out } = await api.shoalWithSteps('volume backup shop_app', [lead, () => api.reportBackup()]);
    assert.match(out, /^Backed up \/srv\/app: /m);
  });

  itInFull('that are emptied are given up by a token of their own stack only', async () => {
    await runApp([bind], managed);
    const task = (id = 'next') => api.backend.view.get('Task', id)!;
    const Status = { State: 'preparing' as const, Reasons: [reason('volume-empty', { volumes: directory })] };
    const VolumesWithData = { Volumes: [{ Name: directory }] };
    api.commit({ Action: 'create', Task: { ...task('task1shop_app'), ID: 'next', Status, VolumesWithData } });
    for (const stack of ['blog', 'shop']) {
      const { Spec } = (await api.call('GET', '/services/shop_app')).body;
      const { text } = await api.deploy(Spec, await api.tokenOf(stack, 'operate', stack), '&startEmpty=1');
      assert.equal(!task().VolumesWithData, stack === 'shop', text);
    }
  });

  it('that cannot be checked are a problem, whose commands show the error and start the task', async () => {
    await runApp([bind], managed);
    const task = (id = 'next') => api.backend.view.get('Task', id)!;
    const Reasons = [reason('volume-unchecked', {}), reason('step-retried', { step: 'create' })];
    const Status = { State: 'preparing' as const, Err: 'cannot create its container: EIO', Reasons };
    const VolumesWithData = { Volumes: [{ Name: directory }] };
    api.commit({ Action: 'create', Task: { ...task('task1shop_app'), ID: 'next', Status, VolumesWithData } });
    const problems: Problem[] = (await api.call('GET', '/shoal/status')).body.Problems;
    const { Message, Command, Alternatives } = problems.find(({ Code }) => Code === 'tasks-retrying')!;
    assert.match(Message, /^shop_app\.1 on \S+ cannot create its container: EIO$/);
    const run = (command: string) => api.shoalWithSteps(command.replace('shoal ', ''), []);
    assert.match((await run(Command)).out, /cannot create its container: EIO/);
    api.commit({
      Action: 'create',
      Task: { ...task(), ID: 'unplaced', Slot: 2, NodeID: '', Status: { State: 'pending' } },
    });
    assert.doesNotMatch((await api.call('GET', '/shoal/status')).text, /start without the check/);
    api.commit({ Action: 'remove', Kind: 'Task', ID: 'unplaced' });
    const volumes = [...api.backend.view.list('Volume')];
    await run(`${Alternatives![0]!.Command} --detach`);
    assert.equal(task().VolumesWithData, undefined);
    assert.deepEqual([...api.backend.view.list('Volume')], volumes, 'no data is given up');
  });

  itInFull('cost no plan when other tasks or volumes change', async () => {
    addAnonymous();
    api.commit({ Action: 'create', Task: { ...api.backend.view.get('Task', 'task1shop_db'), ID: 'other' } });
    api.addVolume('node2', 'other');
    assert.equal(isConcerned, false);
  });

  it('follow a machine that joins again with its state', async () => {
    await runApp([bind], managed);
    const { view } = api.backend;
    api.commit(updateIfUnchanged('Node', { ...view.get('Node', 'n2')!, SuccessorID: 'n3' }));
    api.observeNode('node2', { Status: { State: 'down' } });
    lead();
    api.commit(...followRejoinedNodes(view));
    lead();
    assert.deepEqual([api.records[0]!.NodeID, view.volumeOn('n2', directory)], ['n3', undefined]);
  });

  it('are not needed for a scheduled dump', async () => {
    await runApp([], backupLabelsOf({ command: 'dump' }));
    api.leadAtNextTime();
    const [work] = api.works;
    assert.deepEqual([work?.Backup?.TaskID, work?.Volumes[0]?.Name], ['task1shop_app', 'shop_app.dump']);
    assert.match((await api.shoal('volume backup --files shop_app')).err, /shop_app has no volume to back up/);
  });
});
