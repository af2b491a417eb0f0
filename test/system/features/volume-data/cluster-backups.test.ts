import assert from 'node:assert/strict';
import { testRestoreID } from '../../../../src/features/volume-data/backups/verification/checks.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { cli } from '../../../helpers/cli.js';
import { startFakeDaemon } from '../../../helpers/fake-daemon.js';

describe("the cluster's backup setting", () => {
  let api: BackupCluster;
  let passwordID: string;
  const setting = `swarm update --backup @daily --backup-keep daily=7 --backup-repository ${bucket}/all --backup-password word --backup-credentials keys`;
  beforeEach(async () => {
    api = await new BackupCluster().start();
    passwordID = await api.addSecret('word');
    await api.addSecret('keys');
    const { code, err } = await api.shoal(setting);
    assert.equal(code, 0, err);
    api.lead();
  });
  afterEach(() => api.stop());

  const covered = () =>
    api.records.flatMap(({ ServiceName, Location }) => (ServiceName && Location ? `${ServiceName} ${Location}` : []));

  it('covers services with data, unless they opt out or have a repository of their own', async () => {
    const web = { Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'web' } } };
    await api.deploy(web);
    api.lead();
    assert.deepEqual(covered(), [`shop_db ${bucket}/all`]);
    await api.label({ 'shoal.volume.backup': 'off' });
    assert.deepEqual(covered(), []);
    await api.label();
    assert.deepEqual(covered(), [`shop_db ${bucket}`]);
    await api.label({ 'shoal.volume.backup': 'cluster', 'shoal.volume.backup.command': 'dump' });
    api.leadAtNextTime();
    const { Repository, Command, Keep } = api.records.find(({ ServiceName }) => ServiceName)!.Run!;
    assert.deepEqual([Repository?.PasswordSecretID, Command, { ...Keep }], [passwordID, ['dump'], { daily: 7 }]);
  });

  it('is refused if it cannot work, and keeps its secrets from being removed', async () => {
    const refusals = {
      'swarm update --backup soon': /shoal\.backup/,
      'swarm update --backup-password shop_key': /no secret shop_key outside of stacks/,
      'swarm update --backup-passphrase none': /no secret none/,
      'swarm update --backup-credentials=': /need .*--backup-credentials/,
      'secret rm word': /in use by the cluster's backups/,
    };
    for (const [line, expected] of Object.entries(refusals)) {
      const { code, err } = await api.shoal(line);
      assert.deepEqual([code, expected.test(err)], [1, true], err);
    }
    assert.match((await api.shoal('swarm update --backup manual')).err, /disables the cluster's scheduled/);
    assert.match((await api.shoal(`swarm update --backup-repository ${bucket}`)).err, /disables the backups to/);
    assert.match((await api.shoal('swarm update --accept-data-loss --backup=')).err, /disables the backups/);
  });

  it('lets no operator change it, mount or redirect its secrets, or set retention', async () => {
    const tokens = [await api.tokenOf('ci', 'operate', 'shop'), await api.tokenOf('all', 'operate')];
    const { Spec } = (await api.call('GET', '/services/shop_db')).body;
    Spec.TaskTemplate.ContainerSpec.Secrets = [
      { SecretID: passwordID, SecretName: 'word', File: { Name: 'word', UID: '0', GID: '0' } },
    ];
    for (const token of tokens) {
      const label = async (settings: Record<string, string | undefined>) =>
        (await api.label(backupLabelsOf(settings), 'shop_db', token)).status;
      const backUp = async (body: object) =>
        (await api.call('POST', '/shoal/volumes/shop_data/backup', body, token)).text;
      assert.match((await api.deploy(Spec, token)).text, /not found|admin/);
      assert.deepEqual([await label({ password: 'word' }), await label({ credentials: 'keys' })], [403, 403]);
      assert.equal(await label({ '': 'cluster', password: undefined }), 400);
      assert.match(await backUp({ Repository: bucket, PasswordSecret: 'word' }), /not found|admin/);
      assert.equal((await api.call('POST', '/swarm/update?version=1', {}, token)).status, 403);
      const { Version } = (await api.call('GET', '/secrets/word')).body;
      const relabelled = { Name: 'word', Labels: { 'com.docker.stack.namespace': 'shop' } };
      assert.match(
        (await api.call('POST', `/secrets/word/update?version=${Version.Index}`, relabelled, token)).text,
        /not found|admin/,
      );
      assert.match(await backUp({ Keep: 'last=1' }), /admin/);
    }
    assert.equal((await api.deploy(Spec)).status, 200);
  });

  it("lets a stack's token back up, list and restore its own data, and no other", async () => {
    const token = await api.tokenOf('ci', 'operate', 'sho?');
    const post = (path: string, body = {}) => api.call('POST', `/shoal/${path}`, body, token);
    api.addVolume('node2', 'lent', {}, { Owner: { Stack: 'shop' } });
    const notOwn = ['lent', 'once-lent', directoryVolumeName('/srv/once-lent')];
    api.setSnapshots(
      { Volumes: ['shop_data', ...notOwn] },
      { Stack: 'blog' },
      { Stack: '' },
      { Series: 'shop_db.1:shop_data@another' },
      { Volumes: ['shop_removed'] },
    );
    const { Snapshots } = (await post('volume-snapshots')).body;
    assert.equal(Snapshots.map(({ ID }: { ID: string }) => ID[0]).join(), '1,5');
    const copy = async (name: string, Snapshot = '') =>
      (await post(`volumes/${name}/restore?dryRun=true`, { As: 'shop_copy', Snapshot })).status;
    for (const id of ['2', '3', '4']) assert.equal(await copy('shop_data', id), 404, id);
    for (const name of notOwn) assert.equal(await copy(name), 403, name);
    assert.equal(await copy('shop_removed'), 200);
    for (const path of ['backup-checks', 'volume-backups', 'recovery'])
      assert.equal((await post(path)).status, 403, path);
    assert.equal((await post('volumes/shop_data/backup')).status, 201);
    assert.equal((await post('volume-backups/shop_db.1/cancel')).status, 200);
    assert.match((await post('volumes/shop_data/restore', { Replace: true })).text, /"lent is not restored/);
    assert.deepEqual(api.change.Restore?.Sources, ['shop_data']);
    const verified = { 'shoal.volume.backup': 'cluster', 'shoal.volume.backup.verify': '@daily' };
    assert.equal((await api.label(verified, 'shop_db', token)).status, 200);
  });

  it("applies its retention to the manual dumps of a stack's token, unless a test restore has failed", async () => {
    const token = await api.tokenOf('ci', 'operate', 'shop');
    const ID = testRestoreID(api.records.find(({ ServiceName }) => ServiceName)!);
    async function retentionOf(caller = {}, fields = {}) {
      await api.call('POST', '/shoal/volumes/shop_data/backup', { Command: 'dump', ...fields }, caller);
      api.lead();
      const { Keep, IsByStackToken = false } = api.works[0]!.Backup!;
      assert.equal(IsByStackToken, caller === token && !('Repository' in fields));
      api.reportBackup();
      return { ...Keep };
    }
    assert.deepEqual([await retentionOf(token), await retentionOf()], [{ daily: 7 }, {}]);
    assert.deepEqual(await retentionOf(token, { Repository: bucket, PasswordSecret: 'shop_key' }), {});
    api.commit({ Action: 'create', BackupCheck: { ID, Failure: 'no rows' } });
    assert.deepEqual(await retentionOf(token), {});
  });

  it("gives a stack's token no copy of a host directory of which it mounts only a subpath", async () => {
    const token = await api.tokenOf('ci', 'operate', 'shop');
    const name = directoryVolumeName('/srv/teams');
    const DriverConfig = { Name: 'local', Options: { type: 'none', o: 'bind', device: '/srv/teams' } };
    api.setSnapshots({ Volumes: [name] });
    for (const Subpath of ['', 'shop']) {
      const { Spec } = (await api.call('GET', '/services/shop_db')).body;
      Spec.TaskTemplate.ContainerSpec.Mounts[1] = {
        Type: 'volume',
        Source: 'teams',
        Target: '/team',
        VolumeOptions: { DriverConfig, Subpath },
      };
      assert.equal((await api.deploy(Spec)).status, 200);
      const { status, text } = await api.call(
        'POST',
        `/shoal/volumes/${name}/restore?dryRun=true`,
        { As: 'shop_copy' },
        token,
      );
      assert.equal(status, Subpath ? 403 : 200, text);
    }
  });

  it('shows in status which services rely on it in vain', async () => {
    const ContainerSpec = { Image: 'web', Mounts: [{ Type: 'bind', Source: '/var/log', Target: '/data' }] };
    const status = async () => (await api.shoal('status')).out;
    const files = { Name: 'files', TaskTemplate: { ContainerSpec } };
    await api.deploy(files);
    await api.label({ 'shoal.volume.backup': 'cluster' });
    assert.match(await status(), /backup of files is incomplete.*\/var\/log/s);
    await api.label({ 'shoal.volume.backup': 'off' }, 'files');
    assert.doesNotMatch(await status(), /is incomplete/);
    await api.shoal('swarm update --accept-data-loss --backup=');
    assert.match(await status(), /shop_db is not backed up.*no backup setting/s);
  });

  it('names the volumes whose place Shoal does not track, with the reason, until their services opt out', async () => {
    await api.addService('agent', '', 'spool', [], { Mode: { GlobalJob: {} } });
    await api.addService('cache', '', 'pages', [], { Labels: { 'shoal.volume.placement': 'ignore' } });
    const outputs = async () => [
      (await api.call('GET', '/shoal/volume-backups')).text,
      (await api.shoal('status')).out,
    ];
    for (const output of await outputs())
      for (const named of [/agent: the volume spool \(a global service/, /cache: the volume pages \(\S+=ignore/])
        assert.match(output, named);
    for (const name of ['agent', 'cache']) await api.label({ 'shoal.volume.backup': 'off' }, name);
    assert.doesNotMatch((await outputs()).join(), /leaves out/);
  });

  it('covers a global service', async () => {
    await api.addService('agent', '', 'spool', [], { Mode: { Global: {} } });
    api.lead();
    assert.ok(covered().includes(`agent ${bucket}/all`));
    assert.doesNotMatch((await api.shoal('status')).out, /backup of agent is incomplete/);
  });

  it('is mentioned by the removal of a service only if that has data', async () => {
    await api.shoal('service create -d --no-resolve-image --name web web');
    api.lead();
    assert.match((await api.shoal('service rm web shop_db')).err, /^this change disables the backups of shop_db .*\n$/);
  });

  it('backs up the state although the labels of one service cannot be used', async () => {
    await api.label(backupLabelsOf({ password: 'none' }));
    const { Backups } = (await api.call('POST', '/shoal/volume-backups')).body;
    assert.match(Backups[0].Last.Error, /no secret none/);
    assert.ok(Backups[1].Run);
  });

  it('warns of an image that was not saved, until the suggested command has saved it', async () => {
    await api.label({ 'shoal.volume.backup': 'off' });
    api.commit({ Action: 'update', Node: { ...api.backend.view.get('Node', api.nodeID('node1')), RaftID: 1 } });
    api.lead();
    await api.shoal(
      'service create -d --no-resolve-image --name web --mount type=image,source=assets,target=/assets web',
    );
    const backUp = (line: string, ImageError: string) =>
      api.shoalWithSteps(line, [
        () => {
          api.lead();
          assert.deepEqual(
            api.works[0]!.Backup!.Images.map(({ Reference }) => Reference),
            ['assets:latest'],
          );
          api.reportBackup({ ImageError });
        },
      ]);
    const { code, err } = await backUp('swarm backup', 'assets is gone');
    assert.deepEqual([code, err.includes('assets is gone')], [1, true], err);
    const [, line] = /lacks images.*?assets is gone.*?\$ shoal ([^\n]*)/s.exec((await api.shoal('status')).out)!;
    assert.equal((await backUp(line!, '')).code, 0);
    assert.doesNotMatch((await api.shoal('status')).out, /lacks images/);
  });

  it('keeps a service held after a restore, until its owner says otherwise', async () => {
    const { Spec } = (await api.call('GET', '/services/shop_db')).body;
    await api.shoal('service update -d --label-add shoal.recovery.hold=why shop_db');
    assert.equal((await api.shoal('service rollback -d shop_db')).code, 0);
    await api.deploy(Spec);
    await api.shoal(/service update .*hold=off.*/.exec((await api.shoal('status')).out)![0]);
    assert.deepEqual((await api.call('GET', '/services/shop_db')).body.Spec.Labels, Spec.Labels);
  });

  it('fails a restore whose image was not loaded, until the suggested command has loaded it', async () => {
    const image = { Reference: 'app:1@sha256:1234', Snapshot: {}, Error: 'no space left' };
    const daemon = await startFakeDaemon({
      'POST /shoal/recovery': { IsStarted: true, Images: [image] },
      'GET /*': {},
    });
    try {
      const { code, err } = await cli(daemon, ['swarm', 'restore', '--resume']);
      const [, line] = /app:1 was not loaded: no space left.*\n +shoal (.*)/.exec(err) ?? assert.fail(err);
      image.Error = '';
      assert.deepEqual([code, (await cli(daemon, line!.split(' '))).code], [1, 0]);
    } finally {
      await daemon.close();
    }
  });

  it('explains a restore that cannot begin', async () => {
    const refusals = {
      [`--repository ${bucket}`]: /part of a swarm.*shoal swarm leave --force/,
      '--resume': /no restore to resume/,
      [bucket]: /put --repository before it/,
      '--rehearse swarm.backup': /--rehearse needs --repository/,
    };
    for (const [line, expected] of Object.entries(refusals))
      assert.match((await api.shoal(`swarm restore ${line}`)).err, expected);
  });
});
