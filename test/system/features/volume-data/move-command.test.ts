import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { MovingCluster } from '../../../helpers/moving-cluster.js';

describe('shoal volume move', () => {
  let api: MovingCluster;
  beforeEach(async () => {
    api = await new MovingCluster().start();
  });
  afterEach(() => api.stop());

  const move = 'volume move shop_data node3';
  const rows = async (line: string) => (await api.shoal(line)).out.trimEnd().split('\n');

  it('says in a dry run what goes along, and how much', async () => {
    await api.addService('shop_backup', 'shop', 'shop_data');
    const { code, out } = await api.shoal(`${move} --dry-run`);
    const plan = 'shop_data would move from node2 to node3, with the tasks of shop_backup and shop_db: 300MiB to copy.';
    assert.deepEqual([code, out, api.changes], [0, `Dry run: nothing was changed.\n${plan}\n`, []]);
  });

  it('shows progress and the expected pause, outlasts a leader, and ends when the task runs again', async () => {
    const { code, out, err } = await api.shoalWithSteps(move, [
      () => api.fill(),
      () => (api.backend.hasLeader = false),
      () => (api.backend.hasLeader = true),
      () => api.complete(),
      () => api.startSuccessor(),
    ]);
    assert.deepEqual([code, err], [0, '']);
    assert.deepEqual(out.replace(/until \d{4}-[\d-]+T[\d:]+Z/, 'until TIME').split('\n'), [
      'shop_data to node3: waiting',
      'shop_data to node3: 300MiB, pass 2, 40%; expected pause: a restart and 1.2 s',
      'shop_data to node3: moved; shop_db.1: starting',
      'shop_data to node3: moved',
      'Moved shop_data to node3: 310MiB sent; shop_db paused for 2.5 s.',
      `The old copy is in the trash on node2 until TIME. To delete it now: shoal trash empty ${api.change.ID}-old`,
      '',
    ]);
  });

  it('fails with the reason, which shoal status has too until the next move', async () => {
    const { code, err } = await api.shoalWithSteps(`${move} -q`, [() => api.fail('node3 has too little room')]);
    assert.equal(code, 1);
    assert.equal(
      err,
      'The move of shop_data to node3 has failed: node3 has too little room.\nThe data stays on node2, where the tasks of shop_db run as before.\n',
    );
    const [{ Code, Details, Command } = {}, ...others] = await api.problems();
    assert.deepEqual([Code, Details, others], ['volume-move-failed', 'node3 has too little room', []]);
    assert.equal((await api.shoal(`${Command!.replace('shoal ', '')} -d`)).code, 0);
    assert.deepEqual(await api.problems(), []);
  });

  it('does not say that the data is safe if its node was removed', async () => {
    const remove = () => {
      api.commit({ Action: 'remove', Kind: 'Node', ID: 'n2' });
      api.advance();
    };
    const gone = /The data is only on the node that was removed/;
    assert.match((await api.shoalWithSteps(move, [remove])).err, gone);
    assert.match((await api.problems())[0]!.Remedy!, gone);
  });

  it('fails if the task does so on the new node', async () => {
    const crash = () => api.observeTask('successor', { State: 'failed', Err: 'exit 3' });
    const { code, out, err } = await api.shoalWithSteps(move, [() => api.fill(), () => api.complete(), crash]);
    assert.deepEqual([code, err], [1, 'shop_db.1 has failed on node3: exit 3\n']);
    assert.match(out, /The old copy is in the trash on node2/);
  });

  it('cancels at Ctrl-C', async () => {
    const { code, err } = await api.shoalWithSteps(move, [() => api.fill(), (press) => press(), () => api.advance()]);
    assert.equal(code, 130);
    assert.match(err, /was cancelled\.\nThe data stays on node2, where the tasks of shop_db run as before/);
    assert.deepEqual([api.change.Phase, await api.problems()], ['failed', []]);
  });

  it('says so if Ctrl-C comes too late', async () => {
    const late = (press: () => void) => {
      press();
      api.complete();
    };
    const { code, out } = await api.shoalWithSteps(move, [() => api.fill(), late]);
    assert.deepEqual([code, api.change.IsCancelled], [0, false]);
    assert.match(out, /Moved shop_data to node3/);
  });

  it('follows a detached move when it is run again, refuses another target, and cancels it', async () => {
    const { out } = await api.shoal(`${move} -d --rate 20m`);
    assert.deepEqual([out, api.change.Rate], [`${api.change.ID}\n`, 20 * 2 ** 20]);
    api.fill();
    assert.equal((await api.shoal(`${move} -d`)).out, out);
    assert.match(
      (await api.shoal('volume move shop_data node1')).err,
      /already moving to node3.*--cancel --from node2 shop_data/,
    );
    const cancelled = await api.shoalWithSteps('volume move --cancel shop_data', [() => api.advance()]);
    assert.deepEqual([cancelled.code, api.changes.length, api.change.Phase], [0, 1, 'failed']);
    assert.equal((await api.shoal('volume move --cancel shop_data')).err, 'no move of shop_data is in progress\n');
  });

  it('makes one move of two requests at once', async () => {
    const request = () => api.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node3' });
    await request();
    const first = api.change;
    api.commit({ Action: 'remove', Kind: 'VolumeChange', ID: first.ID });
    api.backend.beforePropose = () => {
      api.backend.beforePropose = undefined;
      const volume = api.backend.view.volumeOn('n2', 'shop_data')!;
      api.commit({ Action: 'create', VolumeChange: first }, updateIfUnchanged('Volume', volume));
    };
    const { status, body } = await request();
    assert.deepEqual([status, body.ID, api.changes.length], [200, first.ID, 1]);
  });

  it('needs --from if several nodes have the name', async () => {
    api.addVolume('node1', 'shop_data');
    assert.match((await api.shoal(move)).err, /is ambiguous .* choose one with --from/);
    assert.equal((await api.shoal(`${move} -d --from node2 --rate 0`)).code, 0);
    assert.deepEqual([api.change.FromNodeID, api.change.Rate], ['n2', -1]);
  });

  it('refuses what cannot be done', async () => {
    const refusals = {
      'volume move nothing node3': /volume nothing not found/,
      'volume move shop_data nowhere': /node nowhere not found\. The cluster has \w/,
      'volume move shop_data node2': /it is on node2 already/,
      [`${move} --rate 5`]: /at least 65536 bytes per second/,
    };
    for (const [line, message] of Object.entries(refusals)) assert.match((await api.shoal(line)).err, message);
    for (const body of [{ Node: 3 }, { Rate: -2 }, { Rate: '1m' }, []])
      assert.equal((await api.call('POST', '/shoal/volumes/shop_data/move', body)).status, 400);
    assert.deepEqual(api.changes, []);
  });

  it('shows in the lists of tasks and volumes', async () => {
    await api.shoal(`${move} -d`);
    api.fill();
    const [state] = await rows('service ps --format {{.CurrentState}}|{{.Error}} shop_db');
    assert.match(state!, /^Running.*, moves to node3: pass 2, 40%; expected pause: a restart and 1\.2 s\|$/);
    assert.deepEqual(await rows('volume ls --format {{.Node}}:{{.State}}'), [
      'node2:Moving to node3',
      'node3:Incoming',
    ]);
    const { code, err } = await api.shoal('volume discard shop_data');
    assert.deepEqual([code, err], [1, 'shop_data has no old copy\n']);
    assert.equal((await api.call('DELETE', `/shoal/volume-copies/${api.change.CopyID}`)).status, 400);
  });

  describe('leaves an old copy, which', () => {
    beforeEach(() => api.move());
    const oldCopy = () => [...api.backend.view.list('VolumeCopy')].find(({ Purpose }) => Purpose === 'moved')!;

    it('is listed with its volume, and not as unused', async () => {
      const [, old, current, ...others] = (await rows('volume ls')).map((row) => row.split(/ {2,}/).slice(1).join('|'));
      assert.match(old!, /^shop_data \(copy\)\|node2\|local\|local\|300MiB\|Old copy, until \S+Z\|shop\|?$/);
      assert.deepEqual([current, others], ['shop_data|node3|local|local|300MiB|In use|shop|shop_db', []]);
      assert.equal((await api.shoal('volume ls -q --filter state=unused')).out, '');
      assert.deepEqual(await rows('volume inspect --format {{.Node}} shop_data'), ['node3']);
    });

    it('does not move', async () => {
      const { err } = await api.shoal(`volume move shoal-copy-${oldCopy().ID}-shop_data node1`);
      assert.match(err, /is part of a copy, which cannot be moved/);
    });

    it('can be discarded', async () => {
      assert.equal((await api.shoal('volume discard --node node3 shop_data')).code, 1);
      assert.equal((await api.shoal('volume discard shop_data')).out, 'node2 will remove the old copy of shop_data\n');
      assert.equal(oldCopy().IsDiscarded, true);
    });

    it('needs attention if its node cannot remove it', async () => {
      api.commit(updateIfUnchanged('VolumeCopy', { ...oldCopy(), Error: 'volume is in use' }));
      const [{ Message, Details } = {}] = await api.problems();
      assert.deepEqual([Message, Details], ['node2 cannot remove its old copy of shop_data', 'volume is in use']);
      assert.match((await api.shoal('volume discard shop_data')).err, /until this error is fixed: volume is in use/);
    });
  });
});
