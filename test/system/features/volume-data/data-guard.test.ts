import assert from 'node:assert/strict';
import { dataGuardStatus } from '../../../../src/features/data-guard/late-writes.js';
import { sourceOfMount } from '../../../../src/features/data-guard/mount-losses.js';
import { lossOfImageUpdate } from '../../../../src/features/data-guard/unattended-losses.js';
import { tendCopy } from '../../../../src/features/volume-data/changes/old-copies.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { protectedVolumes } from '../../../../src/features/volume-data/protection/protected-volumes.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import {
  implicitMounts,
  keptMountsOf,
  keptVolumesOf,
  leftoversFor,
} from '../../../../src/manager/volumes/implicit-mounts.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { VolumeContents } from '../../../../src/model/types.js';
import { volumeNamesOf } from '../../../../src/model/volume/copies.js';
import { mountsIn } from '../../../../src/model/volume/spec-mounts.js';
import type { View } from '../../../../src/store/view.js';
import { BackupCluster } from '../../../helpers/backup-cluster.js';
import { mounting, stackLabels } from '../../../helpers/reported-volumes.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

const [hex, stable] = ['a'.repeat(64), 'shop_db.1.anon.tables'];

describe('the check of data before a change', () => {
  let api: BackupCluster;
  let view: View;
  const random = seededRandom(2);
  beforeEach(async () => {
    api = await new BackupCluster().start();
    ({ view } = api.backend);
  });
  afterEach(() => api.stop());

  function lead(): void {
    const controller = new MountController();
    for (let plans = 0; plans < 10; plans++) {
      const [transaction] = controller.plan(view, api.now, random).transactions;
      if (transaction === undefined) return void api.lead();
      api.backend.commit(transaction);
    }
    assert.fail('the controller does not come to rest');
  }

  function report(Contents: VolumeContents, name = hex, TaskID = 'task1shop_db', IsUnsettled = false): void {
    const Owner = { Stack: 'shop', ServiceName: view.get('Task', TaskID)!.ServiceName, Slot: 1 };
    api.addVolume('node2', name, { Anonymous: { TaskID, Target: '/tables' }, Contents, IsUnsettled }, { Owner });
    lead();
  }

  async function run(line: string, expected = 0): Promise<string> {
    const { code, out, err } = await api.shoal(
      line
        .replace(/^shoal /, '')
        .replaceAll("'", '')
        .replace(/^service (update|restart|rollback)/, '$& -d'),
    );
    assert.equal(code, expected, err);
    lead();
    return out + err;
  }

  const service = () => view.byName('Service', 'shop_db')!;
  const copies = () => [...view.list('VolumeCopy')].filter(({ IsDiscarded }) => !IsDiscarded);
  const problems = () => dataGuardStatus.problems!(view, Date.now());
  const renamed = mounting('shop_db', 'shop', { Source: 'shop_new' });

  /** What the next task would get. */
  function kept(Slot = 1): string[] {
    const task = {
      ...view.get('Task', 'task1shop_db')!,
      Slot,
      ServiceID: service().ID,
      Spec: service().Spec!.TaskTemplate,
    };
    return keptVolumesOf(view, task, implicitMounts(view).get('shop_db') ?? []).map(({ Source }) => Source);
  }

  function replaceTask(oldID: string, ID: string, NodeID = 'n2'): void {
    const task = view.get('Task', oldID)!;
    api.commit(
      updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }),
      { Action: 'observe', Task: { ID: oldID, Status: { ...task.Status, State: 'shutdown' } } },
      {
        Action: 'create',
        Task: { ...task, ID, NodeID, Spec: view.get('Service', task.ServiceID)!.Spec!.TaskTemplate },
      },
    );
    lead();
  }

  for (const [contents, isKept] of Object.entries({
    data: true,
    empty: true,
    unknown: true,
    image: false,
    scratch: false,
  }))
    it(`lets a release ${isKept ? 'keep' : 'renew'} an anonymous volume with ${contents} contents, with or without backups`, async () => {
      report(contents as VolumeContents);
      for (const image of ['two', 'three']) {
        assert.doesNotMatch(await run(`service update --no-resolve-image --image ${image} shop_db`), /data/);
        assert.deepEqual(kept(), isKept ? [hex] : []);
        await api.label();
      }
    });

  it('stops a service that comes back with another volume after its removal', async () => {
    await api.call('DELETE', '/services/shop_db');
    const { status, text } = await api.deploy(renamed);
    assert.deepEqual([status, /start without the data in .* they get shop_new/.test(text)], [400, true], text);
  });

  for (const [what, Driver, Options, status] of [
    ["a plugin's volume", 'cloud', {}, 400],
    ['a volume of the same NFS export', 'local', { type: 'nfs', o: 'addr=10.0.0.9', device: ':/a' }, 200],
  ] as const)
    it(`${status === 200 ? 'accepts' : 'stops'} another name for ${what}`, async () => {
      const VolumeOptions = { DriverConfig: { Name: Driver, Options } };
      await api.deploy(mounting('shop_files', 'shop', { Source: 'shop_a', VolumeOptions }));
      api.addVolume('node2', 'shop_a', { Driver, Options });
      api.addTask('shop_files', 'node2');
      const answer = await api.deploy(mounting('shop_files', 'shop', { Source: 'shop_b', VolumeOptions }));
      assert.equal(answer.status, status, answer.text);
    });

  it('stops a new image over files that the application has changed, and keeps them as an old copy', async () => {
    report('mixed');
    await run('service restart shop_db');
    assert.deepEqual([kept(), kept(2)], [[hex], []]);
    assert.match(lossOfImageUpdate(view, service(), 'two')!, /by hand/);
    assert.match(await run('service update --no-resolve-image --image two shop_db', 1), /without the data in \/tables/);
    await run('service update --no-resolve-image --image two --accept-data-loss shop_db');
    assert.deepEqual([kept(), problems()], [[], []]);
    replaceTask('task1shop_db', 'next');
    report('mixed', 'b'.repeat(64), 'next');
    assert.deepEqual(
      [copies().map(volumeNamesOf), view.volumeOn('n2', stable)?.Description?.Alias?.Volume],
      [[[stable]], hex],
    );
  });

  it('fills a new named volume from the anonymous one, and stops for any other mount in its place', async () => {
    report('data');
    for (const mount of ['type=bind,src=/srv/a', 'src=shop_data', 'type=tmpfs'])
      assert.match(await run(`service update --mount-add ${mount},dst=/tables shop_db`, 1), /another mount replaces/);
    await run('service update --mount-add src=shop_tables,dst=/tables shop_db');
    assert.deepEqual(kept(), [hex]);
    const output = await run('stack rm shop');
    assert.match(output, /the former anonymous volume at \/tables/);
    assert.doesNotMatch(output, /the data in|trash empty/);
    assert.equal(copies().length, 1);
  });

  it('protects the anonymous volume of a removed stack, until it is deployed again or the copy expires', async () => {
    report('data');
    assert.match(await run('stack rm shop'), /stays on node2 for 7 days/);
    assert.ok(protectedVolumes(view).get('n2')!.Names.includes(hex));
    const spec = mounting('shop_db', 'shop', { Source: 'shop_data' });
    await api.deploy(spec);
    lead();
    assert.deepEqual([kept(), copies()], [[hex], []]);
    await run('service rm shop_db');
    const tend = (days: number) => tendCopy(view, copies()[0]!, (at_ms) => at_ms <= api.now + days * 86_400_000);
    assert.deepEqual(tend(6.9), []);
    api.commit(...tend(7));
    lead();
    await api.deploy(spec);
    assert.deepEqual(kept(), []);
  });

  it("keeps the volume of each of a global service's tasks, and a restored service gets the last one", async () => {
    await api.addService('shop_all', 'shop', 'shop_all', [], { Mode: { Global: {} } });
    api.commit(updateIfUnchanged('Task', { ...view.get('Task', 'task1shop_all')!, Slot: 0 }));
    for (let [at, id] = [1, 'task1shop_all']; at <= 6; id = `task${at++}`) {
      report('data', String(at).repeat(64), id);
      if (at < 6) replaceTask(id, `task${at}`);
    }
    await run('service rm shop_all');
    assert.equal(
      copies()
        .map((copy) => volumeNamesOf(copy)[0]![0])
        .join(''),
      '123456',
    );
    assert.ok(protectedVolumes(view).get('n2')!.Names.includes('6'.repeat(64)));
    await run('trash restore shop_all');
    const next = complete('Task', { ServiceID: view.byName('Service', 'shop_all')!.ID, NodeID: 'n2' });
    assert.deepEqual(
      leftoversFor(view, next).map(({ Source }) => Source),
      ['6'.repeat(64)],
    );
  });

  it("gives a global service's next task the volume of one that has crashed, until the service is updated", async () => {
    await api.addService('shop_all', 'shop', 'shop_all', [], { Mode: { Global: {} } });
    const first = view.get('Task', 'task1shop_all')!;
    const taken = () => leftoversFor(view, first).map(({ Source, Target }) => [Source, Target]);
    const crash = (ID: string) => {
      api.commit({ Action: 'observe', Task: { ID, Status: { ...first.Status, State: 'failed' } } });
      lead();
    };
    report('data', hex, first.ID);
    crash(first.ID);
    assert.deepEqual(taken(), [[hex, '/tables']]);
    api.commit({
      Action: 'create',
      Task: { ...first, ID: 'next', KeptVolumes: { Mounts: leftoversFor(view, first) } },
    });
    lead();
    assert.deepEqual(copies(), []);
    crash('next');
    const expires = () => tendCopy(view, copies()[0]!, () => true).length > 0;
    assert.deepEqual([taken().length, expires()], [1, false]);
    await run('service update --env-add A=b shop_all');
    assert.deepEqual([taken(), expires()], [[], true]);
  });

  it("has the data in the anonymous volumes of a job's runs in the trash, but not the middle of a crash loop", async () => {
    await api.addService('shop_job', 'shop', 'shop_job', [], { Mode: { ReplicatedJob: {} } });
    const first = view.get('Task', 'task1shop_job')!;
    const runJob = (digit: number, State: 'complete' | 'failed') => {
      const Task = { ...first, ID: `run${digit}`, JobIteration: { Index: 1 } };
      api.commit({ Action: 'create', Task });
      report('data', String(digit).repeat(64), Task.ID);
      api.commit({ Action: 'observe', Task: { ID: Task.ID, Status: { ...first.Status, State } } });
      lead();
    };
    const kept = () => copies().flatMap(({ IsDiscarded, Volumes }) => (IsDiscarded ? [] : Volumes[0]!.Name[0]));
    for (const digit of [1, 2, 3, 4]) runJob(digit, 'complete');
    assert.deepEqual(kept(), ['1', '2', '3', '4']);
    for (const digit of [5, 6, 7]) runJob(digit, 'failed');
    assert.deepEqual(kept(), ['1', '6', '7']);
    assert.ok(copies().every(({ Retired }) => !Retired!.IsUnexpected));
  });

  it("empties the trash of a volume that a global service's next task awaits only by the printed command", async () => {
    await api.addService('shop_all', 'shop', 'shop_all', [], { Mode: { Global: {} } });
    const { ID, Status } = view.get('Task', 'task1shop_all')!;
    report('data', hex, ID);
    api.commit({ Action: 'observe', Task: { ID, Status: { ...Status, State: 'failed' } } });
    lead();
    const { out, err } = await api.shoal('trash empty');
    assert.equal(copies().length, 1);
    await run(commandIn(out + err, 'volume discard'));
    assert.deepEqual(copies(), []);
  });

  it('lets a replica leave a node that is down only if its anonymous volume is empty', async () => {
    for (const contents of ['empty', 'data'] as const) {
      await api.deploy(mounting(`shop_${contents}`, 'shop', { Target: '/tables' }));
      api.addTask(`shop_${contents}`, 'node2');
      report(contents, contents[0]!.repeat(64), `task1shop_${contents}`);
    }
    api.observeNode('node2', { Status: { State: 'down' } });
    lead();
    assert.deepEqual([...implicitMounts(view).keys()], ['shop_data']);
    assert.deepEqual(keptMountsOf(view, 'shop_data'), implicitMounts(view).get('shop_data'));
    assert.deepEqual(keptMountsOf(view, 'shop'), []);
  });

  for (const contents of ['empty', 'data'] as const)
    it(`holds a drained replica until its node has read the volume again, and found it ${contents}`, async () => {
      await api.deploy(mounting('shop_app', 'shop', { Target: '/tables' }));
      api.addTask('shop_app', 'node2');
      const { ID, Status } = view.get('Task', 'task1shop_app')!;
      report('empty', hex, ID, true);
      assert.doesNotMatch(await run('node rm --force node2', 1), /shop_app/);
      await run('node update --availability drain node2');
      api.commit({ Action: 'observe', Task: { ID, Status: { ...Status, State: 'shutdown' } } });
      lead();
      assert.ok(implicitMounts(view).has('shop_app'));
      const volume = view.volumeOn('n2', hex)!;
      const Description = { ...volume.Description, Contents: contents, IsUnsettled: false };
      api.commit(updateIfUnchanged('Volume', { ...volume, Description }));
      lead();
      assert.equal(implicitMounts(view).has('shop_app'), contents === 'data');
    });

  for (const HadData of [true, false])
    it(`names the unwritten volume on a failed node, and ${HadData ? 'the files that it has after all' : 'forgets it if it is empty'}`, async () => {
      await api.deploy(mounting('shop_app', 'shop', { Target: '/tables' }));
      api.addTask('shop_app', 'node2');
      report('empty', hex, 'task1shop_app', true);
      api.observeNode('node2', { Status: { State: 'down' } });
      lead();
      replaceTask('task1shop_app', 'next', 'n3');
      assert.match(problems()[0]!.Details, /written nothing to .tables of shop_app/);
      api.observeNode('node2', { Status: { State: 'ready' } });
      const tend = () => api.commit(...tendCopy(view, copies()[0]!, () => false));
      tend();
      const done = updateIfUnchanged('VolumeWork', {
        ...[...view.list('VolumeWork')][0]!,
        Status: { State: 'done', HadData },
      });
      api.backend.commit({ Operations: [done], Time: '2099-01-01T00:00:00Z' });
      tend();
      if (HadData) {
        assert.match(copies()[0]!.ExpiresAt, /^2099-01-08/);
        await run(problems()[0]!.Alternatives![0]!.Command);
      }
      assert.deepEqual([problems(), copies()], [[], []]);
    });

  it('removes nothing of a stack if later services would lose data, even more than an error can list', async () => {
    for (const at of '0123456789') {
      await api.addService(`shop_last${at}`, 'shop', 'shop_last', [], { Mode: { Global: {} } });
      const Anonymous = { TaskID: `task1shop_last${at}`, Target: '/tables' };
      api.addVolume('node2', at.repeat(64), { Anonymous, Contents: 'data', Options: { size: '1G' } });
    }
    const { index } = view;
    assert.match((await api.shoal('stack rm shop')).err, /tasks of shop_last.*more, in shop_last.*--accept-data-loss/s);
    assert.equal(view.index, index);
    await run('stack rm --accept-data-loss shop');
    assert.equal(service(), undefined);
  });

  it('fills no named volume that the node may have without reporting it', async () => {
    report('data');
    const Description = { ...view.get('Node', 'n2')!.Description, Limitations: [{ Code: 'too-many-volumes' }] };
    api.observeNode('node2', { Description });
    assert.match(await run('service update --mount-add src=shop_old,dst=/tables shop_db', 1), /another mount replaces/);
  });

  describe('a volume that moves to another path', () => {
    const typo = 'service update --mount-rm /data --mount-add src=shop_data,dst=/date shop_db';
    const notice = /shop_data in \/date, and no longer in \/data/;

    it('stops the command until it is accepted, in both directions', async () => {
      assert.match(await run(typo, 1), /no longer in \/data\s+To keep it, leave shop_data mounted at \/data/);
      assert.match(await run(`${typo} --accept-data-loss`), notice);
      assert.deepEqual(problems(), []);
      assert.match(await run('service rollback shop_db', 1), /shop_data in \/data, and no longer in \/date/);
      await run('service rollback --accept-data-loss shop_db');
      assert.match(await run(typo, 1), notice);
    });

    it('is only named if another mount takes its place', async () => {
      const mounts = '--mount-add src=shop_new,dst=/data --mount-add src=shop_data,dst=/date';
      assert.match(await run(`service update ${mounts} shop_db`), notice);
    });
  });

  it('stops for a dropped volume, a changed directory and a removed node', async () => {
    await api.deploy(mounting('shop_app', 'shop', { Type: 'bind', Source: '/srv/a' }));
    api.addTask('shop_app', 'node2');
    const lines = [
      'service update --mount-add type=bind,src=/srv/b,dst=/data shop_app',
      'service update --mount-rm /data shop_db',
      'node rm --force node2',
    ];
    for (const line of lines) assert.match(await run(line, 1), /To keep it, .*add --accept-data-loss/s);
    assert.equal(await run(`${lines[0]} --dry-run`, 1), await run(lines[0]!, 1));
    assert.match(await run(`${lines[0]} --dry-run --accept-data-loss`), /it stays in \/srv\/a on node2/);
    assert.match(await run('node drain --dry-run node2'), /shop_app stops, and waits for node2/);
  });

  it('advises a drain that moves the data of a node that is to be removed', async () => {
    report('data');
    const [drain] = /shoal node drain .*/.exec(await run('node rm --force node2', 1))!;
    await run(`${drain} -d`);
    assert.deepEqual(volumeNamesOf(api.change), ['shop_data', stable]);
  });

  it('judges a deployment as a whole', async () => {
    const deploy = (...specs: object[]) =>
      api.call(
        'POST',
        '/shoal/stacks/shop/deploy',
        { Prune: true, Services: specs.map((Spec) => ({ Spec })) },
        { 'Shoal-Data-Loss': 'refuse' },
      );
    report('data');
    assert.match((await deploy(renamed)).body.message, /name: shop_data/);
    const heir = mounting('shop_heir', 'shop', { Source: 'shop_data' });
    assert.match((await deploy(heir)).body.message, /before you rename it to shop_heir/);
    assert.equal((await deploy(mounting('shop_db', 'shop', { Target: '/other' }), heir)).status, 200);
  });

  it('stops a deployment that would run a renamed service beside the old one, on the same data', async () => {
    const deploy = (Prune: boolean, ...specs: object[]) =>
      api.call(
        'POST',
        '/shoal/stacks/shop/deploy?dryRun=true',
        { Prune, Services: specs.map((Spec) => ({ Spec })) },
        { 'Shoal-Data-Loss': 'refuse' },
      );
    const Source = 'shop_data';
    const [old, heir] = [mounting('shop_db', 'shop', { Source }), mounting('shop_postgres', 'shop', { Source })];
    assert.match(
      (await deploy(false, heir)).body.message,
      /shop_postgres and shop_db run the same program on the data in shop_data.*\n.*deploy with --prune/,
    );
    const allowed = { ...heir, Labels: { ...stackLabels('shop'), 'shoal.volume.overlap': 'allow' } };
    const reader = mounting('shop_postgres', 'shop', { Source, ReadOnly: true });
    for (const [prunes, ...specs] of [
      [true, heir],
      [false, old, heir],
      [false, allowed],
      [false, reader],
    ] as const)
      assert.equal((await deploy(prunes, ...specs)).status, 200);

    const request = { Prune: true, Kept: ['shop_db'], Services: [{ Spec: heir }] };
    const headers = { 'Shoal-Data-Loss': 'refuse' };
    assert.equal((await api.call('POST', '/shoal/stacks/shop/deploy?dryRun=true', request, headers)).status, 200);

    // Docker's client sends one service at a time, so the old one may still be in its file.
    const ContainerSpec = { ...heir.TaskTemplate.ContainerSpec, Env: ['ROLE=worker'] };
    const sibling = { ...heir, TaskTemplate: { ContainerSpec } };
    assert.equal((await deploy(false, sibling)).status, 400);
    assert.match((await api.deploy(heir)).body.message, /two writers can corrupt it/);
    assert.equal((await api.deploy(sibling)).status, 201);
  });

  it("stops Docker's client from renaming a service with an anonymous volume in two requests", async () => {
    report('data');
    assert.equal((await api.call('DELETE', '/services/shop_db')).status, 200);
    lead();
    const named = (name: string) => mounting(name, 'shop', { Source: 'shop_data' });
    assert.match((await api.deploy(named('shop_heir'))).body.message, /before you rename it to shop_heir/);
    assert.equal((await api.deploy(named('shop_db'))).status, 201);
  });

  describe('a refused loss', () => {
    const label = 'shoal.accept-data-loss';
    const sources = () => mountsIn(service().Spec).map(sourceOfMount);
    const withVolume = (Source: string, ids?: string) => {
      const spec = mounting('shop_db', 'shop', { Source });
      return { ...spec, Labels: { ...spec.Labels, ...(ids && { [label]: ids }) } };
    };
    async function refusedIDs(answer: ReturnType<typeof api.call>): Promise<string> {
      const { status, body } = await answer;
      assert.equal(status, 400);
      return /shoal\.accept-data-loss=(\S+)$/.exec(body.message)![1]!;
    }

    it("is accepted by the label that the error names, also with a stack's token", async () => {
      const token = await api.tokenOf('ci', 'operate', 'shop');
      const id = await refusedIDs(api.deploy(renamed, token));
      assert.deepEqual(sources(), ['shop_data']);
      assert.match((await api.deploy(withVolume('shop_new', id), token)).body.Warnings.join(), /stays in shop_data/);
      assert.deepEqual(sources(), ['shop_new']);
    });

    it('is not accepted by the label of an earlier loss, even in the same words', async () => {
      const id = await refusedIDs(api.deploy(renamed));
      assert.notEqual(await refusedIDs(api.deploy(withVolume('shop_other', id))), id);
      assert.equal((await api.deploy(withVolume('shop_new', id))).status, 200);
      assert.equal((await api.deploy(withVolume('shop_data', id))).status, 200);
      assert.notEqual(await refusedIDs(api.deploy(withVolume('shop_new', id))), id);
    });

    it("is accepted by a container's label, since Dokploy sends no others", async () => {
      const deploy = (Source: string, ForceUpdate: number, Labels = {}) => {
        const ContainerSpec = { Image: 'lab/bb', Mounts: [{ Type: 'volume', Source, Target: '/data' }], Labels };
        const spec = { Name: 'shop_db', TaskTemplate: { ContainerSpec, ForceUpdate }, EndpointSpec: { Mode: 'dnsrr' } };
        return api.deploy(spec);
      };
      assert.equal((await deploy('shop_data', 1)).status, 200);
      const id = await refusedIDs(deploy('shop_new', 2));
      const { status, text } = await deploy('shop_new', 2, { [label]: id });
      assert.equal(status, 200);
      assert.doesNotMatch(text, /no effect/);
    });

    it("is accepted by a node's label before its removal", async () => {
      report('data');
      const remove = () => api.call('DELETE', '/nodes/n2?force=1');
      await run(`node update --label-add ${label}=${await refusedIDs(remove())} node2`);
      assert.equal((await remove()).status, 200);
    });

    it('is accepted alone by its ID, and the suggested flag then accepts all that were named', async () => {
      report('data');
      const change = 'service update --mount-rm /data --mount-add type=tmpfs,dst=/tables shop_db';
      const [first, second] = (await run(change, 1)).match(/(?<=^ {2})[a-p]{8}(?=: )/gm)!;
      const refusal = await run(`${change} --accept-data-loss=${first}`, 1);
      assert.deepEqual(refusal.match(/(?<=^ {2})[a-p]{8}(?=: )/gm), [second]);
      await run(`${change} ${/--accept-data-loss=\S+/.exec(refusal)![0]}`);
    });

    it("of Docker's rollback, which has no labels, is accepted with Shoal's command", async () => {
      await run('service update --mount-rm /data --mount-add src=shop_data,dst=/date --accept-data-loss shop_db');
      const { body } = await api.deploy(renamed, {}, 'rollback=previous');
      await run(`service rollback ${/use the shoal command, and add (\S+)$/.exec(body.message)![1]} shop_db`);
    });

    it('is given to the dashboard as a reason, and accepted by its header', async () => {
      const [{ Code, Facts }] = (await api.deploy(renamed)).body.Reasons;
      assert.deepEqual([Code, Object.keys(Facts)], ['data-at-risk', ['id', 'message', 'remedy']]);
      assert.equal((await api.deploy(renamed, { 'Shoal-Accepted-Losses': Facts.id })).status, 200);
    });
  });

  it("backs up the volume of a renamed stack, and stops before the cluster's backups end", async () => {
    await api.addSecret('word');
    await run('swarm update --backup @daily --backup-repository /mnt/b --backup-password word');
    await api.addService('store_db', 'store', 'shop_data');
    const backedUp = () => api.records.find(({ ServiceName }) => ServiceName === 'store_db')?.Volumes;
    lead();
    assert.equal(backedUp(), undefined);
    await run('stack rm shop');
    assert.deepEqual(backedUp(), ['shop_data']);
    assert.match(await run('swarm update --backup=', 1), /disables the backups of store_db/);
  });
});
