import assert from 'node:assert/strict';
import { planRestore } from '../../../../src/features/volume-data/changes/plan-replacement.js';
import { workOf } from '../../../../src/features/volume-data/changes/progress.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { outdateStandby } from '../../../../src/manager/volumes/standby.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import { PromotingCluster, standbyStateAt } from '../../../helpers/promoting-cluster.js';
import { argumentsIn, commandIn } from '../../../helpers/suggested-commands.js';

describe('shoal volume promote', () => {
  let api: PromotingCluster;
  beforeEach(async () => {
    api = await new PromotingCluster().start();
  });
  afterEach(() => api.stop());

  const promote = 'volume promote shop_data';
  const steps = () => [() => api.stopTasks(), () => api.install(), () => api.startSuccessor()];
  const linesOf = (text: string) =>
    text
      .replace(/\d+ days/g, 'N days')
      .replace(/until \S+Z/, 'until TIME')
      .replaceAll(api.change.ID, 'ID')
      .split('\n');

  it('says what is lost and what is kept, waits for the old task to be off, and ends when the task runs', async () => {
    api.setState('node2', 'down');
    const dryRun = await api.shoal(`${promote} --dry-run`);
    assert.match(dryRun.out, /shop_data would continue on node3.* days old\.\nLater writes would be missing/);
    assert.match(dryRun.err, /if node2 is only unreachable, shop_db may still run there/);
    const refusal = (await api.shoal(promote)).err;
    assert.match(refusal, /shop_db may still run on node2 and accept writes\. Power off node2/);
    assert.deepEqual(api.changes, []);
    assert.equal(commandIn(dryRun.err, 'node update'), commandIn(refusal, 'node update'));
    assert.equal((await api.shoal(argumentsIn(refusal, 'node update').join(' '))).code, 0);
    const { code, out, err } = await api.shoalWithSteps(promote, steps());
    assert.deepEqual([code, err], [0, '']);
    assert.deepEqual(linesOf(out), [
      'shop_data will continue on node3, with the tasks of shop_db, from the copy of 2020-01-01T00:00:00Z, N days old.',
      'Later writes will be missing. The previous data will go to the trash on node2.',
      'shop_data on node3: waiting',
      'shop_data on node3: putting the data in place',
      'shop_data on node3: promoted; shop_db.1: starting',
      'shop_data on node3: promoted',
      'Promoted the copy of shop_data on node3 as of 2020-01-01T00:00:00Z: at most N days of writes are lost, plus any later ones if an old task still runs.',
      'The previous data is in the trash on node2 until TIME.',
      '  To roll back: shoal trash restore ID-old',
      '  To delete it now: shoal trash empty ID-old',
      '',
    ]);
    const [{ Message, Command } = {}, ...others] = await api.problems();
    assert.deepEqual([Message, others], ['node2 has an outdated copy of shop_data', []]);
    assert.equal((await api.shoal(Command!.replace('shoal ', ''))).code, 0);
    assert.deepEqual(await api.problems(), []);
  });

  it('needs no confirmation for a task that has a lease', async () => {
    const task = api.backend.view.get('Task', 'task1shop_db')!;
    api.commit({ Action: 'remove', Kind: 'Task', ID: task.ID });
    api.commit({ Action: 'create', Task: { ...task, Spec: { ...task.Spec, LeaseMilliseconds: 15_000 } } });
    api.setState('node2', 'down');
    const { out, err } = await api.shoal(`${promote} --dry-run`);
    assert.deepEqual([out.includes('with the tasks of shop_db'), err], [true, '']);
    assert.equal((await api.shoal(`${promote} -d`)).code, 0);
  });

  it('takes the newest complete standby on a node that is up', async () => {
    api.addCopy('newer', 'node1', { StateAt: '2021-01-01T00:00:00Z' });
    api.addCopy('filling', 'node3', { StateAt: '' });
    api.setState('node2', 'down');
    const chosen = async () => JSON.parse((await api.shoal(`${promote} --dry-run=json`)).out).CopyID;
    assert.equal(await chosen(), 'newer');
    api.setState('node1', 'down');
    assert.equal(await chosen(), 'standby3');
    api.setState('node3', 'down');
    assert.match((await api.shoal(promote)).err, /are on nodes that are down: node1, node3/);
  });

  it('points to a move while the volume is at hand, but not once it has disappeared', async () => {
    assert.match(
      (await api.shoal(promote)).err,
      /which is up: "shoal volume move shop_data".*--copy ID:\n {2}standby3/,
    );
    api.commit(updateIfUnchanged('Volume', { ...api.backend.view.volumeOn('n2', 'shop_data')!, IsMissing: true }));
    api.commit(outdateStandby(api.copy('standby3')));
    const problems = await api.problems();
    assert.deepEqual(
      problems.map(({ Code }) => Code),
      ['volume-lost', 'volume-copy-outdated'],
    );
    assert.match(problems[1]!.Details!, /It was a standby for node2, has the state of 2020/);
    assert.equal((await api.shoal(`${promote} -d`)).code, 0);
    assert.equal(api.change.CopyID, 'standby3');
  });

  it('replaces what tasks have written since their node was removed only if the copy is named', async () => {
    api.setState('node2', 'down');
    const volume = api.backend.view.volumeOn('n2', 'shop_data')!;
    api.commit({ Action: 'remove', Kind: 'Node', ID: 'n2' }, { Action: 'remove', Kind: 'Volume', ID: volume.ID });
    assert.equal(JSON.parse((await api.shoal(`${promote} --from n2 --dry-run=json`)).out).FromNode, '');
    api.addVolume('node1', 'shop_data');
    assert.match((await api.shoal(promote)).err, /volumes of that name on node1; .* --copy standby3 --from NODE/);
    api.commit(outdateStandby(api.copy('standby3')));
    api.setState('node1', 'down');
    assert.match((await api.shoal(promote)).err, /has no complete standby copy.*\n {2}standby3: outdated/);
    assert.match(
      (await api.shoal(`${promote} --copy standby3 --from node1 --dry-run`)).out,
      /would go to the trash on node1/,
    );
  });

  it('needs --from if the name is lost on several nodes', async () => {
    api.addVolume('node1', 'shop_data');
    api.addCopy('other', 'node3', { SourceNodeID: api.nodeID('node1') });
    for (const node of ['node1', 'node2']) api.powerOff(node);
    assert.match((await api.shoal(promote)).err, /lost on several nodes \(node2, node1\): choose one with --from/);
    assert.equal((await api.shoal(`${promote} -d --from node1`)).code, 0);
    assert.equal(api.change.CopyID, 'other');
  });

  it('refuses what cannot be done', async () => {
    api.addCopy('filling', 'node1', { StateAt: '' });
    api.addVolume('node1', 'plain');
    const refusals = {
      'volume promote nothing': /volume nothing not found/,
      'volume promote plain': /plain has no complete standby copy/,
      'volume promote plain --copy standby3': /plain has no copy standby3/,
      [`${promote} --copy standby`]: /has no copy standby\. It has these:\n {2}standby3: standby, on node3, of \S+\n$/,
      [`${promote} --copy filling`]: /it is not complete/,
      [`${promote} --from nowhere`]: /node nowhere not found/,
    };
    for (const [line, message] of Object.entries(refusals)) assert.match((await api.shoal(line)).err, message);
    assert.equal((await api.call('POST', '/shoal/volumes/shop_data/promote', { Copy: 3 })).status, 400);
    assert.deepEqual(api.changes, []);
  });

  it('follows one that is under way, which keeps its copy, and is cancelled only before it installs', async () => {
    api.powerOff('node2');
    const { out } = await api.shoal(`${promote} -d`);
    assert.equal((await api.shoal(`${promote} -d`)).out, out);
    assert.match((await api.shoal('volume discard -f standby3')).err, /promote --cancel --from node2 shop_data/);
    assert.match((await api.shoal('volume move shop_data')).err, /a promotion of shop_data on node3 is in progress/);
    assert.match((await api.shoal('node drain node3')).err, /a promotion of shop_data on node3 is in progress/);
    const cancelled = await api.shoalWithSteps(`${promote} --cancel`, [() => api.advance()]);
    assert.match(
      cancelled.out,
      /The promotion of shop_data on node3 was cancelled\.\nThe current data is still on node2/,
    );
    await api.shoal(`${promote} -d`);
    api.stopTasks();
    assert.match((await api.shoal(`${promote} --cancel`)).err, /too late to cancel the promotion of shop_data/);
    assert.match((await api.shoal('volume discard -f standby3')).err, /is putting this copy in place/);
    assert.deepEqual([api.change.IsCancelled, api.copy('standby3').IsDiscarded], [false, false]);
  });

  it('can be cancelled while its installation is held up on another node', async () => {
    api.powerOff('node2');
    await api.shoal(`${promote} -d`);
    api.stopTasks();
    const Status = { State: 'failed' as const, Err: 'no answer', IsUndecided: true };
    api.commit(updateIfUnchanged('VolumeWork', { ...workOf(api.backend.view, api.change, 'install')!, Status }));
    api.commit(updateIfUnchanged('VolumeChange', { ...api.change, Awaits: 'a retry' }));
    const { code } = await api.shoalWithSteps(`${promote} --cancel`, [() => api.advance()]);
    assert.deepEqual([code, api.change.Phase, api.copy('standby3').IsDiscarded], [0, 'failed', false]);
  });

  it('fails with the reason, which shoal status has too', async () => {
    api.powerOff('node2');
    const comeBack = () => {
      api.setState('node2', 'ready');
      api.advance();
    };
    const { code, err } = await api.shoalWithSteps(`${promote} -q`, [comeBack]);
    assert.equal(code, 1);
    assert.match(err, /The promotion of shop_data on node3 has failed: node2 is back, with newer data\./);
    const [{ Code, Details, Command } = {}] = await api.problems();
    assert.deepEqual([Code, Details, Command], ['volume-promotion-failed', 'node2 is back, with newer data', '']);
  });

  it('is named by shoal status, with its loss, if the leader has begun it', async () => {
    api.powerOff('node2');
    await api.shoal(`${promote} -d`);
    for (const step of steps()) step();
    api.commit(
      updateIfUnchanged('VolumeChange', { ...api.change, MaxLossMilliseconds: 60_000, LossMilliseconds: 41_200 }),
    );
    const { Message } = (await api.problems()).find(({ Code }) => Code === 'volume-failed-over')!;
    assert.equal(Message, 'shop_data failed over to the copy on node3: at most 42 s of writes are lost');
  });

  it('undoes a restore in place, which the lists show as one', async () => {
    const { view } = api.backend;
    const volumes = [view.volumeOn('n2', 'shop_data')!.Description!];
    const restore = complete('RestoreOrder', { SnapshotID: 'a', Sources: ['shop_data'] });
    const request = { volumes, stack: 'shop', from: view.get('Node', 'n2'), to: undefined, restore };
    const VolumeChange = planRestore(view, { ...request, stateAt: standbyStateAt }, Date.now(), seededRandom(1));
    api.commit({ Action: 'create', VolumeChange });
    api.advance();
    const report = (Status: object) =>
      api.commit(updateIfUnchanged('VolumeWork', { ...workOf(view, api.change, 'restore')!, Status }));
    report({ State: 'working', DoneBytes: 1, TotalBytes: 4 });
    assert.match((await api.shoal('service ps shop_db')).out, /is restored on node2: reading the backup, 25%/);
    assert.match((await api.shoal('volume ls --filter node=node2')).out, /shop_data .* Being restored on node2/);
    report({ State: 'done' });
    for (const step of steps()) step();
    const { Message, OldCopyID, OldCopyNode } = (await api.call('GET', `/shoal/volume-moves/${api.change.ID}`)).body;
    assert.deepEqual([Message, OldCopyNode], ['restored', 'node2']);
    const { code, err } = await api.shoal(`${promote} -d --copy ${OldCopyID}`);
    const { Kind, FromNodeID, ToNodeID } = api.change;
    assert.deepEqual([code, err, Kind, FromNodeID, ToNodeID], [0, '', 'promotion', 'n2', 'n2']);
  });
});
