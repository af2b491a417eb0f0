import assert from 'node:assert/strict';
import { backupsBeforeChange } from '../../../../src/features/volume-data/backups/before-change.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { HostPathInit, VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { BackupCluster, backupLabelsOf } from '../../../helpers/backup-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const bind = (Source: string, Target: string, ReadOnly = false) => ({ Type: 'bind', Source, Target, ReadOnly });
const relative = (target: string) => ({ 'shoal.project.paths': JSON.stringify({ [target]: `.${target}` }) });
const [pages, conf] = ['/srv/pages', '/opt/blog/conf'];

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

  async function run(Name: string, Mounts: object[], labels: object = {}, more: object = {}): Promise<void> {
    const TaskTemplate = { ContainerSpec: { Image: Name, Command: [Name], Mounts } };
    const spec = {
      Name,
      Labels: { ...stackLabels('blog'), ...labels },
      TaskTemplate,
      ...more,
    };
    const { status, text } = await api.deploy(spec);
    assert.equal(status, 201, text);
    api.addTask(Name, 'node2');
    lead();
  }

  const saved = () =>
    api.records.flatMap(({ ServiceName, Location, Volumes }) =>
      ServiceName && Location ? `${ServiceName} ${Volumes}` : [],
    );

  /** Plays the nodes; that of the services also reports `status`. */
  function backUp(line: string, status: VolumeWorkStatusInit = {}) {
    const finish = () => {
      for (api.lead(); api.works.length > 0;) api.reportBackup(api.works[0]!.NodeID === 'n2' ? status : {});
    };
    finish();
    return api.shoalWithSteps(line, [finish, finish]); // each backup is followed by itself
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

  it('has a shared directory once, saved by its writer, and the reader awaits that backup', async () => {
    await run('blog_a', [bind(pages, '/pages', true)]);
    await run('blog_b', [bind(pages, '/pages')]);
    await run('blog_another', [bind(pages, '/pages')]);
    assert.deepEqual(saved(), [`blog_b ${directoryVolumeName(pages)}`]);
    const { view } = api.backend;
    const awaited = backupsBeforeChange(view, view.byName('Service', 'blog_a')!, {
      from_ms: api.now,
      now_ms: api.now,
      retry_ms: 1,
    });
    assert.equal(awaited?.operations[0]?.ID, 'blog_b.1');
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
    assert.equal((await api.shoal('volume backup -d ./conf')).err, '');
    api.lead();
    const { Volumes, Backup } = api.works.find(({ NodeID }) => NodeID === 'n2')!;
    assert.deepEqual([Volumes[0]!.Alias?.IsFile, Backup!.Command, Backup!.IsAccepted], [true, [], true]);
  });

  it('has the writable directory of a global service', async () => {
    await run('blog_proxy', [bind(pages, '/acme')], {}, { Mode: { Global: {} } });
    assert.deepEqual(saved(), [`blog_proxy ${directoryVolumeName(pages)}`]);
  });

  for (const [choice, Unasked] of [
    ['shoal.volume.directories', [[]]],
    ['shoal.volume.backup.exclude', []],
  ] as const)
    it(`fails for a path that is too large, until the suggested command sets ${choice}`, async () => {
      await run('blog_app', [bind(pages, '/pages')]);
      const { code, err } = await backUp('swarm backup', { Omitted: [directoryVolumeName(pages)] });
      assert.deepEqual([code, /blog_app: .srv.pages has more than 10GiB/.test(err)], [1, true], err);
      const advice = (await api.shoal('status')).out.split('\n').find((line) => line.includes(`${choice}=`))!;
      assert.equal((await api.shoal(argumentsIn(advice).join(' '))).code, 0);
      lead();
      assert.doesNotMatch((await api.shoal('status')).out, /incomplete/);
      await api.call('POST', '/shoal/volume-backups');
      api.lead();
      assert.deepEqual(
        api.works.flatMap(({ NodeID, Backup }) => (NodeID === 'n2' ? [Backup!.Unasked] : [])),
        Unasked,
      );
    });

  it('fails for a directory that belongs to the host, or contains the repository', async () => {
    await run('blog_app', [bind('/var/log', '/logs'), bind('/mnt', '/disks')]);
    const { code, err } = await backUp('swarm backup');
    assert.deepEqual([code, err.match(/(?<=leaves out )\S+/g), saved()], [1, ['/logs', '/disks'], []]);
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
