import assert from 'node:assert/strict';
import { massSilenceLabels } from '../../../../src/model/node/mass-silence-labels.js';
import { hasReason } from '../../../../src/model/reasons/reasons.js';
import type { ServiceSpecInit, Task } from '../../../../src/model/types.js';
import { isServing } from '../../../../src/network/routes/published-routes.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { CopyingScenario } from '../volume-copies/copying-scenario.js';
import { replicas, service } from '../volume-moves/setups.js';

const period_ms = 200_000;
const webReplicas = 10;

const published = { EndpointSpec: { Ports: [{ TargetPort: 80 }] } };
const onWorkers: ServiceSpecInit[] = [
  service('web', [], { ...published, ...replicas(webReplicas), UpdateConfig: { Parallelism: 2 } }),
  service('shards', ['shard-{{.Task.Slot}}'], replicas(2)),
  service('single', [], published),
  service('leased', [], { ...replicas(2), Labels: { 'shoal.at-most-one': 'true' } }),
  service('job', [], { Mode: { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 2 } } }),
  service('global', [], { Mode: { Global: {} } }),
];

/** The managers lose all workers, which are most of the cluster: by network partitions, and in the end for good. */
class MassSilenceScenario extends CopyingScenario {
  private readonly workers = this.others(...this.cluster.managers);
  /** While set: these services have a task in rotation in every state. */
  private served: readonly string[] = [];
  private readonly counts = { kept: 0, standIns: 0, leaders: 0 };

  async run(hasFailover: boolean) {
    const result = await this.play(async () => {
      await this.setLabel(massSilenceLabels.period.name, `${period_ms}ms`);
      await this.setAvailability(this.others(this.workers[0]!), 'pause');
      await this.deploy('services', [service('db', ['data'])], {
        copies: Number(hasFailover),
        isAutomatic: hasFailover,
      });
      await this.setAvailability(this.cluster.managers, 'active'); // so the copy is on a manager
      await this.awaitCopies();
      await this.setAvailability(this.cluster.managers, 'pause');
      await this.setAvailability(this.workers, 'active');
      for (const spec of onWorkers) await this.call('POST', '/services/create', spec);
      await this.pass(3_000);
      await this.activate();
      await this.partition(hasFailover);
      await this.partitionDuringUpdate();
      await this.loseMinority();
      await this.loseForGood();
    });
    return { ...result, ...this.counts };
  }

  /** Every task on a manager counts as a stand-in, so none may move there for another reason. */
  protected override found(): Promise<void> {
    return super.found({ 'shoal.rebalance': 'off' });
  }

  private async partition(hasFailover: boolean): Promise<void> {
    this.happens('a partition');
    const leased = hasFailover ? ['leased', 'db'] : ['leased'];
    const kept = this.runningOn(this.workers).filter(({ ServiceName }) => !leased.includes(ServiceName));
    const end_ms = this.world.now_ms + this.world.between(50_000, 120_000);
    await this.cutOffWorkers();
    await this.pass(4_000);
    const counts = ['web', 'single', 'job'].map((name) => this.onManagers(name).length);
    // Each of several managers marks down its own nodes, and the first of them are no majority.
    if (this.cluster.managers.length === 1) assert.deepEqual(counts, [1, 1, 0], `stand-ins at once: ${counts}`);
    assert.ok(counts[0]! > 0 && counts[1] === 1 && counts[0]! < webReplicas, `stand-ins at once: ${counts}`);
    await this.until('the leased tasks run again', 30_000, () => this.onManagers('leased').length === 2);
    if (hasFailover) await this.until('the copy is promoted', 30_000, () => this.onManagers('db').length === 1);
    if (this.world.oneIn(2)) {
      await this.restartLeader();
      this.counts.leaders++;
    }
    await this.pass(Math.max(0, end_ms - this.world.now_ms));
    const share = (this.now() - Date.parse(this.view.cluster()!.MassSilence!.Since)) / period_ms;
    const standIns = this.onManagers('web').length;
    const early = standIns - share * webReplicas;
    assert.ok(early > -2 && early <= counts[0]!, `${standIns} stand-ins after ${share} of the period`);
    this.served = ['web', 'single'];
    await this.reconnectOneByOne();
    await this.pass(25_000);
    this.served = [];
    const running = this.runningOn(this.workers).filter(({ DesiredState }) => DesiredState !== 'shutdown');
    for (const { ID, Name } of kept)
      assert.ok(
        running.some((one) => one.ID === ID),
        `${Name} was stopped`,
      );
    for (const name of ['web', 'single', 'job']) assert.equal(this.onManagers(name).length, 0, `${name} has stand-ins`);
    this.counts.kept += kept.length;
    this.counts.standIns += standIns;
  }

