import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { PromotingCluster } from '../../../helpers/promoting-cluster.js';

describe('copies of a volume', () => {
  let api: PromotingCluster;
  beforeEach(async () => {
    api = await new PromotingCluster().start();
  });
  afterEach(() => api.stop());

  const offer =
    /node3 has a standby copy of shop_data from 2020\S+ To continue from it: shoal volume promote --copy standby3 shop_data/;
  const other = { SourceNodeID: '', StateAt: '' };

  it('are listed with their nodes, purposes and ages', async () => {
    api.addCopy('filling', 'node1', { StateAt: '' });
    api.addCopy('staged', 'node2', { Purpose: 'staged', ...other });
    api.addCopy('outdated', 'node3', { Purpose: 'outdated', ...other });
    const { out } = await api.shoal('volume ls --format {{.Node}}|{{.Copy}}|{{.State}}|{{.Standbys}}');
    assert.deepEqual(
      out
        .replace(/\d+ years/g, 'N years')
        .trimEnd()
        .split('\n'),
      [
        'node1|filling|Standby for node2, not complete yet|',
        'node2||In use|node3 (N years old), node1 (not complete yet)',
        'node2|staged|Staged for a backup|',
        'node3|standby3|Standby for node2, N years old|',
        'node3|outdated|Outdated, until discarded|',
      ],
    );
    assert.equal((await api.shoal('volume ls --filter state=outdated --format {{.Copy}}')).out, 'outdated\n');
  });

  it('are discarded by the name of the volume, but a standby only with its node, and not while a backup reads them', async () => {
    api.addCopy('outdated', 'node3', { Purpose: 'outdated', ...other });
    api.addCopy('staged', 'node2', { Purpose: 'staged', ...other });
    const discard = 'volume discard shop_data';
    assert.equal((await api.shoal(discard)).out, 'node3 will remove the outdated copy of shop_data\n');
    assert.match((await api.shoal(discard)).err, /has no old copy\. For a standby copy give --node, or its ID/);
    assert.match((await api.shoal('volume discard -f staged')).err, /a backup reads this copy/);
    api.addCopy('needless', 'node1');
    assert.deepEqual((await api.shoal('volume discard needless')).err, '');
    await api.shoal('service update -d --label-add shoal.volume.copies=1 shop_db');
    assert.match(
      (await api.shoal(`${discard} --node node3`)).err,
      /will be created again, because the label shoal\.volume\.copies/,
    );
    assert.deepEqual([api.copy('standby3').IsDiscarded, api.copy('staged').IsDiscarded], [true, false]);
  });

  it('are discarded only by force once the volume is lost', async () => {
    api.addCopy('moved', 'node1', { Purpose: 'moved', ...other });
    api.setState('node2', 'down');
    for (const id of ['standby3', 'moved']) {
      assert.match((await api.shoal(`volume discard ${id}`)).err, /may be all that is left of shop_data.*--force/);
      assert.equal(api.copy(id).IsDiscarded, false);
      assert.deepEqual([(await api.shoal(`volume discard -f ${id}`)).err, api.copy(id).IsDiscarded], ['', true]);
    }
  });

  it('need attention if the files of a standby have disappeared', async () => {
    api.commit(updateIfUnchanged('VolumeCopy', { ...api.copy('standby3'), StateAt: '', Error: 'gone' }));
    const [{ Code, Details } = {}, ...others] = await api.problems();
    assert.deepEqual([Code, Details, others], ['volume-standby-missing', 'gone', []]);
  });

  it('are offered when a node that is down is removed', async () => {
    api.setState('node2', 'down');
    const { code, err } = await api.shoal('node rm node2');
    assert.equal(code, 0);
    assert.match(err, /tasks wait until you recover it/);
    assert.match(err, offer);
  });

  it('are offered before a node that is down is removed, which needs --force with --volume-on-loss start-empty', async () => {
    await api.shoal('swarm update --volume-on-loss start-empty');
    api.powerOff('node2');
    const refused = await api.shoal('node rm node2');
    assert.match(refused.err, /would start with empty volumes\. Promote their copies first, or add --force/);
    const forced = await api.shoal('node rm --force --accept-data-loss node2');
    assert.deepEqual([refused.code, forced.code], [1, 0]);
    for (const { err } of [refused, forced]) assert.match(err, offer);
  });

  it('are offered when data is given up', async () => {
    api.powerOff('node2');
    const task = api.backend.view.get('Task', 'task1shop_db')!;
    const waiting = { ...task, ID: 'waiting', NodeID: '', Status: { State: 'pending' as const } };
    api.commit(updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }), { Action: 'create', Task: waiting });
    assert.match((await api.shoal('service update -d --start-empty shop_db')).err, offer);
  });

  it('are accounted for when their node is drained or removed', async () => {
    api.addCopy('outdated', 'node3', { Purpose: 'outdated', ...other });
    const drained = (await api.shoal('node drain -d node3')).err;
    assert.match(drained, /node3 keeps its standby copies of shop_data until another node has complete ones/);
    assert.match(drained, /the old copies of shop_data stay on node3, and are not recreated elsewhere/);
    const removed = (await api.shoal('node rm --force node3')).err;
    assert.match(removed, /node3 had standby copies of shop_data: new copies are created/);
    assert.match(removed, /the copies of shop_data on node3 are no longer tracked/);
  });
});
