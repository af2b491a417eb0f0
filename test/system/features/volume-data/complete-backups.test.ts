import assert from 'node:assert/strict';
import { storeReport } from '../../../../src/features/host-paths/stored-paths.js';
import { backupsBeforeChange } from '../../../../src/features/volume-data/backups/before-change.js';
import { historiesOf } from '../../../../src/features/volume-data/backups/history.js';
import { completeChange } from '../../../../src/features/volume-data/changes/endings.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { createStandbyController } from '../../../../src/features/volume-data/standby/controller.js';
import { buildLabels, previousLevel } from '../../../../src/model/feature-level.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { BackupOrder, HostPathInit, VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { volumeNamesOf } from '../../../../src/model/volume/copies.js';
import { BackupCluster, backupLabelsOf } from '../../../helpers/backup-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const bind = (Source: string, Target: string, ReadOnly = false) => ({ Type: 'bind', Source, Target, ReadOnly });
const relative = (target: string) => ({ 'shoal.project.paths': JSON.stringify({ [target]: `.${target}` }) });
const [pages, conf] = ['/srv/pages', '/opt/blog/conf'];
const pagesName = directoryVolumeName(pages);
const volume = (Source: string) => ({ Type: 'volume', Source, Target: '/data' });

describe('a backup that is complete, or fails', () => {
  let api: BackupCluster;
  const random = seededRandom(2);
  beforeEach(async () => {
    api = await new BackupCluster().start();
    await api.addSecret('word');
    api.commit({ Action: 'update', Node: { ...api.backend.view.get('Node', api.nodeID('node1')), RaftID: 1 } });
    await api.shoal('service update -d --volume-backup off shop_db');
    await api.shoal('swarm update --backup manual --backup-repository /mnt/all --backup-password word');
    const Paths: HostPathInit[] = [
      { Path: pages, Kind: 'directory' },
      { Path: conf, Kind: 'file' },
    ];
    api.commit({ Action: 'create', NodePaths: { ID: 'n2', NodeName: 'node2', Paths } });
  });
  afterEach(() => api.stop());

  function lead(): void {
    for (let plans = 0; plans < 5; plans++) {
      for (const one of new MountController().plan(api.backend.view, api.now, random).transactions)
        api.backend.commit(one);
      api.lead();
    }
  }

  async function run(
    Name: string,
    Mounts: { Type: string; Source: string; ReadOnly?: boolean }[],
    labels: object = {},
    more: object = {},
  ): Promise<void> {
    const TaskTemplate = { ContainerSpec: { Image: Name, Command: [Name], Mounts } };
    const spec = {
      Name,
      Labels: { ...stackLabels('blog'), ...labels },
      TaskTemplate,
      ...more,
    };
    const { status, text } = await api.deploy(spec);
    assert.equal(status, 201, text);
    api.addTask(Name, 'node2', 'Mode' in more ? 0 : 1);
    for (const { Type, Source } of Mounts)
      if (Type === 'volume' && !api.backend.view.volumeOn('n2', Source))
        api.addVolume('node2', Source, { Labels: stackLabels('blog') });
    lead();
  }

  const saved = () =>
    api.records.flatMap(({ ServiceName, Location, Volumes }) =>
      ServiceName && Location ? `${ServiceName} ${Volumes}` : [],
    );

  const snapshotOf = (replica: string, name: string) => ({
    Series: `${replica}:${name}${api.here}`,
    Volumes: [name],
    Stack: 'blog',
  });

  /** What the node of the services is told for a backup of the cluster. */
  async function orders(): Promise<BackupOrder[]> {
    const found: BackupOrder[] = [];
    await api.call('POST', '/shoal/volume-backups');
    for (api.lead(); api.works.length > 0; api.reportBackup())
      if (api.works[0]!.NodeID === 'n2') found.push(api.works[0]!.Backup!);
    return found;
  }

  /** Plays the nodes; that of the services also reports `status`. */
  function backUp(line: string, status: VolumeWorkStatusInit = {}) {
    const finish = () => {
      for (api.lead(); api.works.length > 0;) api.reportBackup(api.works[0]!.NodeID === 'n2' ? status : {});
    };
    finish();
    return api.shoalWithSteps(line, [finish, finish, finish, finish]); // each backup is followed by itself
  }

  it('has a writable host directory, until its owner excludes it', async () => {
    await run('blog_app', [bind(pages, '/pages'), bind('/etc/ssl', '/ssl', true), bind('/tmp', '/scratch')]);
    assert.deepEqual(saved(), [`blog_app ${directoryVolumeName(pages)}`]);
    const { code, out, err } = await backUp('swarm backup');
    assert.deepEqual([code, /^Backed up .srv.pages: /m.test(out)], [0, true], out + err);
    await api.shoal('service update -d --volume-backup-exclude /pages blog_app');
    lead();
    assert.deepEqual([saved(), (await backUp('swarm backup')).code], [[], 0]);
  });

  it('has a shared directory once, and each of its writers awaits that backup', async () => {
    await run('blog_a', [bind(pages, '/pages', true)]);
    await run('blog_b', [bind(pages, '/pages')]);
    await run('blog_another', [bind(`${pages}/part`, '/pages')]);
    assert.deepEqual(saved(), [`blog_b ${pagesName}`]);
    const { view } = api.backend;
    const times = { from_ms: api.now, now_ms: api.now, retry_ms: 1 };
    const awaited = backupsBeforeChange(view, view.byName('Service', 'blog_another')!, times);
    assert.equal(awaited?.operations[0]?.VolumeBackup?.ServiceName, 'blog_b');
  });

  it('has a shared volume once, saved by its writer, and restores the newest snapshot of any that has saved it', async () => {
    await run('blog_a', [{ ...volume('blog_files'), ReadOnly: true }]);
    await run('blog_b', [volume('blog_files')]);
    assert.deepEqual(saved(), ['blog_b blog_files']);
    const Histories = historiesOf(api.backend.view, 'n2', ['blog_files']);
    api.setSnapshots(...['blog_b.1', 'blog_gone.1'].map((one) => ({ ...snapshotOf(one, 'blog_files'), Histories })));
    assert.match((await api.shoal('volume restore --dry-run blog_files')).out, /Snapshot 22222222/);
  });

  it('keeps a shared directory for the other services if one excludes it', async () => {
    await run('blog_a', [bind(pages, '/pages')], { 'shoal.volume.backup.exclude': '/pages' });
    await run('blog_b', [bind(pages, '/pages')]);
    assert.deepEqual(
      (await orders()).map(({ Excluded }) => Excluded),
      [[]],
    );
  });

  describe('of two services with their own volumes and a shared directory', () => {
    beforeEach(async () => {
      await run('blog_a', [volume('blog_one'), bind(pages, '/pages')]);
      await run('blog_b', [volume('blog_two'), bind(pages, '/pages')]);
      await backUp('swarm backup');
      api.setSnapshots(snapshotOf('blog_a.1', 'blog_one'), snapshotOf('blog_a.1', pagesName));
    });

    const restored = () => [volumeNamesOf(api.change), api.change.Uses.map(({ ServiceName }) => ServiceName)];

    it('restores the volume of one, and leaves the other alone', async () => {
      assert.equal((await api.shoal('volume restore -d --force blog_a')).code, 0);
      assert.deepEqual(restored(), [['blog_one'], ['blog_a']]);
    });

    it('restores the directory while both are stopped, and leaves their volumes alone', async () => {
      assert.equal((await api.shoal(`volume restore -d --force ${pages}`)).code, 0);
      assert.deepEqual(restored(), [[pagesName], ['blog_a', 'blog_b']]);
    });

    it('does not take the directory away from the volumes', async () => {
      assert.match(
        (await api.shoal(`volume restore --force --node node3 ${pages}`)).err,
        /has its other data on node2/,
      );
      assert.equal((await api.shoal(`volume move --dry-run ${pages} node3`)).code, 1);
    });

    it('brings the directory and the volume of a lost node to one node, by the suggested command', async () => {
      api.observeNode('node2', { Status: { State: 'down' } });
      lead();
      const { err } = await api.shoal('volume restore --force --node node3 blog_one');
      const command = argumentsIn(err, 'volume restore').join(' ');
      assert.match(
        (await api.shoal('status')).out,
        /restore --force --from node2 --node (\w+) .srv.pages && shoal volume restore --force --node \1 blog_one/,
      );
      assert.equal((await api.shoal(`${command} -d`)).code, 0);
      api.commit(...completeChange(api.backend.view, api.change, api.now));
      assert.match((await api.shoal('volume restore -d --force --node node1 blog_one')).err, /other data on node3/);
      assert.equal((await api.shoal('volume restore -d --force --node node3 blog_one')).code, 0);
      assert.deepEqual(
        api.changes.map(({ ToNodeID }) => ToNodeID),
        ['n3', 'n3'],
      );
    });

    it('keeps the backups of the volumes good if the directory shrinks', async () => {
      await api.call('POST', '/shoal/volume-backups');
      for (api.lead(); api.works.length > 0;) {
        const Suspicion = volumeNamesOf(api.works[0]!).includes(pagesName) ? 'it shrank' : '';
        api.reportBackup({ Snapshots: [{ ID: 'b2', Size: 1, Suspicion }] });
      }
      assert.deepEqual(
        api.records.flatMap(({ Suspect, Volumes }) => (Suspect ? Volumes : [])),
        [pagesName],
      );
    });

    it('continues the series of a volume, whichever directories come and go', async () => {
      const seriesOfOne = async () =>
        (await orders()).map(({ Series }) => Series).filter((one) => one.includes('blog_one'));
      assert.deepEqual(await seriesOfOne(), [`blog_a.1:blog_one${api.here}`]);
      await api.shoal('service update -d --volume-backup-exclude /pages blog_a');
      lead();
      assert.deepEqual(await seriesOfOne(), [`blog_a.1:blog_one${api.here}`]);
      assert.match((await api.shoal('volume restore --dry-run blog_one')).out, /Snapshot 11111111/);
    });
  });

  it('adds no host directory to standby copies', async () => {
    await run('blog_app', [volume('blog_one'), bind(pages, '/pages')], { 'shoal.volume.copies': '1' });
    const Paths: HostPathInit[] = [{ Path: pages, Kind: 'directory' }];
    api.commit({ Action: 'create', NodePaths: { ID: 'n3', NodeName: 'node3', Paths } });
    const standbys = createStandbyController({ raftStatus: () => undefined, monotonic_ms: () => 0 })!;
    for (const one of standbys.plan(api.backend.view, api.now, random).transactions) api.backend.commit(one);
    const copies = [...api.backend.view.list('VolumeCopy')].filter(({ Purpose }) => Purpose === 'standby');
    assert.deepEqual(copies.map(volumeNamesOf), [['blog_one']]);
  });

  it('fails for a host directory on a node of the previous release, which knows no size limit', async () => {
    await run('blog_app', [volume('blog_one'), bind(pages, '/pages')]);
    api.observeNode('node2', { Description: { Hostname: 'node2', Engine: { Labels: buildLabels(previousLevel) } } });
    assert.deepEqual(
      (await orders()).map(({ Series }) => Series),
      [`blog_app.1:blog_one${api.here}`],
    );
    assert.match((await api.shoal('status')).out, /node2 needs shoal 0.6.0/);
  });

  it('has a shared directory in each repository that a service asks for', async () => {
    await run('blog_a', [bind(pages, '/pages')]);
    await run('blog_b', [bind(pages, '/pages')], backupLabelsOf({ password: 'word' }));
    assert.equal(saved().length, 2);
  });

  it('has the read-only file of a project on the server once, apart from its data and its dumps', async () => {
    const dump = { 'shoal.volume.backup': 'cluster', 'shoal.volume.backup.command': 'dump' };
    await run('blog_db', [bind(conf, '/conf', true)], { ...relative('/conf'), ...dump });
    await run('blog_web', [bind(conf, '/conf', true)], relative('/conf'));
    assert.deepEqual(saved(), ['blog_db blog_db.dump', `blog_db ${directoryVolumeName(conf)}`]);
    while (api.works.length > 0) api.reportBackup();
    assert.equal((await api.shoal(`volume backup -d ${conf}`)).err, '');
    api.lead();
    const { Volumes, Backup } = api.works.find(({ NodeID }) => NodeID === 'n2')!;
    assert.deepEqual([Volumes[0]!.Alias?.IsFile, Backup!.Command], [true, []]);
  });

  it("keeps a project's writable configuration file out of its volumes' snapshots", async () => {
    await run('blog_db', [volume('blog_one'), bind(conf, '/conf')], relative('/conf'));
    api.commit(...storeReport(api.backend.view, 'n2', [{ Path: conf, Kind: 'file' }], [conf]));
    lead();
    assert.deepEqual(saved(), ['blog_db blog_one', `blog_db ${directoryVolumeName(conf)}`]);
  });

  it('has the writable directory of a global service', async () => {
    await run('blog_proxy', [bind(pages, '/acme')], {}, { Mode: { Global: {} } });
    assert.deepEqual(saved(), [`blog_proxy ${directoryVolumeName(pages)}`]);
  });

  for (const [flag, direct] of [
    ['direct', [[pagesName]]],
    ['exclude', []],
  ] as const)
    it(`fails for a path that is too large, until the suggested command sets --volume-backup-${flag}`, async () => {
      await run('blog_app', [bind(pages, '/pages')]);
      assert.deepEqual(
        (await orders()).map(({ IsUnasked }) => IsUnasked),
        [true],
      );
      const { code, out } = await backUp('swarm backup', {
        State: 'failed',
        Err: 'too much',
        OversizedVolume: pagesName,
      });
      assert.deepEqual([code, /backup of .srv.pages has failed: too much/.test(out)], [1, true], out);
      await api.shoal(argumentsIn(out, `service update --detach --volume-backup-${flag}`).join(' '));
      lead();
      assert.deepEqual(
        (await orders()).map(({ Direct }) => Direct),
        direct,
      );
    });

  it('fails for a directory that belongs to the host, or contains the repository', async () => {
    await run('blog_app', [bind('/var/log', '/logs'), bind('/mnt', '/disks')]);
    const { code, err } = await backUp('swarm backup');
    assert.deepEqual([code, err.match(/(?<=leaves out )\S+/g), saved()], [1, ['/logs', '/disks'], []]);
    await api.shoal(argumentsIn((await api.shoal('status')).out, 'service update --detach --label-add').join(' '));
    assert.equal((await backUp('swarm backup')).code, 0);
  });

  const status = async () => (await api.shoal('status')).out;
  const report = (ID: string, ...Paths: HostPathInit[]) =>
    api.commit(
      ...storeReport(
        api.backend.view,
        ID,
        Paths as never,
        Paths.map(({ Path }) => Path!),
      ),
    );
  const global = { Mode: { Global: {} } };

  it('goes on saving a single SQLite file after its owner has accepted the risk', async () => {
    report('n2', { Path: '/srv/app.db', Kind: 'data-file', IsSQLite: true });
    await run('blog_app', [bind('/srv/app.db', '/app.db')]);
    assert.match(await status(), /list .app.db in the label shoal.volume.backup.covers/);
    await api.shoal('service update -d --label-add shoal.volume.backup.covers=/app.db blog_app');
    lead();
    assert.deepEqual(saved(), [`blog_app ${directoryVolumeName('/srv/app.db')}`]);
    assert.doesNotMatch(await status(), /SQLite/);
  });

  for (const [whose, other] of [
    ['a global service on another node', { owner: 'blog_b.node-n3', Stack: 'blog' }],
    ['a replica whose node is unknown', { owner: 'blog_gone.1', Stack: 'blog' }],
    ['another stack', { owner: 'wiki_b.node-n2', Stack: 'wiki' }],
  ] as const)
    it(`restores the snapshot that ${whose} has of the same path only by its ID`, async () => {
      await run('blog_a', [bind(pages, '/pages')], {}, global);
      const Histories = historiesOf(api.backend.view, 'n2', [pagesName]);
      const foreign = { ...snapshotOf(other.owner, pagesName), Stack: other.Stack, Histories };
      const restore = (more = '') => api.shoal(`volume restore --dry-run --from node2 ${more}${pages}`);
      api.setSnapshots({ ...snapshotOf('blog_a.node-n2', pagesName), Histories }, foreign);
      assert.doesNotMatch((await restore()).out, /Snapshot 22222222/);
      api.setSnapshots(foreign);
      assert.match((await restore()).err, /choose one with --snapshot/);
      assert.match((await restore('--snapshot 1111 ')).out, /Snapshot 11111111/);
    });

  describe('of a service with a volume and a host directory', () => {
    beforeEach(() => run('blog_db', [volume('blog_one'), bind(pages, '/wal')]));

    it('fails until the suggested command puts both into one snapshot', async () => {
      const { code, out, err } = await backUp('swarm backup');
      assert.deepEqual([code, /blog_db may be inconsistent: .* different moments/.test(out + err)], [1, true]);
      assert.match(await status(), /different moments/);
      await api.shoal(argumentsIn(await status(), 'service update --detach --volume-directories').join(' '));
      lead();
      assert.deepEqual(saved(), [`blog_db blog_one,${pagesName}`]);
      assert.doesNotMatch(await status(), /different moments/);
      assert.equal((await backUp('swarm backup')).code, 0);
    });

    it('keeps saving both once the owner has said that they are independent', async () => {
      await api.shoal('service update -d --label-add shoal.volume.backup.covers=/wal blog_db');
      lead();
      assert.deepEqual([saved().length, /different moments/.test(await status())], [2, false]);
    });

    it('saves both for the name of the service, and only the volume for its name', async () => {
      const told = async (name: string) => (await backUp(`volume backup ${name}`)).out.match(/(?<=^Backed up )[^:]+/gm);
      assert.deepEqual([await told('blog_db'), await told('blog_one')], [['blog_one', pages], ['blog_one']]);
    });

    describe('that cannot be saved', () => {
      const downgrade = () =>
        api.observeNode('node2', {
          Description: { Hostname: 'node2', Engine: { Labels: buildLabels(previousLevel) } },
        });
      const awaited = (from_ms: number) => {
        const { view } = api.backend;
        return backupsBeforeChange(view, view.byName('Service', 'blog_db')!, {
          from_ms,
          now_ms: api.now,
          retry_ms: 1000,
        });
      };
      /** Returns the volumes whose backups the change has begun. */
      function attempt(from_ms: number): string[] {
        const operations = awaited(from_ms)?.operations ?? [];
        if (operations.length > 0) api.commit(...operations);
        for (api.lead(); api.works.length > 0;) api.reportBackup();
        return operations.flatMap(({ VolumeBackup }) => VolumeBackup!.Volumes!);
      }

      it('saves the volume for the name of the service, and then fails', async () => {
        downgrade();
        const { code, out, err } = await backUp('volume backup blog_db');
        assert.deepEqual([code, /^Backed up blog_one/m.test(out), /needs shoal 0.6.0/.test(err)], [1, true, true], err);
      });

      it('holds up no image update if it has never been in a backup', () => {
        downgrade();
        attempt(api.now);
        assert.equal(awaited(api.now), undefined);
      });

      it('is otherwise retried alone before an image update, and the volume is saved again afterwards', () => {
        attempt(api.now);
        const { Description } = api.backend.view.get('Node', 'n2')!;
        downgrade();
        api.now += 2000;
        const from_ms = api.now;
        attempt(from_ms);
        api.now += 2000;
        assert.deepEqual(attempt(from_ms), [pagesName]);
        api.observeNode('node2', { Description });
        api.now += 2000;
        assert.deepEqual(
          [attempt(from_ms), attempt(from_ms), awaited(from_ms)],
          [[pagesName], ['blog_one'], undefined],
        );
      });
    });
  });

  describe("of a directory that contains another service's database", () => {
    beforeEach(async () => {
      await run('blog_files', [bind(pages, '/files')]);
      await run('blog_db', [bind(`${pages}/db`, '/db')]);
    });
    const selections = async () => (await orders()).map(({ Direct, Excluded }) => [Direct, Excluded]);

    it('has the database although the outer service excludes it', async () => {
      await api.shoal('service update -d --volume-backup-exclude /files/db,/files/db/wal,/files/cache blog_files');
      assert.deepEqual(await selections(), [[[], [`${pagesName}/cache`]]]);
    });

    it('reads it directly only if both services ask for that', async () => {
      await api.shoal('service update -d --volume-backup-direct /files blog_files');
      assert.deepEqual(await selections(), [[[], []]]);
      await api.shoal('service update -d --volume-backup-direct /db blog_db');
      assert.deepEqual(await selections(), [[[pagesName], []]]);
    });

    it('restores only the database for its service, by the suggested command', async () => {
      api.setSnapshots(snapshotOf(`${saved()[0]!.split(' ')[0]}.1`, pagesName));
      const { code, err } = await api.shoal('volume restore -d --force blog_db');
      assert.equal(code, 1);
      assert.equal((await api.shoal(`${argumentsIn(err, 'volume restore').join(' ')} -d --force`)).err, '');
      assert.equal(api.change.Restore?.InPlace?.Path, '/db');
    });
  });

  it("fails if a global service writes a replica's project directory on another node too", async () => {
    await run('blog_app', [bind(pages, '/pages')], relative('/pages'));
    await run('blog_agent', [bind(pages, '/pages')], relative('/pages'), global);
    assert.equal((await backUp('swarm backup')).code, 0);
    const [task] = api.backend.view.tasksOfService(api.backend.view.byName('Service', 'blog_agent')!.ID);
    api.commit({ Action: 'create', Task: { ...task, ID: 'second', NodeID: 'n3' } });
    lead();
    const { code, err } = await backUp('swarm backup');
    assert.deepEqual([code, /leaves out .pages of blog_agent: .*node3/.test(err)], [1, true], err);
  });

  it('suggests the command that includes data mounted from /srv', async () => {
    await run('blog_app', [bind('/srv', '/data')]);
    await api.shoal(argumentsIn(await status(), 'service update --detach').join(' '));
    lead();
    assert.deepEqual(saved(), [`blog_app ${directoryVolumeName('/srv')}`]);
  });

  it('suggests no exclusion for a path that only waits for the upgrade of the managers', async () => {
    await run('blog_app', [bind(pages, '/pages')]);
    const cluster = { ...api.backend.view.cluster()!, FeatureLevel: previousLevel };
    api.backend.view.cluster = () => cluster; // no transaction lowers the level
    assert.match(await status(), /once all managers are upgraded/);
    assert.doesNotMatch(await status(), /backup.exclude/);
  });

  it("fails for a repository on the data's own disk, until it is elsewhere", async () => {
    await run('blog_app', [bind(pages, '/pages')]);
    const severities = async () =>
      (await api.shoal('status')).out.match(/^\w+(?=: The backup repository .* same disk)/gm) ?? [];
    for (const line of ['swarm backup', 'volume backup blog_app']) {
      const { code, err } = await backUp(line, { IsOnOwnDisk: true });
      assert.deepEqual([code, /.mnt.all is on the same disk of node2/.test(err)], [1, true], err);
    }
    assert.deepEqual([...(await severities())], ['error']);
    assert.deepEqual([(await backUp('swarm backup')).code, await severities()], [0, []]);
  });
});
