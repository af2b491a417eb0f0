import assert from 'node:assert/strict';
import { backupCheckController } from '../../../../src/features/volume-data/backups/verification/controller.js';
import { damagedRepositoryText } from '../../../../src/features/volume-data/machine/backup-machine.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { seededRandom } from '../../../../src/model/random.js';
import { splitWords } from '../../../../src/model/shell-words.js';
import type { Problem } from '../../../../src/model/status/report.js';
import type { VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('verification of backups', () => {
  let api: BackupCluster;
  const random = seededRandom(2);
  const [hour_ms, week_ms] = [3_600_000, 168 * 3_600_000];
  const restored = { Snapshots: [{ ID: 'a1'.repeat(32) }] };
  const label = (settings = {}, service = 'shop_db') =>
    api.label(backupLabelsOf({ '': 'manual', ...settings }), service);
  const works = () => [...api.backend.view.list('VolumeWork')].filter(({ Check, TestRestore }) => Check || TestRestore);
  const problems = async () =>
    ((await api.call('GET', '/shoal/status')).body.Problems as Problem[]).filter(({ Code }) =>
      /^backup-|verify/.test(Code),
    );
  const codes = async () => (await problems()).map(({ Code, Severity }) => `${Severity} ${Code}`);
  const advice = async () =>
    splitWords((await problems())[0]!.Command)
      .slice(1)
      .join(' ');
  const metric = async (name: string) =>
    Number(
      new RegExp(`^shoal_volume_backup_${name}_timestamp_seconds\\S+ (.*)$`, 'm').exec(
        (await api.call('GET', '/shoal/metrics')).text,
      )?.[1],
    );

  function lead(after_ms = 1_000): void {
    api.now += after_ms;
    for (let plans = 0; plans < 10; plans++) {
      api.lead();
      const { transactions } = backupCheckController.plan(api.backend.view, api.now, random);
      if (transactions.length === 0) return;
      for (const transaction of transactions) api.backend.commit(transaction);
    }
    assert.fail('the controller does not come to rest');
  }

  /** Ends the only work, and returns it. */
  function report(status: VolumeWorkStatusInit = {}) {
    lead();
    const [work, ...others] = works();
    assert.ok(work && others.length === 0, `${works().length} works`);
    api.reportOf(work, { State: 'done', ...status });
    lead();
    return work;
  }

  async function backUp(volume = 'shop_data', status: VolumeWorkStatusInit = {}): Promise<void> {
    await api.call('POST', `/shoal/volumes/${volume}/backup`, {});
    lead();
    if (api.works.length > 0) api.reportBackup(status);
    lead();
  }

  function changeNode2(fields: object): void {
    api.commit({ Action: 'observe', Node: { ...api.backend.view.get('Node', 'n2'), ...fields } });
  }

  function changeCluster(fields: object): void {
    api.commit(updateIfUnchanged('Cluster', { ...api.backend.view.cluster(), ...fields }));
  }

  beforeEach(async () => {
    api = await new BackupCluster().start();
    await label();
    await backUp();
  });
  afterEach(() => api.stop());

  it('checks a shared repository once a week, reads another part each time, and says "never" before', async () => {
    await api.addService('shop_files', 'shop', 'shop_uploads');
    await label({}, 'shop_files');
    await backUp('shop_uploads');
    assert.match((await api.shoal('status')).out, /^Verified: +repository check: never; test restore: never$/m);
    assert.deepEqual([await metric('checked'), await metric('verified')], [0, 0]);
    for (const subset of ['1/12', '2/12']) {
      lead(week_ms);
      assert.equal(report().Check?.Subset, subset);
    }
    assert.deepEqual([await metric('checked'), await metric('verified'), works()], [api.now / 1000, 0, []]);
    assert.equal((await api.shoal('swarm update --backup-check off')).code, 0);
    lead(week_ms);
    assert.deepEqual(works(), []);
  });

  it('schedules no check while they are off, until the owner asks', async () => {
    await api.shoal('swarm update --backup-check off');
    lead(week_ms);
    assert.deepEqual(works(), []);
    await api.shoal('swarm update --backup-check @weekly');
    lead();
    lead(week_ms);
    assert.equal(works().length, 1);
  });

  it('does nothing in a rehearsal, which removes no expired snapshot either', async () => {
    await api.shoal('swarm update --backup-verify @weekly');
    await api.shoal('volume backup -d shop_data');
    lead();
    changeCluster({ IsRehearsal: true });
    api.reportBackup({ Expired: [{ ID: 'c3' }] });
    lead(week_ms);
    assert.deepEqual([...api.backend.view.list('VolumeWork')], []);
    assert.match((await api.shoal('volume check')).err, /a rehearsal checks no backups/);
  });

  it('warns of a check without a result, and retries it on a manager if the node is down', async () => {
    lead(week_ms);
    changeNode2({ Status: { State: 'down' } });
    lead();
    assert.deepEqual(await codes(), ['warning backup-check-failed']);
    lead(hour_ms);
    assert.notEqual(works()[0]!.NodeID, 'n2');
    assert.equal((await api.shoalWithSteps(await advice(), [() => report()])).code, 0);
    assert.deepEqual(await codes(), []);
  });

  it('has backups into a damaged repository read back, and advises a repair before it offers to remove snapshots', async () => {
    const Damage = 'file "of-another-stack" is broken';
    lead(week_ms);
    report({ Damage });
    const save = () => {
      assert.equal(api.works[0]!.Backup!.IsRepositoryDamaged, true);
      api.reportBackup();
    };
    const saved = await api.shoalWithSteps('volume backup shop_data', [() => lead(), save]);
    assert.match(`${saved.code} ${saved.err}`, /^0 Warning: the repository is damaged/);
    const shop = await api.tokenOf('ci', 'operate', 'shop');
    for (const path of ['/shoal/status', '/shoal/volume-backups'])
      assert.doesNotMatch((await api.call('GET', path, undefined, shop)).text, /of-another-stack/);
    lead(week_ms);
    assert.equal(report({ Damage }).Check?.Subset, '1/1');
    assert.match((await api.shoal('volume check --salvage')).err, /no repository is still damaged after --repair/);
    for (const [repair, left] of [
      ['repair', Damage],
      ['salvage', ''],
    ] as const) {
      assert.deepEqual(await codes(), ['error backup-repository-damaged']);
      assert.equal(await advice(), `volume check --${repair} ${bucket}`);
      const steps = () => {
        assert.equal(report().Check?.Repair, repair);
        assert.deepEqual(works(), [], 'the check waits for the backup');
        api.reportBackup();
        report({ Damage: left });
      };
      const { code, err: stderr } = await api.shoalWithSteps(await advice(), [steps]);
      assert.equal(code, left ? 1 : 0, stderr);
    }
    assert.deepEqual(await codes(), []);
  });

  it('reports the damage that a backup finds, until a check passes', async () => {
    await backUp('shop_data', { Damage: 'pack 12: does not exist' });
    assert.deepEqual(await codes(), ['error backup-repository-damaged']);
    await api.shoalWithSteps('volume check', [() => report()]);
    assert.deepEqual(await codes(), []);
  });

  it('repairs the repository by the command that a failed backup suggests', async () => {
    await backUp('shop_data', { State: 'failed', Err: damagedRepositoryText, Damage: 'pack 12: does not exist' });
    const repair = () => {
      assert.equal(report().Check?.Repair, 'repair');
      api.reportBackup();
      report();
    };
    const { code, err } = await api.shoalWithSteps(argumentsIn(api.records[0]!.Last!.Error).join(' '), [repair]);
    assert.deepEqual([code, await codes()], [0, []], err);
  });

  it('reads the whole repository by the command that a failed test restore suggests', async () => {
    await api.shoalWithSteps('volume verify shop_data', [() => report({ ...restored, State: 'failed', Err: 'bad' })]);
    const command = argumentsIn((await problems())[0]!.Remedy).join(' ');
    let subset: string | undefined;
    const { code } = await api.shoalWithSteps(command, [() => (subset = report().Check?.Subset)]);
    assert.deepEqual([code, subset], [0, '1/1']);
  });

  it("test-restores by the cluster's schedule, and only the service's own command ends a failure", async () => {
    await api.shoal('swarm update --backup-check off --backup-verify @weekly');
    await label({ 'verify.command': 'check-it' });
    lead();
    lead(week_ms);
    assert.deepEqual(api.staged, [works()[0]!.CopyID]);
    const { TestRestore } = report({ ...restored, State: 'failed', Err: 'the command exited with code 1' });
    assert.deepEqual([TestRestore?.Command?.Container?.Command, api.staged], [['check-it'], []]);
    for (const trial of ['--command true', '--snapshot 22'])
      assert.equal((await api.shoalWithSteps(`volume verify ${trial} shop_data`, [() => report(restored)])).code, 0);
    assert.deepEqual([await codes(), await metric('verified')], [['error volume-verify-failed'], 0]);
    const { out: stdout } = await api.shoalWithSteps(await advice(), [
      () => report({ ...restored, Output: '7\x1b[0m rows\n' }),
    ]);
    assert.equal(stdout, '7 rows\nVerified shop_data: snapshot a1a1a1a1 was restored, and the command succeeded.\n');
    assert.deepEqual([await codes(), await metric('verified')], [[], api.now / 1000]);
    await label({ verify: 'off' });
    lead(week_ms);
    assert.deepEqual(works(), []);
    await label({ repository: `${bucket}2` });
    lead();
    assert.equal(await metric('verified'), 0, 'nothing is proven of another repository');
  });

  it('puts a scheduled test restore off while its node is down', async () => {
    await api.shoal('swarm update --backup-check off --backup-verify @weekly');
    changeNode2({ Status: { State: 'down' } });
    lead();
    lead(week_ms);
    assert.deepEqual([works(), await codes()], [[], []]);
    changeNode2({ Status: { State: 'ready' } });
    assert.equal(report(restored).Action, 'verify');
  });

  it('stops retention after a failed test restore, and repeats its command until that or a corrected one passes', async () => {
    await api.shoalWithSteps('volume verify --command check-it shop_data', [
      () => report({ ...restored, State: 'failed', Err: 'bad' }),
    ]);
    await api.shoal('volume backup -d --keep last=1 shop_data');
    lead();
    assert.deepEqual({ ...api.works[0]!.Backup!.Keep }, {});
    const commands: unknown[] = [];
    const end = (status: VolumeWorkStatusInit) =>
      commands.push(report(status).TestRestore?.Command?.Container?.Command[0]);
    const verify = (line: string, status: VolumeWorkStatusInit = restored) =>
      api.shoalWithSteps(line, [() => end(status)]);
    await verify('volume verify --snapshot 22 --command trial shop_data');
    await api.shoalWithSteps('volume verify --command cancelled shop_data', [() => lead(), (interrupt) => interrupt()]);
    await api.shoal('swarm update --backup-check off --backup-verify @weekly');
    lead();
    lead(week_ms);
    end({ State: 'failed', Err: 'no connection' });
    await verify(await advice(), { ...restored, State: 'failed', Err: 'bad' });
    await verify('volume verify --command corrected shop_data');
    assert.deepEqual(await codes(), []);
    await verify('volume verify shop_data');
    assert.deepEqual(commands, ['trial', 'check-it', 'check-it', 'corrected', undefined]);
  });

  it('discards the scratch copy after Ctrl-C, and reports nothing', async () => {
    const { code } = await api.shoalWithSteps('volume verify shop_db', [() => lead(), (interrupt) => interrupt()]);
    lead();
    assert.deepEqual([code, works(), api.staged, await codes(), await metric('verified')], [130, [], [], [], 0]);
  });

  it('refuses malformed schedules', async () => {
    assert.equal((await label({ verify: 'weekly' })).status, 400);
    for (const flag of ['check', 'verify'])
      assert.match((await api.shoal(`swarm update --backup-${flag} weekly`)).err, /is not a valid schedule/);
  });

  it("lets a stack's token test only the last backups of its own services", async () => {
    const [shop, blog] = [await api.tokenOf('shop', 'operate', 'shop'), await api.tokenOf('blog', 'operate', 'blog')];
    const verify = (body: object, token = shop) => api.call('POST', '/shoal/volumes/shop_data/verify', body, token);
    const refusals = [
      await verify({}, blog),
      await verify({ Snapshot: '22' }),
      await api.call('POST', '/shoal/backup-checks', {}, shop),
      await api.call('POST', '/shoal/backup-checks', { Repair: true }, await api.tokenOf('operator', 'operate')),
    ];
    assert.deepEqual(
      refusals.map(({ status }) => status),
      [404, 403, 403, 403],
    );
    const path = `/shoal/backup-checks/${(await verify({ Command: 'ls' })).body.Runs[0].ID}`;
    assert.equal((await verify({ Command: 'another' })).status, 409);
    for (const [token, status] of [
      [shop, 200],
      [blog, 404],
      [await api.tokenOf('viewer', 'view'), 403],
    ] as const)
      assert.equal((await api.call('GET', path, undefined, token)).status, status);
  });
});
