import assert from 'node:assert/strict';
import { MovingCluster } from '../../../helpers/moving-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('a drain of a node with volumes', () => {
  let api: MovingCluster;
  beforeEach(async () => {
    api = await new MovingCluster().start();
  });
  afterEach(() => api.stop());

  const availability = () => api.backend.view.get('Node', 'n2')?.Spec?.Availability;

  it('begins its moves in the same transaction, and ends when the tasks run elsewhere', async () => {
    const commits: string[][] = [];
    api.backend.proposer.store.watch(({ changes }) => commits.push(changes.map(({ kind }) => kind)));
    const steps = [() => api.fill(), () => api.complete(), () => api.startSuccessor()];
    const { code, out, err } = await api.shoalWithSteps('node drain --rate 1m node2', steps);
    assert.deepEqual([code, err, api.change.Rate], [0, '', 2 ** 20]);
    assert.deepEqual(commits[0]?.sort(), ['Node', 'Volume', 'VolumeChange']);
    assert.match(out, /^node2\n.*pass 2, 40%.*Moved shop_data to node\d.*\nnode2: drained\n$/s);
  });

  it('shows in a dry run where tasks go, and how much is copied', async () => {
    const { code, out } = await api.shoal('node drain --dry-run node2');
    assert.deepEqual([code, availability(), api.changes], [0, 'active', []]);
    assert.match(out, /shop_db\.1 +replace +node2 -> node\d +.*with shop_data/);
    assert.match(out, /shop_data would move from node2 to node\d, with the tasks of shop_db: 300MiB to copy/);
  });

  it('leaves a volume that cannot move, and warns of that first and last', async () => {
    await api.addService('pinned', '', 'pinned', ['node.hostname==node2']);
    assert.match(
      (await api.shoal('node drain --dry-run node2')).err,
      /^Warning: pinned cannot leave node2.*would wait/s,
    );
    const stop = () => api.observeTask('task1pinned', { State: 'shutdown' });
    const steps = [stop, () => api.fill(), () => api.complete(), () => api.startSuccessor()];
    const { code, err } = await api.shoalWithSteps('node drain node2', steps);
    assert.deepEqual([code, availability(), api.changes.length], [0, 'drain', 1]);
    assert.match(err, /^Warning: pinned cannot leave node2: pinned\.1 cannot run on /);
    assert.match(
      err,
      /\nWarning: node2 still has the data of pinned, whose tasks wait until the node is active again\.\n$/,
    );
  });

  it('moves nothing with --keep-data', async () => {
    const { code, err } = await api.shoal('node drain -d --keep-data node2');
    assert.deepEqual([code, availability(), api.changes], [0, 'drain', []]);
    assert.match(err, /shop_db\.1 .*shop_data/);
  });

  it('does not stop a task that a failed move has left running, if its volume still cannot leave', async () => {
    await api.shoal('node drain -d node2');
    api.fail('node3 is down');
    for (const node of ['node1', 'node3']) api.observeNode(node, { Status: { State: 'down' } });
    const { code, err } = await api.shoal('node drain node2');
    assert.deepEqual([code, api.change.DefersDrain], [1, true]);
    assert.match(err, /still cannot leave node2.*shop_data: no other node.*shoal node drain --keep-data node2/s);
  });

  it('suggests a command that lists the old copies that stay', async () => {
    await api.move();
    const { err } = await api.shoal('node drain -d node2');
    assert.match((await api.shoal(argumentsIn(err, 'volume ls').join(' '))).out, /shop_data.*node2/);
  });

  it('moves nothing to a node that the same command drains', async () => {
    assert.equal((await api.shoal('node drain -d node2 node1')).code, 0);
    assert.equal(api.change.ToNodeID, 'n3');
  });

  it('leaves a volume that a label keeps, and says so', async () => {
    await api.addService('kept', '', 'kept', [], { Labels: { 'shoal.volume.placement': 'keep' } });
    const { code, err } = await api.shoal('node drain -d node2');
    assert.deepEqual([code, api.changes.length], [0, 1]);
    assert.match(err, /^Warning: kept cannot leave node2: kept has the label shoal\.volume\.placement=keep\nkept\.1 /);
  });

  it('fails if a move does, and lets the task run until --keep-data stops it', async () => {
    const { code, err } = await api.shoalWithSteps('node drain node2', [() => api.fail('no room')]);
    assert.deepEqual([code, availability(), api.change.DefersDrain], [1, 'drain', true]);
    assert.match(err, /has failed: no room\.\nThe data stays on node2.*\n.*--keep-data/);
    assert.deepEqual(
      (await api.problems()).map(({ Message }) => Message),
      ['node2 is drained, but still runs shop_db.1'],
    );
    await api.shoal('node drain -d --keep-data node2');
    assert.equal(api.change.DefersDrain, false);
  });

  it('follows the moves under way when it is run again, and cancels them at Ctrl-C', async () => {
    await api.shoal('node drain -d node2');
    const { code, err } = await api.shoalWithSteps('node drain node2', [(press) => press(), () => api.advance()]);
    assert.deepEqual([code, api.changes.map(({ Phase }) => Phase)], [130, ['failed']]);
    assert.match(err, /was cancelled\.\nThe data stays on node2, where the tasks of shop_db run as before/);
  });

  it('lets its moves go on after the timeout', async () => {
    const { code, err } = await api.shoal('node drain -q --timeout 1s node2');
    assert.deepEqual([code, api.change.IsCancelled], [1, false]);
    assert.equal(err, 'after 1s these volumes are still moving: shop_data. The drain continues.\n');
  });

  it('moves nothing by node update, which names the command that does', async () => {
    const advice = /the volumes of shop_db stay on node2\. To move the volumes too: shoal node drain node2/;
    const dry = await api.shoal('node update --dry-run --availability drain node2');
    assert.match(dry.out + dry.err, advice);
    assert.match((await api.shoal('node update --availability drain node2')).err, advice);
    assert.deepEqual([availability(), api.changes], ['drain', []]);
  });
});
