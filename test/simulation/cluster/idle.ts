import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { View } from '../../../src/store/view.js';
import type { World } from '../world.js';
import type { Host } from './hosts/host.js';
import { ScriptedScenario } from './scripted-scenario.js';

/** Three heartbeats, the sweep that finds them missing, and a commit. */
const detection_ms_max = 3_350;

/** One fault after the other hits a cluster that has been idle, so that the nodes of managers send hardly any heartbeats. */
class IdleScenario extends ScriptedScenario {
  /** The nodes that the present fault may bring down. */
  private mayBeDown: readonly Host[] = [];
  private readonly sums = { losses: 0, detection_ms: 0, elections: 0, election_ms: 0, late: 0, restarts: 0, cuts: 0 };

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    const TaskTemplate = { ContainerSpec: { Image: 'web' } };
    const Spec = withStoredDefaults(complete('ServiceSpec', { Name: 'agent', Mode: { Global: {} }, TaskTemplate }));
    await this.propose(() => [{ Action: 'create', Service: { ID: 'agent'.padEnd(25, '0'), Spec } }]);
    const faults = [
      () => this.losePower(cluster.leader!),
      () => this.losePower(this.oneOf(cluster.hosts)),
      () => this.restartDaemon(this.oneOf(cluster.hosts)),
      () => this.cutOffLeader(),
      () => this.cutSession(),
      () => this.changePeriod(),
    ];
    for (const fault of faults) {
      await this.fallIdle();
      await fault();
    }
    await this.fallIdle();
    return { ...this.sums, trace: cluster.trace.digest(), simulated_ms: world.now_ms, steps: world.steps };
  }

  protected check(view: View): void {
    for (const host of this.cluster.hosts) {
      if (this.mayBeDown.includes(host)) continue;
      assert.notEqual(view.get('Node', host.nodeID)?.Status?.State, 'down', `${host.name} is taken for lost`);
    }
  }

  private statusOf({ nodeID }: Host) {
    return this.cluster.leader?.view?.get('Node', nodeID)?.Status;
  }

  /** The manager that has the node's session. */
  private managerOf(host: Host): Host | undefined {
    return this.cluster.managers.find(({ nodeID }) => nodeID === this.statusOf(host)?.SessionManager);
  }

  /** The followers whose session is with another follower, and so on a path that Raft does not use. */
  private get servedByFollower(): Host[] {
    const { managers, leader } = this.cluster;
    return managers.filter((host) => host !== leader && this.managerOf(host) !== leader);
  }

  private async fallIdle(): Promise<void> {
    const { cluster, world } = this;
    await this.pass(55_000); // nodes return to their preferred managers within 30 s
    this.mayBeDown = [];
    cluster.rpc.sessionMessages.clear();
    await this.pass(world.between(10_000, 20_000));
    for (const { name } of cluster.managers) {
      const sent = cluster.rpc.sessionMessages.get(name) ?? 0;
      assert.ok(sent <= 2, `the node of ${name} has sent ${sent} messages while all were idle`);
    }
  }

  private async losePower(host: Host): Promise<void> {
    const { cluster, world } = this;
    const served = cluster.hosts.filter((other) => other !== host && this.managerOf(other) === host);
    const [lost_ms, term] = [world.now_ms, cluster.leader!.core!.term];
    this.mayBeDown = [host];
    host.powerOff();
    await this.pass(20_000, () => cluster.leader !== undefined);
    if (cluster.leader!.core!.term > term) {
      this.sums.elections++;
      this.sums.election_ms += world.now_ms - lost_ms;
    }
    // After split votes an election may take longer than the heartbeats do; the managers end their sessions then.
    const isTimely = cluster.leader!.core!.term <= term + 1 && world.now_ms - lost_ms < 2_500;
    const isNoticed = () =>
      this.statusOf(host)?.State === 'down' && served.every((one) => this.managerOf(one) !== host);
    await this.pass(20_000, isNoticed);
    const took_ms = world.now_ms - lost_ms;
    assert.ok(isNoticed() && (took_ms <= detection_ms_max || !isTimely), `the loss of ${host.name} took ${took_ms} ms`);
    this.sums.losses++;
    if (took_ms > detection_ms_max) this.sums.late++;
    this.sums.detection_ms += took_ms;
    await this.pass(world.between(0, 10_000));
    host.powerOn();
  }

  private async restartDaemon(host: Host): Promise<void> {
    host.kill();
    await this.pass(this.world.between(1, 15_000));
    host.start();
    this.sums.restarts++;
  }

  /** Raft no longer hears a manager whose node still reaches the manager that serves it. */
  private async cutOffLeader(): Promise<void> {
    const { cluster } = this;
    const [host, leader] = [this.world.pick(this.servedByFollower), cluster.leader!];
    if (host === undefined) return;
    // Both ends of a session on that path give up at the same time, and the manager may be first.
    this.mayBeDown = this.managerOf(leader) === host ? [leader] : [];
    cluster.cut(host, leader);
    cluster.cut(leader, host);
    await this.heal();
  }

  /** Raft hears both ends of a session that no longer works. */
  private async cutSession(): Promise<void> {
    const { cluster } = this;
    const host = this.world.pick(this.servedByFollower);
    const manager = host && this.managerOf(host);
    if (host === undefined || manager === undefined) return;
    this.mayBeDown = this.managerOf(manager) === host ? [host, manager] : []; // the first to move wakes the managers
    cluster.links.cut(host.name, manager.name);
    cluster.links.cut(manager.name, host.name);
    await this.pass(13_500, () => this.managerOf(host) !== manager);
    assert.notEqual(this.managerOf(host), manager, `${host.name} stays with a manager that it does not reach`);
    await this.heal();
  }

  private async changePeriod(): Promise<void> {
    for (const seconds of [this.oneOf([2, 5, 10]), this.oneOf([0.5, 1]), 1]) {
      await this.propose(() => {
        const stored = this.cluster.leader!.view!.cluster()!;
        const Spec = { ...stored.Spec!, Dispatcher: { HeartbeatPeriod: seconds * 1e9 } };
        return [updateIfUnchanged('Cluster', { ...stored, Spec })];
      });
      await this.pass(this.world.between(1_000, 40_000));
    }
  }

  private async heal(): Promise<void> {
    await this.pass(10_000);
    this.cluster.heal();
    this.sums.cuts++;
  }
}

export function simulateIdle(world: World) {
  return new IdleScenario(world).run();
}
