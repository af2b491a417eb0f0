import assert from 'node:assert/strict';
import { runLife_ms, upgradeID } from '../../../../src/features/cluster-upgrade/run/stored-run.js';
import { clusterUpgradeStatus } from '../../../../src/features/cluster-upgrade/status.js';
import { featureLevelOf, newestLevel, previousLevel } from '../../../../src/model/feature-level.js';
import type { View } from '../../../../src/store/view.js';
import type { PlayedUpgrade } from '../../../helpers/upgrades/played-upgrade.js';
import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { SimulatedUpgrade } from './simulated-upgrade.js';

const disturbances = ['failure', 'interrupt', 'kill', 'rival'] as const;
const commands_max = 12;
/** By seed: a cluster that keeps its level, and one of the latest release. */
const startLevels = [newestLevel, previousLevel];

/**
 * `shoal upgrade --all` is disturbed and repeated until it is done, while a service is updated. With `level` below the newest
 * the last manager raises it.
 */
class UpgradeAllScenario extends ScriptedScenario {
  private readonly upgrade: SimulatedUpgrade;
  private readonly counts: Record<string, number> = {};
  private isConfirmed = false;
  private commands = 0;

  constructor(
    world: World,
    private readonly level: number,
  ) {
    super(world, { level });
    this.cluster.addHost('w2');
    this.upgrade = new SimulatedUpgrade(this.cluster);
  }

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    await this.createService('steady', 5, 'stop-first');
    await this.createService('web', 4, 'start-first');
    await this.pass(10_000);
    const steady = this.runningTasksOf('steady');
    assert.equal(steady.length, 5);
    await this.changeSpecs(['web'], (spec) => ({
      ...spec,
      UpdateConfig: { ...spec.UpdateConfig!, Delay: 8e9 },
      TaskTemplate: { ...spec.TaskTemplate!, ForceUpdate: 1 },
    }));

    const from = this.oneOf(cluster.managers);
    for (let left = 3; (await this.command(from, left-- > 0)) !== 0;) {
      assert.ok(this.commands < commands_max, 'the upgrade does not come to its end');
      await this.pass(world.between(0, this.oneOf([500, 40_000])));
    }

    const isUpdated = () => this.stored('web').UpdateStatus?.State === 'completed';
    await this.pass(120_000, () => isUpdated() && featureLevelOf(this.view.cluster()) === newestLevel);
    assert.ok(isUpdated(), 'the update of the service has not ended');
    assert.equal(featureLevelOf(this.view.cluster()), newestLevel);
    assert.ok([...this.upgrade.nodes.values()].every(({ isNew }) => isNew));
    const repeats = [...this.upgrade.nodes.values()].reduce((sum, { lateFailures }) => sum + lateFailures, 0);
    assert.equal(this.upgrade.restarts, cluster.hosts.length + repeats);
    assert.equal(this.view.count('ClusterUpgrade'), 0);
    assert.deepEqual(this.runningTasksOf('steady'), steady);
    return { trace: cluster.trace.digest(), simulated_ms: world.now_ms, ...this.counts };
  }

  /** Resolves to its exit code. */
  private async command(from: Host, isDisturbed: boolean): Promise<number | undefined> {
    const { world, cluster } = this;
    const command = this.start(from);
    const disturbance = isDisturbed ? this.oneOf(disturbances) : undefined;
    await this.pass(world.between(1, 20_000), () => command.code !== undefined);
    if (disturbance !== undefined && command.code === undefined) await this.disturb(command, disturbance);
    await this.pass(300_000, () => command.code !== undefined || command.isKilled);
    cluster.trace.add(`the command ends with ${command.code}: ${command.err}`);
    assert.ok(command.code !== undefined || command.isKilled, `the command does not end:\n${command.out}`);
    if (command.err.includes('is already running')) await this.pass(runLife_ms);
    if (command.err.startsWith('stopped before')) {
      this.count('question');
      this.isConfirmed = true;
    }
    if (command.err.startsWith('the upgrade has failed')) {
      assert.match(command.err, /no space left/);
      assert.match(clusterUpgradeStatus.problems!(this.view, this.now())[0]?.Details ?? '', /no space left/);
    }
    return command.code;
  }

  private async disturb(command: PlayedUpgrade, disturbance: (typeof disturbances)[number]): Promise<void> {
    if (disturbance === 'rival') {
      const run = this.cluster.leader?.view?.get('ClusterUpgrade', upgradeID);
      const isLeftLong = run?.RunID === `run${this.commands}` && run.NodesDone < run.Nodes - 1;
      if (!isLeftLong || this.upgrade.restarting !== undefined || run.State !== 'running') return;
      const rival = this.start(this.cluster.leader!, true);
      await this.pass(60_000, () => rival.code !== undefined);
      if (command.code === undefined) assert.match(rival.err, /is already running/);
    }
    if (disturbance === 'failure')
      this.oneOf([...this.upgrade.nodes.values()]).failure = this.oneOf(['early', 'late'] as const);
    if (disturbance === 'interrupt') command.pressCtrlC();
    if (disturbance === 'kill') command.isKilled = true;
    this.count(disturbance);
  }

  private start(from: Host, isDryRun = false): PlayedUpgrade {
    const runID = isDryRun ? 'rival' : `run${++this.commands}`;
    return this.upgrade.start(from, runID, { isConfirmed: this.isConfirmed, isDryRun });
  }

  protected check(view: View): void {
    const level = featureLevelOf(view.cluster());
    assert.ok(level === this.level || this.isConfirmed, 'the feature level has risen unasked');
  }

  private get view(): View {
    return this.cluster.checks.latest()!;
  }

  private runningTasksOf(name: string): string[] {
    const tasks = [...this.view.tasksOfService(this.stored(name).ID)];
    return tasks.flatMap(({ ID, Status }) => (Status?.State === 'running' ? [ID] : [])).sort();
  }

  private count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}

export function simulateUpgradeAll(world: World, seed: number) {
  return new UpgradeAllScenario(world, startLevels[seed % startLevels.length]!).run();
}
