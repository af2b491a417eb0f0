import assert from 'node:assert/strict';
import type { UpgradeAllOptions } from '../../../../src/features/cluster-upgrade/cli/upgrade-all.js';
import type { UpgradeTarget } from '../../../../src/features/cluster-upgrade/run/plan.js';
import { type KnownNode, type RunRecord, runLife_ms } from '../../../../src/features/cluster-upgrade/run/stored-run.js';
import { seededRandom } from '../../../../src/model/random.js';
import {
  daemonError,
  newBuild,
  PlayedNode,
  PlayedUpgrade,
  playedTimes,
} from '../../../helpers/upgrades/played-upgrade.js';
import { promisesSettled, World } from '../../../simulation/world.js';

const restart_ms = 3_000;

describe('shoal upgrade --all', () => {
  let world: World;
  let nodes: Map<string, PlayedNode>;
  /** What the managers know differently. */
  let known: Record<string, Partial<KnownNode>>;
  let leader: string;
  let restarted: string[];
  let stored: (RunRecord & { at_ms: number }) | undefined;
  let target: Partial<UpgradeTarget>;
  const node = (name: string) => nodes.get(name)!;

  /** Names that begin with m are managers. The command runs on m1. */
  function cluster(...names: string[]): void {
    world = new World(seededRandom(1), promisesSettled);
    [known, leader, restarted, stored, target] = [{}, 'm2', [], undefined, {}];
    nodes = new Map();
    for (const name of names) addNode(name);
  }
  beforeEach(() => cluster('w10', 'w2', 'm3', 'm2', 'm1'));

  function addNode(name: string): void {
    const restart = async () => {
      const others = [...nodes].filter(([, one]) => one.installation.LastInstall?.State === 'running');
      restarted.push(others.some(([other]) => other !== name) ? `${name} beside another` : name);
      await world.sleep(restart_ms);
    };
    nodes.set(name, new PlayedNode(world, restart));
  }

  function command(): PlayedUpgrade {
    let hasRecorded = false;
    return new PlayedUpgrade(world, nodes, 'm1', {
      overview: async () => ({
        NodeID: 'm1',
        FeatureLevel: 4,
        Busy: '',
        ...(stored && !hasRecorded && { Stopped: stored }),
        Nodes: [...nodes].map(([ID, { installation }]) => ({
          ID,
          Name: ID,
          IsManager: ID.startsWith('m'),
          IsLeader: ID === leader,
          Vote: ID.startsWith('m') ? 'reachable' : 'none',
          IsDown: false,
          Version: installation.Running!.Version,
          FeatureLevel: 4,
          ...known[ID],
        })),
      }),
      async record(run) {
        hasRecorded = true;
        stored = { ...run, at_ms: world.now_ms };
      },
      async forget() {
        stored = undefined;
      },
    });
  }

  /** `meanwhile` is called after each event. */
  async function upgrade(
    options: Partial<UpgradeAllOptions> = {},
    meanwhile: (run: PlayedUpgrade) => unknown = () => {},
    run = command(),
  ): Promise<PlayedUpgrade> {
    const end = run.start(target, options);
    await world.run(world.now_ms + 600_000, () => {
      meanwhile(run);
      return run.code !== undefined;
    });
    await end;
    return run;
  }

  const plan = async () => (await upgrade({ isDryRun: true })).out;

  it('upgrades this node, the other managers with the leader last, then the workers, and shows each step', async () => {
    const { code, out, err } = await upgrade();
    assert.deepEqual([code, err, stored], [0, '', undefined]);
    assert.deepEqual(restarted, ['m1', 'm3', 'm2', 'w2', 'w10']);
    assert.match(
      out,
      /^Installed here: 0\.4\.0 \(build new\)\n\nNODE +ROLE +RUNS +PLAN\nm1 +manager +0\.3\.0 +upgrade\n/,
    );
    assert.match(out, /\nm3: sending the package …\nm3: installing …\nm3: runs 0\.4\.0, ready after [\d.]+ s\n/);
    assert.match(out, /\nAll nodes run 0\.4\.0\.\n$/);
  });

  it('packs and sends while other nodes are at work, and sends to each node once', async () => {
    await upgrade();
    const unavoidable_ms = restart_ms + playedTimes.send_ms + 4 * (playedTimes.unpack_ms + restart_ms);
    assert.ok(world.now_ms < unavoidable_ms + 1_000, `${world.now_ms} ms`);
    assert.deepEqual(
      [...nodes.values()].map(({ received }) => received),
      [1, 1, 1, 1, 0],
    );
  });

  it('follows the lead when it moves, and takes a node that joins meanwhile', async () => {
    await upgrade({}, () => {
      if (restarted.length === 0 || nodes.has('w3')) return;
      leader = 'm3';
      addNode('w3');
    });
    assert.deepEqual(restarted, ['m1', 'm2', 'm3', 'w2', 'w3', 'w10']);
  });

  it('changes nothing in a dry run, nor when all nodes are up to date', async () => {
    assert.match(await plan(), /\nw10 +worker +0\.3\.0 +upgrade\n\nDry run: nothing was changed\.\n$/);
    assert.deepEqual([restarted, stored, node('m2').received], [[], undefined, 0]);
    await upgrade();
    restarted = [];
    const { code, out } = await upgrade({ force: true });
    assert.deepEqual([code, restarted], [0, []]);
    assert.match(out, /w10 +worker +0\.4\.0 +up to date\n\nAll nodes run 0\.4\.0\.\n$/);
  });

  it('upgrades a node that runs another build of the same version', async () => {
    for (const one of nodes.values()) one.change({ Running: newBuild });
    node('w2').change({ Running: { ...newBuild, Build: 'other' } });
    await upgrade();
    assert.deepEqual(restarted, ['w2']);
  });

  it('upgrades the others, names each node that it leaves out with what to do, and fails', async () => {
    cluster('m1', 'w1', 'w2', 'w3', 'w5', 'w6', 'w7', 'w8');
    node('w1').change({ Accepts: false });
    node('w2').change({ Architecture: 'arm64' });
    node('w3').change({ Kind: 'npm' });
    known.w5 = { IsDown: true };
    node('w6').isAnswering = false;
    node('w7').change({ Running: { Version: '0.10.0', Build: 'x' } });
    const { code, err } = await upgrade();
    assert.deepEqual([code, restarted, stored], [1, ['m1', 'w8'], undefined]);
    for (const line of [
      /^The upgrade to 0\.4\.0 is done on 2 nodes of 8\. Not upgraded:$/m,
      /^ {2}w1: .*SHOAL_ACCEPT_UPGRADES=yes/m,
      /^ {2}w2: .*arm64/m,
      /^ {2}w3: .*npm/m,
      /^ {2}w5: it is down: bring it back/m,
      /^ {2}w6: it does not respond \(connection refused\)/m,
      /^ {2}w7: it has 0\.10\.0, which is newer/m,
    ])
      assert.match(err, line);
  });

  it('has nothing to send from an installation by npm, and asks nobody for consent then', async () => {
    target = { Kind: 'npm' };
    for (const one of nodes.values()) one.change({ Kind: 'npm', Accepts: false });
    const { err } = await upgrade();
    assert.deepEqual(restarted, ['m1']);
    assert.match(err, /m2: only the Debian package and the tarball can be sent/);
  });

  it('upgrades no worker while a manager is left out, and goes on once that was upgraded by hand', async () => {
    node('m3').change({ Accepts: false });
    assert.match((await upgrade()).err, /w2: managers must be upgraded first: m3\n/);
    assert.deepEqual(restarted, ['m1', 'm2']);
    node('m3').change({ Running: newBuild });
    assert.equal((await upgrade()).code, 0);
    assert.deepEqual(restarted, ['m1', 'm2', 'w2', 'w10']);
  });

  it('lets no worker wait for a manager that is newer, or down and upgraded', async () => {
    for (const name of ['m1', 'm2']) node(name).change({ Running: newBuild });
    node('m3').change({ Running: { Version: '0.5.0', Build: 'x' } });
    known.m2 = { IsDown: true, Vote: 'unreachable' };
    await upgrade();
    assert.deepEqual(restarted, ['w2', 'w10']);
  });

  it('refuses, also in a dry run, if the managers would lose their quorum', async () => {
    known.m3 = { IsDown: true, Vote: 'unreachable' };
    for (const isDryRun of [true, false]) {
      const { code, err } = await upgrade({ isDryRun });
      assert.deepEqual([code, restarted, stored], [1, [], undefined]);
      assert.match(err, /would lose their quorum.*bring back m3 first \(--force ignores this\)/);
    }
  });

  it('upgrades two managers only by force, which it passes on', async () => {
    cluster('m1', 'm2');
    assert.match((await upgrade()).err, /add a third manager first/);
    const run = command();
    const { install } = run.means;
    const passed: unknown[] = [];
    run.means.install = (id, sha256, settings) => {
      passed.push(settings);
      return install(id, sha256, settings);
    };
    assert.equal((await upgrade({ force: true, timeout_ms: 7_000 }, undefined, run)).code, 0);
    assert.deepEqual(passed, [{ force: true, timeout_ms: 7_000 }]);
  });

  it('waits a moment for the manager that it has upgraded to be seen, and stops if it is not', async () => {
    const { err } = await upgrade({}, () => {
      known.m1 = { Vote: restarted.length > 0 && world.now_ms < 8_000 ? 'unreachable' : 'reachable' };
      if (node('m3').isNew) known.m3 = { Vote: 'unreachable' };
    });
    assert.deepEqual(restarted, ['m1', 'm3']);
    assert.match(err, /^the upgrade has failed at m2: the managers would lose their quorum/);
  });

  for (const failure of ['early', 'late'] as const) {
    it(`stops at an installation that fails ${failure}, with its cause, and continues there when repeated`, async () => {
      node('m2').failure = failure;
      const { code, err } = await upgrade();
      assert.equal(code, 1);
      assert.match(err, /^the upgrade has failed at m2: dpkg: no space left\n {2}on {2}\[2Jdevice\n.*2 nodes of 5/);
      assert.deepEqual([stored?.State, stored?.NodeID, node('w2').isNew], ['failed', 'm2', false]);
      assert.equal((await upgrade()).code, 0);
      assert.deepEqual(restarted, ['m1', 'm3', 'm2', ...(failure === 'late' ? ['m2'] : []), 'w2', 'w10']);
      assert.deepEqual([node('m2').installation.LastInstall?.State, node('m2').received], ['done', 1]);
    });
  }

  it('gives no second node a package after which the first has not come back, unless by force', async () => {
    node('w2').failure = 'fatal';
    assert.match((await upgrade()).err, /failed at w2: after 120 s its daemon does not respond.*journalctl -u shoal/);
    assert.match((await upgrade()).err, /^nothing was changed: the upgrade stopped at w2, which is now unreachable/);
    assert.equal(node('w10').isNew, false);
    await upgrade({ force: true });
    assert.equal(node('w10').isNew, true);
  });

  for (const name of ['m1', 'm3', 'w2']) {
    it(`does not get past ${name} by being repeated, for as long as its new daemon is not ready`, async () => {
      node(name).isNeverReady = true;
      await upgrade();
      const upgraded = new Set(restarted);
      leader = 'm3';
      addNode('w1');
      assert.match((await upgrade()).err, new RegExp(`^the upgrade has failed at ${name}:`));
      assert.deepEqual(new Set(restarted), upgraded);
      node(name).isNeverReady = false;
      assert.equal((await upgrade()).code, 0);
    });
  }

  it('does not forget the last manager if that has reported the new version and then fallen silent', async () => {
    node('m2').failure = 'fatal';
    await upgrade();
    known.m2 = { Version: newBuild.Version, IsDown: true };
    for (let times = 0; times < 2; times++) assert.match((await upgrade()).err, /the upgrade stopped at m2/);
    assert.deepEqual(restarted, ['m1', 'm3']);
  });

  it('ends at Ctrl-C, and when repeated waits for the installation that goes on', async () => {
    const isInstalling = () => node('m3').installation.LastInstall?.State === 'running';
    const { code, err } = await upgrade({}, (run) => isInstalling() && run.pressCtrlC());
    assert.deepEqual([code, isInstalling(), stored?.State], [130, true, 'interrupted']);
    assert.match(err, /^interrupted at m3;/);
    leader = 'm3';
    assert.equal((await upgrade()).code, 0);
    assert.deepEqual(restarted, ['m1', 'm3', 'm2', 'w2', 'w10']);
  });

  it('sends again when it is the turn of a node to which sending ahead has failed', async () => {
    const run = command();
    const { send } = run.means;
    run.means.send = (id, cancel) =>
      id === 'w2' && !node('m2').isNew ? Promise.reject(daemonError('internal')) : send(id, cancel);
    assert.equal((await upgrade({}, undefined, run)).code, 0);
  });

  it('goes on when the answer to an installation is lost', async () => {
    const run = command();
    const { install } = run.means;
    run.means.install = (...args) => install(...args).then(() => Promise.reject(daemonError('unavailable')));
    assert.equal((await upgrade({}, undefined, run)).code, 0);
    assert.deepEqual(restarted, ['m1', 'm3', 'm2', 'w2', 'w10']);
  });

  it('stops at a node that is busy with another package', async () => {
    const run = command();
    run.means.install = () => Promise.reject(daemonError('conflict'));
    assert.match((await upgrade({}, undefined, run)).err, /failed at m3: it was installing another package/);
  });

  it('stops before the next node when another command has taken over', async () => {
    const run = command();
    const { record } = run.means;
    run.means.record = (told) => (node('m3').isNew ? Promise.reject(daemonError('conflict', 'taken')) : record(told));
    assert.match((await upgrade({}, undefined, run)).err, /failed at m2: taken/);
    assert.deepEqual(restarted, ['m1', 'm3']);
  });

  it('prints only the report with --format, and nothing with --quiet', async () => {
    node('w2').failure = 'early';
    const { State, Node, Upgraded, Nodes } = JSON.parse((await upgrade({ format: 'json' })).out);
    assert.deepEqual([State, Node, Upgraded.length, Nodes[3].Action], ['failed', 'w2', 3, 'upgrade']);
    const { code, out } = await upgrade({ isQuiet: true });
    assert.deepEqual([code, out], [0, '']);
  });

  describe('to a version with a higher feature level', () => {
    beforeEach(() => {
      target = { FeatureLevel: 5 };
    });

    /** Types the answer a minute after the question. */
    function atTerminal(type: (run: PlayedUpgrade) => void): Promise<PlayedUpgrade> {
      const run = command();
      run.input.isTTY = true;
      let isAsked = false;
      const meanwhile = () => {
        assert.ok(stored?.State !== 'running' || world.now_ms < stored.at_ms + runLife_ms, 'the run has expired');
        if (isAsked || !run.err.endsWith('Upgrade it? [y/N] ')) return;
        isAsked = true;
        world.after(60_000, () => type(run));
      };
      return upgrade({}, meanwhile, run);
    }

    it('stops before the last manager without a terminal, and goes on with --yes', async () => {
      assert.match(await plan(), /m3 .* upgrade\nm2 .* upgrade; managers cannot be downgraded afterwards\n/);
      const { code, err } = await upgrade();
      assert.deepEqual([code, restarted, stored?.State], [1, ['m1', 'm3'], 'unconfirmed']);
      assert.match(err, /^stopped before m2, the last manager.*shoal upgrade --all --yes\n$/);
      assert.equal((await upgrade({ isConfirmed: true })).code, 0);
    });

    it('asks at a terminal, keeps its run meanwhile, and goes on only after a yes', async () => {
      assert.equal((await atTerminal(({ input }) => input.write('\n'))).code, 1);
      assert.equal((await atTerminal(({ input }) => input.end())).code, 1);
      assert.equal((await atTerminal((run) => run.pressCtrlC())).code, 130);
      assert.deepEqual(restarted, ['m1', 'm3']);
      assert.equal((await atTerminal(({ input }) => input.write('Yes\n'))).code, 0);
    });

    it('asks before this node if it is the only manager', async () => {
      cluster('m1', 'w1');
      target = { FeatureLevel: 5 };
      assert.match((await upgrade()).err, /^stopped before m1/);
      assert.deepEqual(restarted, []);
    });

    it('does not ask while a manager that is left out keeps the way back open', async () => {
      node('m3').change({ Accepts: false });
      await upgrade();
      assert.deepEqual(restarted, ['m1', 'm2']);
    });
  });
});
