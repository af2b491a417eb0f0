import assert from 'node:assert/strict';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { View } from '../../../src/store/view.js';
import type { World } from '../world.js';
import type { Host } from './hosts/host.js';
import { ScriptedScenario } from './scripted-scenario.js';

const distance_ms = 80;
const failover_ms_max = 3_000;
/** The silence after which the leader calls a manager unreachable, and its next report. */
const unreachable_ms_max = 6_000;

/** All hosts are 80 ms from each other. Leaders are lost and daemons restart, while the cluster is idle or busy. */
class FarApartScenario extends ScriptedScenario {
  private mayBeDown: Host | undefined;
  private readonly sums = { losses: 0, failover_ms: 0, restarts: 0 };

  async run() {
    const { cluster, world } = this;
    cluster.links.distance_ms = cluster.raft.distance_ms = distance_ms;
    await cluster.found();
    const TaskTemplate = { ContainerSpec: { Image: 'web' } };
    const Spec = withStoredDefaults(complete('ServiceSpec', { Name: 'agent', Mode: { Global: {} }, TaskTemplate }));
    await this.propose(() => [{ Action: 'create', Service: { ID: 'agent'.padEnd(25, '0'), Spec } }]);
    const faults = [
      () => this.loseLeader(),
      () => this.restart(cluster.leader!, 'kill'),
      () => this.restart(this.oneOf(cluster.hosts), this.oneOf(['kill', 'stop'])),
      () => this.loseLeader(),
      () => this.withLongElection(12_000, () => this.killLeader()),
      () => this.withLongElection(60_000, () => this.powerLeaderOff()),
    ];
    for (const fault of faults) {
      await this.settle();
      await fault();
    }
    await this.settle();
    return { ...this.sums, trace: cluster.trace.digest(), simulated_ms: world.now_ms, steps: world.steps };
  }

  protected check(view: View): void {
    for (const host of this.cluster.hosts) {
      if (host === this.mayBeDown) continue;
      assert.notEqual(view.get('Node', host.nodeID)?.Status?.State, 'down', `${host.name} is taken for lost`);
    }
  }

  private async settle(): Promise<void> {
    const { cluster, world } = this;
    await this.pass(world.between(45_000, 50_000)); // nodes return to their preferred managers within 30 s
    this.mayBeDown = undefined;
    this.check(cluster.leader!.view!);
    for (const { name, manager } of cluster.managers) {
      const isWhole = [...manager!.managers().values()].every(({ reachable }) => reachable);
      assert.ok(isWhole, `${name} calls a manager unreachable`);
    }
    if (world.oneIn(2)) return;
    await this.propose(() => []);
    this.write(cluster.leader!);
    await this.pass(world.between(0, 1_000));
  }

  /** As the API does: after a read. */
  private write(host: Host, onDone = () => {}): void {
    host
      .manager!.read()
      .then(() => host.propose({ Time: new Date(this.now()).toISOString(), Operations: [] }))
      .then(onDone, () => {});
  }

  /** A client of one of the other managers writes once, at any time before they have a leader again. */
  private async loseLeader(): Promise<void> {
    const { cluster, world } = this;
    const [leader, lost_ms] = [cluster.leader!, world.now_ms];
    this.mayBeDown = leader;
    leader.powerOff();
    await this.pass(world.between(0, 1_500));
    let isWritten = false;
    this.write(this.oneOf(cluster.managers.filter((host) => host !== leader)), () => (isWritten = true));
    await this.pass(10_000, () => isWritten);
    const took_ms = world.now_ms - lost_ms;
    assert.ok(took_ms <= failover_ms_max, `the next write after the loss of ${leader.name} took ${took_ms} ms`);
    this.sums.losses++;
    this.sums.failover_ms += took_ms;
    await this.pass(world.between(5_000, 10_000));
    leader.powerOn();
  }

  private async restart(host: Host, how: 'kill' | 'stop'): Promise<void> {
    const away_ms = this.world.between(1, 25_000);
    host.restart(how, away_ms).catch((error) => this.cluster.failed(error));
    this.sums.restarts++;
    if (how === 'stop' || host.raftID === 0 || away_ms <= unreachable_ms_max) return;
    await this.pass(unreachable_ms_max);
    for (const { name, manager } of this.cluster.managers) {
      assert.ok(!manager?.managers().get(host.nodeID)?.reachable, `${name} calls ${host.name} reachable`);
    }
  }

  /** The others cannot elect a leader for so long that they end their sessions. */
  private async withLongElection(election_ms_max: number, loseLeader: () => Promise<void>): Promise<void> {
    const { cluster, world } = this;
    const [one, other] = cluster.managers.filter((host) => host !== cluster.leader) as [Host, Host];
    world.after(world.between(3_000, election_ms_max), cluster.raft.cut(one.raftID, other.raftID));
    await loseLeader();
  }

  private async killLeader(): Promise<void> {
    const { cluster, world } = this;
    cluster.leader!.restart('kill', world.between(20_000, 25_000)).catch((error) => cluster.failed(error));
    this.sums.restarts++;
  }

  private async powerLeaderOff(): Promise<void> {
    const leader = this.cluster.leader!;
    this.mayBeDown = leader;
    leader.powerOff();
    await this.pass(70_000);
    leader.powerOn();
  }
}

export function simulateFarApart(world: World) {
  return new FarApartScenario(world).run();
}