  private async partitionDuringUpdate(): Promise<void> {
    this.happens('a partition during an update');
    await this.pass(30_000);
    await this.setAvailability(this.cluster.managers, 'pause');
    await this.update('web');
    const isOutdated = ({ SpecVersion }: Task) => SpecVersion !== this.stored('web').SpecVersion;
    // The whole update can take less than a second.
    const isHalfDone = () => this.serving('web').filter(isOutdated).length <= webReplicas / 2;
    await this.pass(this.world.between(0, 1_000), isHalfDone);
    await this.cutOffWorkers();
    await this.activate();
    await this.pass(5_000);
    this.cluster.heal();
    await this.until('outdated tasks serve until their turn', 30_000, () => this.serving('web').some(isOutdated));
    await this.until('the update completes', 180_000, () => this.stored('web').UpdateStatus?.State === 'completed');
    assert.equal(this.serving('web').filter((task) => !isOutdated(task)).length, webReplicas);
  }

  /** One node of three, or a third of a larger cluster. */
  private async loseMinority(): Promise<void> {
    this.happens('the loss of a zone');
    const zone = this.workers.slice(0, Math.floor(this.cluster.hosts.length / 3));
    for (const host of zone) host.powerOff();
    await this.pass(8_000);
    // A stand-in of the previous partition may still be draining.
    const wanted = this.runningOn(this.others(...zone), 'web').filter(({ DesiredState }) => DesiredState === 'running');
    assert.equal(wanted.length, webReplicas, 'a minority heals slowly');
    for (const host of zone) host.powerOn();
    await this.pass(45_000);
  }

  private async loseForGood(): Promise<void> {
    this.happens('the loss of all workers');
    for (const host of this.workers) host.powerOff();
    await this.pass(10_000);
    const isConfirmed = this.world.oneIn(2);
    if (isConfirmed) await this.setLabel(massSilenceLabels.confirmed.name, this.view.cluster()!.MassSilence!.Since);
    await this.pass(isConfirmed ? 5_000 : period_ms);
    const counts = ['web', 'single', 'job'].map((name) => this.onManagers(name).length);
    assert.deepEqual(counts, [webReplicas, 1, 2], `not all tasks were replaced: ${counts}`);
  }

  protected override check(view: View): void {
    for (const name of this.served) assert.ok(this.serving(name).length > 0, `${name} has no task in rotation`);
    for (const { ServiceName, Name, Status } of view.list('Task'))
      assert.ok(ServiceName !== 'shards' || !hasReason(Status, 'mass-silence'), `${Name} does not wait for its data`);
    const leased = this.runningOn(this.cluster.hosts, 'leased').map(({ Name }) => Name);
    assert.equal(new Set(leased).size, leased.length, 'a task under a lease runs twice');
  }

  private async cutOffWorkers(): Promise<void> {
    this.separate(this.workers);
    const isDown = ({ nodeID }: Host) => this.view.get('Node', nodeID)!.Status!.State === 'down';
    await this.until('the workers are down', 10_000, () => this.workers.every(isDown));
  }

  private async reconnectOneByOne(): Promise<void> {
    for (let back = 1; back <= this.workers.length; back++) {
      this.cluster.heal();
      this.separate(this.workers.slice(back));
      await this.pass(this.world.between(0, 8_000));
    }
  }

  private separate(workers: readonly Host[]): void {
    for (const worker of workers) this.isolate(worker);
  }

  private serving(name: string): Task[] {
    return [...this.view.tasksOfService(this.stored(name).ID)].filter(isServing);
  }

  /** By their engines. */
  private runningOn(hosts: readonly Host[], name?: string): Task[] {
    return hosts
      .flatMap(({ engine }) => engine.running())
      .flatMap((container) => this.view.get('Task', taskOf(container)) ?? [])
      .filter(({ ServiceName }) => name === undefined || ServiceName === name);
  }

  private onManagers(name: string): Task[] {
    return this.runningOn(this.cluster.managers, name);
  }
}

const sizes = [
  { managers: 1, workers: 5 },
  { managers: 1, workers: 2 },
  { managers: 3, workers: 5 },
];

export function simulateMassSilence(world: World, seed: number) {
  return new MassSilenceScenario(world, sizes[seed % sizes.length]).run(seed % 2 === 0);
}
