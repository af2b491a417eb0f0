import assert from 'node:assert/strict';
import { createClusterUpgradeController } from '../../../../src/features/cluster-upgrade/controller.js';
import { runLife_ms, upgradeID } from '../../../../src/features/cluster-upgrade/run/stored-run.js';
import type { ControllerInputs } from '../../../../src/manager/controllers/controller.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { installedBuild } from '../../../../src/model/build.js';
import { levelLabel, versionLabel } from '../../../../src/model/feature-level.js';
import { seededRandom } from '../../../../src/model/random.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { localNodeID } from '../../../helpers/memory-backend.js';

describe('the stored run of an upgrade', () => {
  let api: ApiFixture;
  let now_ms: number;

  beforeEach(async () => {
    now_ms = Date.parse('2026-05-04T12:00:00Z');
    api = await new ApiFixture({}, { ...systemClock, now: () => now_ms }).start();
    api.backend.initCluster().addNode({ ID: 'worker' }, 'w1');
    report(localNodeID, 'm1', '0.6.0');
    report('worker', 'w1', '0.5.0');
  });
  afterEach(() => api.stop());

  function report(ID: string, Hostname: string, version: string): void {
    const Engine = { Labels: { [versionLabel]: version, [levelLabel]: '6' } };
    const Node = { ID, Description: { Hostname, Engine } };
    api.backend.commit({ Operations: [{ Action: 'observe', Node }] });
  }

  const record = (id: string, more: object = {}) =>
    api.call('POST', `/shoal/upgrade/runs/${id}`, {
      ToVersion: '0.6.0',
      State: 'running',
      NodeID: 'worker',
      NodesDone: 1,
      Nodes: 2,
      ...more,
    });
  const overview = async (id: string) => (await api.call('GET', `/shoal/upgrade?run=${id}`)).body;
  const shoal = (...words: string[]) => cli({ host: `unix://${api.socket}` }, words);
  const status = async () => (await shoal('status')).out;
  const isForgotten = () =>
    createClusterUpgradeController({} as ControllerInputs)!.plan(api.backend.view, now_ms, seededRandom(1)).transactions
      .length > 0;

  it('shuts out another command until it has ended or expired', async () => {
    assert.equal((await record('a')).status, 204);
    now_ms += runLife_ms - 5_000;
    assert.equal((await overview('a')).Busy, '');
    assert.match((await overview('b')).Busy, /^an upgrade to 0\.6\.0 is already running, from m1.* in 5 s$/);
    assert.equal((await record('b')).status, 409);
    await api.call('DELETE', '/shoal/upgrade/runs/b');
    assert.equal(api.backend.view.count('ClusterUpgrade'), 1);
    now_ms += 5_000;
    assert.deepEqual((await overview('b')).Stopped, { ToVersion: '0.6.0', NodeID: 'worker' });
    assert.equal((await record('b')).status, 204);
    assert.equal((await record('a')).status, 409);
    await api.call('DELETE', '/shoal/upgrade/runs/b');
    assert.equal(api.backend.view.count('ClusterUpgrade'), 0);
  });

  it('is refused with wrong fields', async () => {
    for (const wrong of [{ State: 'done' }, { ToVersion: '' }, { ToVersion: '1\n' }, { Nodes: -1 }, { Cause: 1 }])
      assert.equal((await record('a', wrong)).status, 400, JSON.stringify(wrong));
  });

  it('is progress in shoal status while it runs, and a problem once it has stopped', async () => {
    await record('a');
    assert.match(await status(), /^Upgrade: {3}to 0\.6\.0; 1 of 2 nodes are done, now at w1$/m);
    assert.doesNotMatch(await status(), /The upgrade to|different versions/);
    now_ms += runLife_ms;
    assert.match(await status(), /Nodes run different versions/);
    assert.match(await status(), /The upgrade to 0\.6\.0 has stopped at w1\n {2}The upgrade command was killed/);
    assert.doesNotMatch(await status(), /^Upgrade:/m);
    await record('a', { State: 'failed', Cause: 'no space left' });
    assert.match(await status(), /has failed at w1\n {2}no space left\n.* on m1:\n {2}\$ shoal upgrade --all\n/);
  });

  it('is forgotten when its owner has brought all nodes to one version in another way', async () => {
    await record('a', { State: 'failed' });
    assert.equal(isForgotten(), false);
    report('worker', 'w1', '0.6.0');
    assert.equal(isForgotten(), true);
  });

  it('stays while it runs, and after a failure that versions do not show', async () => {
    report('worker', 'w1', '0.6.0');
    await record('a');
    assert.equal(isForgotten(), false);
    await record('a', { State: 'failed' });
    assert.equal(isForgotten(), false);
  });

  describe('and the command line', () => {
    it('shows the plan for --all with --dry-run or --check, and stores nothing', async () => {
      api.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: 'worker', Status: { State: 'down' } } }] });
      for (const flag of ['--dry-run', '--check']) {
        const { code, out } = await shoal('upgrade', '--all', flag);
        assert.equal(code, 0);
        assert.match(out, /\nw1 +worker +0\.5\.0 +skipped: it is down/);
      }
      const { State, Installed, Nodes } = JSON.parse((await shoal('upgrade', '--all', '--dry-run=json')).out);
      assert.deepEqual([State, Installed, Nodes.length], ['planned', installedBuild(), 2]);
      assert.equal(api.backend.view.count('ClusterUpgrade'), 0);
    });

    it('waits for its own node if that runs the installed build and is not ready, until the timeout or Ctrl-C', async () => {
      api.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: 'worker', Status: { State: 'down' } } }] });
      const { Version: version, Build: build } = installedBuild();
      const readiness = async () => ({ pendingReason: 'no routes', tasks: { assigned: 0, adopted: 0 } });
      Object.assign(api.backend, { version, build, readiness });
      const { err } = await shoal('upgrade', '--all', '--timeout=1s');
      assert.match(err, /^the upgrade has failed at m1: .* not ready after 1 s: no routes\n/);

      let pressCtrlC = () => {};
      const { code } = await cli({ host: `unix://${api.socket}` }, ['upgrade', '--all'], {
        interrupt: (press) => {
          pressCtrlC = press;
        },
        onOutput: (text) => text.startsWith('m1: waiting') && pressCtrlC(),
      });
      assert.deepEqual([code, api.backend.view.get('ClusterUpgrade', upgradeID)?.State], [130, 'interrupted']);
    });

    it('refuses --yes without --all, another machine, a worker, and a run beside another', async () => {
      assert.equal((await shoal('upgrade', '--yes')).code, 125);
      assert.match((await cli({ host: 'tcp://127.0.0.1:1' }, ['upgrade', '--all'])).err, /on the node itself/);
      await record('a');
      assert.match((await shoal('upgrade', '--all')).err, /is already running, from m1/);
      api.backend.isManager = false;
      assert.match((await shoal('upgrade', '--all')).err, /^this node is not a manager/);
    });

    it('stops for a node that is older than 0.5.0, even with --force', async () => {
      report('worker', 'w1', '0.4.0');
      const { code, err } = await shoal('upgrade', '--all', '--force');
      assert.deepEqual([code, api.backend.view.count('ClusterUpgrade')], [1, 0]);
      assert.match(err, /^w1 runs 0\.4\.0.*Upgrade it to 0\.5\.0 first/m);
    });
  });
});
