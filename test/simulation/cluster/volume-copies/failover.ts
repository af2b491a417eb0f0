import assert from 'node:assert/strict';
import { lostVolumesStatus } from '../../../../src/features/volume-data/lost/status.js';
import { removeNode } from '../../../../src/manager/membership/removal.js';
import { isDesiredUp } from '../../../../src/model/task/task-states.js';
import type { VolumeCopy } from '../../../../src/model/types.js';
import { processClock, type World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { service } from '../volume-moves/setups.js';
import { CopyingScenario, interval_ms, maxLoss_ms } from './copying-scenario.js';

const failover_ms_max = 30_000;

/** What the guide promises of one database with copies. Each seed has the plain power cuts, and one story with failover and one without. */
class FailoverScenario extends CopyingScenario {
  private db = '';

  private readonly withFailover: Record<string, () => Promise<void>> = {
    'short absences': async () => {
      const { home } = this;
      const { failovers } = this.rules.counts;
      for (const fault of ['a cut', 'a power cut', 'a dead daemon']) {
        await this.faults[fault]!(home);
        this.happens(fault);
        await this.pass(this.world.between(1_000, 8_000));
        await this.recover();
      }
      this.happens('an announced restart');
      home.restart('stop', 25_000).catch((error) => this.cluster.failed(error));
      await this.pass(30_000);
      await this.recover();
      assert.equal(this.rules.counts.failovers, failovers, 'a node that was back in time has lost its data');
    },
    'a copy that is too old': () => this.loseWithOldCopy(),
    'a long time without a majority': async () => {
      const { home } = this;
      for (const manager of [home, ...this.cluster.managers.filter((one) => one !== home)].slice(0, 3))
        manager.powerOff();
      await this.pass(maxLoss_ms + 10_000);
      for (const host of this.others(home)) host.powerOn();
      await this.pass(60_000, () => this.home !== home);
    },
    'a new node for the same machine': () => this.loseAndRejoin(),
    'a removed node': () => this.loseAndRemove(),
  };

  private readonly withoutFailover: Record<string, () => Promise<void>> = {
    'a promotion by hand': async () => {
      await this.loseAndWait();
      await this.promoteFirstDatabase();
    },
    'a promotion beside a local restart': async () => {
      const { home } = this;
      this.isolate(home);
      await this.pass(10_000);
      const [container] = home.engine.running();
      home.engine.exit(container!.id, 1);
      await this.pass(25_000);
      assert.equal(container!.phase, 'running');
      await this.promoteFirstDatabase();
      await this.recover();
      assert.notEqual(container!.phase, 'running', 'the restarted task keeps its outdated data');
    },
    'a new deployment while the node is down': async () => {
      await this.loseAndWait();
      await this.removeServices();
      await this.pass(2 * interval_ms);
      await this.deployAgain();
      await this.pass(2 * interval_ms);
      await this.promoteFirstDatabase();
    },
    'a start with an empty volume': async () => {
      const source = await this.loseAndWait();
      const [copy] = this.standbysOf(source);
      this.histories.giveUp(this.histories.current(this.volume)[0]!);
      await this.confirmOff(source.nodeID);
      await this.request(this.db, {}, '&startEmpty=1');
      await this.until('it serves', 30_000, () => this.histories.current(this.volume).length > 0);
      await this.pass(3 * interval_ms);
      this.happens('the owner thinks again');
      await this.promoteAfterEmptyStart(copy!);
    },
    'a volume that somebody removes': async () => {
      const { home } = this;
      await this.request(this.db, { Mode: { Replicated: { Replicas: 0 } } });
      await this.settle();
      await this.awaitCopies();
      this.histories.giveUp(this.histories.current(this.volume)[0]!);
      home.engine.prune();
      home.engine.volumes.remove(this.volume);
      await this.pass(2 * interval_ms);
      await this.request(this.db, { Mode: { Replicated: { Replicas: 1 } } });
      await this.pass(2 * interval_ms);
      await this.promoteFirstDatabase();
    },
    'a new node for the same machine': () => this.loseAndRejoin(),
    'a removed node': () => this.loseAndRemove(),
  };

  run(seed: number) {
    const storyOf = (stories: Record<string, () => Promise<void>>) =>
      Object.entries(stories)[seed % Object.keys(stories).length]!;
    return this.play(async () => {
      await this.tellStory('power cuts', () => this.thereAndBack(), true);
      // The stories that end with one node less come last.
      const isFirst = storyOf(this.withFailover)[0] !== 'a removed node' || this.world.oneIn(2);
      await this.tellStory(...storyOf(isFirst ? this.withFailover : this.withoutFailover), isFirst);
      if (this.view.get('Node', this.worker.nodeID) !== undefined)
        await this.tellStory(...storyOf(this.withoutFailover), false);
    });
  }

  private get worker(): Host {
    return this.cluster.hosts.at(-1)!;
  }

  private async tellStory(name: string, story: () => Promise<void>, isAutomatic: boolean): Promise<void> {
    this.db = `db${this.histories.all.length}`;
    const isOfWorker = / node( |$)/.test(name);
    if (isOfWorker) await this.setAvailability(this.cluster.managers, 'pause');
    await this.deploy(name, [service(this.db, [`${this.db}-data`])], { copies: this.oneOf([1, 2]), isAutomatic });
    await this.recover();
    await this.pass(this.world.between(0, interval_ms));
    await story();
    await this.recover();
    await this.clear();
  }

  /** The second failover can only go to the node that still has the outdated data. */
  private async thereAndBack(): Promise<void> {
    const first = this.home;
    await this.cutPower();
    await this.recover();
    await this.setAvailability(this.others(first, this.home), 'drain');
    const hasCopy = () => this.standbysOf(this.home).some(({ NodeID }) => NodeID === first.nodeID);
    await this.until('the first node has a copy', 4 * interval_ms, hasCopy);
    await this.pass(this.world.between(0, interval_ms));
    await this.cutPower();
    assert.ok(this.home === first, 'the second failover has not led back');
    assert.ok(this.rules.counts.failovers >= 2, 'the database has changed its node without a failover');
  }

  private async cutPower(): Promise<void> {
    const lost = this.home;
    this.happens(`a power cut of ${lost.name}, while ${this.cluster.leader?.name} leads`);
    const began_ms = this.world.now_ms;
    lost.powerOff();
    await this.pass(120_000, () => this.home !== lost && this.isServing());
    const took_ms = Math.round(this.world.now_ms - began_ms);
    assert.ok(took_ms <= failover_ms_max, `it does not serve for ${took_ms} ms: ${this.waitsFor()}`);
  }

  private async loseWithOldCopy(): Promise<void> {
    const { home } = this;
    const others = this.others(home);
    for (const { volumes } of others) volumes.isFull = true;
    await this.pass(maxLoss_ms + 5_000);
    home.powerOff();
    for (const { volumes } of others) volumes.isFull = false;
    await this.pass(45_000);
    assert.ok(this.home === home, 'a copy that is too old was promoted');
    assert.match(this.waitsFor(), /shoal volume promote/);
    assert.match(lostVolumesStatus.problems!(this.view, this.now())[0]?.Details ?? '', /max-loss/);
    if (this.world.oneIn(2)) await this.promoteFirstDatabase();
  }

  private async loseAndWait(): Promise<Host> {
    const { home } = this;
    await this.faults[this.oneOf(['a power cut', 'a cut'])]!(home);
    await this.pass(35_000);
    assert.match(this.waitsFor(), /shoal volume promote/);
    return home;
  }

  private async loseAndRejoin(): Promise<void> {
    const { worker } = this;
    const former = worker.nodeID;
    worker.powerOff();
    await this.pass(this.oneOf([3_000, 12_000, 35_000]));
    this.happens('the machine joins again');
    await this.rejoin(worker);
    await this.pass(35_000);
    await this.removeNode(former);
  }

  private async loseAndRemove(): Promise<void> {
    const { worker } = this;
    if (this.world.oneIn(2)) worker.powerOff();
    else this.isolate(worker);
    await this.pass(this.oneOf([1_000, 12_000, 35_000]));
    this.happens('the node is removed');
    // With start-empty, to remove it by force is to do without its data. A copy must be left all the same.
    const isGivenUp = this.home === worker && !this.waitsOnLoss;
    if (isGivenUp) this.histories.giveUp(this.histories.current(this.volume)[0]!);
    await this.removeNode(worker.nodeID);
    await this.pass(35_000);
    worker.powerOff();
    if (isGivenUp) await this.promoteAfterEmptyStart(this.copyOfFirstDatabase());
    else if (this.home === worker) await this.promoteAfterWait();
  }

  private get waitsOnLoss(): boolean {
    return this.cluster.setting('shoal.volume.on-loss') === 'wait';
  }

  /** The histories fail a task that starts empty meanwhile. */
  private async promoteAfterWait(): Promise<void> {
    assert.match(this.waitsFor(), /shoal volume promote/);
    await this.promoteFirstDatabase();
  }

  private removeNode(nodeID: string): Promise<void> {
    return this.complete(
      removeNode(
        this.cluster.leader!.manager!,
        processClock(this.world, 1, () => true),
        nodeID,
        true,
      ),
    );
  }

  private copyOfFirstDatabase(): VolumeCopy {
    const { database } = this.histories.all.find(({ name }) => name === this.volume)!.last!;
    const copies = [...this.view.list('VolumeCopy')].filter(
      (copy) => this.rules.contentsOf(copy)?.get(this.volume)?.database === database,
    );
    return copies[0] ?? assert.fail(`no copy is left, and the task ${this.waitsFor()}`);
  }

  private async promoteFirstDatabase(): Promise<void> {
    const copy = this.copyOfFirstDatabase();
    this.happens('the owner promotes');
    const home = this.histories.current(this.volume)[0]?.home; // a volume that was removed has none
    if (home && this.view.get('Node', home.nodeID)?.Status?.State === 'down') await this.confirmOff(home.nodeID);
    await this.awaitServing(await this.promote(copy));
  }

  /** A new volume on another node than the copy's could be that of another replica. It is replaced only if the owner names its node. */
  private async promoteAfterEmptyStart(copy: VolumeCopy): Promise<void> {
    const { home } = this;
    const isElsewhere = home.nodeID !== copy.NodeID;
    this.happens('the owner promotes');
    if (isElsewhere) await assert.rejects(this.promote(copy), new RegExp(`on ${home.name}; .* --from NODE`));
    await this.awaitServing(await this.promote(copy, isElsewhere ? home : undefined));
  }

  private async awaitServing(id: string): Promise<void> {
    const change = () => this.rules.changes.get(id);
    await this.pass(failover_ms_max, () => change()?.Phase === 'done' && this.isServing());
    assert.equal(change()?.Phase, 'done', `${change()?.Error}${change()?.Awaits}`);
    assert.ok(this.isServing(), `after a promotion the task ${this.waitsFor()}`);
  }

  private isServing(): boolean {
    return this.histories.current(this.volume)[0]!.isUsed;
  }

  private waitsFor(): string {
    const tasks = [...this.view.tasksOfService(this.stored(this.db).ID)].filter(isDesiredUp);
    return tasks.map(({ Status }) => Status?.Err || Status?.Message).join('; ');
  }
}

export function simulateVolumeFailover(world: World, seed: number) {
  return new FailoverScenario(world, { rebalances: true }).run(seed);
}
