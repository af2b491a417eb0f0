import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { ServiceSpecInit, Task, TaskSpecInit } from '../../../../src/model/types.js';
import { isServing } from '../../../../src/network/routes/published-routes.js';
import { labelNames } from '../../../../src/worker/container/labels.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';

const listensAfter_ms = 2_000;
const leavesRotation_ms = 3_000;

function service(Name: string, Replicas: number, task: TaskSpecInit = {}): ServiceSpecInit {
  return {
    Name,
    Mode: { Replicated: { Replicas } },
    TaskTemplate: {
      ContainerSpec: { Image: 'web', StopGracePeriod: 1e9 },
      Placement: { Constraints: ['node.role==worker', Replicas === 1 ? 'node.hostname==w1' : 'node.hostname!=w4'] },
      ...task,
    },
    EndpointSpec: { Ports: [{ TargetPort: 80 }] },
  };
}

const specs: readonly ServiceSpecInit[] = [
  { ...service('web', 3), Labels: { 'shoal.http.host': 'web.example.com', 'shoal.http.port': '80' } },
  service('limited', 1, { RestartPolicy: { MaxAttempts: 2 } }),
  service('once', 1, { RestartPolicy: { Condition: 'none' } }),
  { ...service('leased', 1, { LeaseMilliseconds: 10_000 }), Labels: { 'shoal.at-most-one': 'true' } },
  {
    ...service('job', 1, { RestartPolicy: { Condition: 'on-failure' } }),
    Mode: { ReplicatedJob: {} },
    EndpointSpec: {},
  },
  service('steady', 1, { Placement: { Constraints: ['node.hostname==w4'] } }),
];

/** The only manager, or two of three, are off for ten minutes. Meanwhile a replica crashes every 30 s, and an engine restarts. */
export class WithoutManagersScenario extends ScriptedScenario {
  private readonly lost = this.cluster.managers.slice(0, 2);
  private readonly senders = this.cluster.hosts.filter((host) => !this.lost.includes(host));
  protected web: Task[] = [];
  /** By task id. */
  private readonly crashes = new Map<string, { count: number; at_ms: number }>();

  async run() {
    const { cluster, world } = this;
    await this.deploy();
    this.assertNobodyAsks();
    const [limited, steady, job, once] = ['limited', 'steady', 'job', 'once'].map((name) => this.running(name)[0]!);
    for (const host of this.lost) host.powerOff();
    await this.serve(15_000);
    for (const task of [job!, once!]) this.crash(task);
    for (let round = 0; round < 20; round++) {
      if (round === 4) await this.restartEngine(this.hostOf(limited!));
      else this.crash(this.oneOf(this.web));
      if (round === 1 || round === 9) this.crash(limited!);
      await this.serve(30_000);
      for (const task of [...this.web, limited!, steady!]) this.assertInRotation(task);
    }
    for (const name of ['job', 'once', 'leased']) assert.equal(this.starts(name), 1, `${name} is restarted`);
    assert.equal(
      this.hostOf(limited!)
        .process!.worker!.localStatus()
        .Tasks.find(({ Name }) => Name === 'leased.1')!.Restarts,
      0,
    );

    const [last, ...others] = this.web;
    this.crash(last!);
    await this.serve(world.between(0, 7_000));
    await this.bringManagersBack(this.hostOf(last!));
    for (const { ID, Name } of [...others, limited!]) {
      const stored = cluster.leader!.view!.get('Task', ID);
      assert.ok(isServing(stored), `${Name} is not adopted`);
      assert.equal(stored.Status.LocalRestarts?.Count, this.crashes.get(ID)?.count, `the restarts of ${Name}`);
    }
    assert.equal(this.running('web').length, 3);
    for (const task of this.running('web')) this.assertInRotation(task);
    assert.equal(this.running('leased').length, 1);
    this.assertNobodyAsks();

    this.crash(limited!);
    this.crash(others[0]!);
    await this.serve(20_000);
    assert.equal(this.running('limited').length, 0, 'local restarts use up no attempts');
    assert.equal(this.containerOf(others[0]!), undefined, 'a node restarts a task although it has a manager');
    return {
      trace: cluster.trace.digest(),
      crashes: [...this.crashes.values()].reduce((sum, { count }) => sum + count, 0),
    };
  }

  protected async deploy(): Promise<void> {
    for (const host of this.cluster.hosts) {
      host.watchesPeers = true;
      host.server = (_, age_ms) => ({ listening: age_ms < listensAfter_ms ? [] : [{ address: '0.0.0.0', port: 80 }] });
    }
    await this.cluster.found({ 'shoal.local-restarts': 'on' });
    await this.propose(() =>
      specs.map((spec) => ({
        Action: 'create',
        Service: { ID: spec.Name!.padEnd(25, '0'), Spec: withStoredDefaults(complete('ServiceSpec', spec)) },
      })),
    );
    await this.pass(30_000);
    this.web = this.running('web');
    assert.equal(this.web.length, 3);
  }

  /** One node reconnects after the others, which get the managers' outdated routes meanwhile. */
  private async bringManagersBack(late: Host): Promise<void> {
    const { cluster } = this;
    for (const manager of cluster.managers) cluster.cut(late, manager);
    for (const host of this.lost) host.powerOn();
    await this.pass(20_000, () => this.senders.some(({ process }) => process!.worker!.hasSession));
    await this.serve(
      500,
      this.senders.filter(({ raftID }) => raftID === 0),
    );
    cluster.heal();
    await this.pass(60_000);
  }

  private async restartEngine(host: Host): Promise<void> {
    for (const container of host.engine.running()) this.recordCrash(taskOf(container));
    if (this.world.oneIn(2)) host.engine.shutDown();
    else host.engine.crash('killed');
    await this.serve(this.world.between(5_000, 20_000));
    host.engine.restart();
    host.engine.interrupted.clear(); // they run again, and may end by themselves
  }

  protected crash(task: Task): void {
    const { engine } = this.hostOf(task);
    const { id } = this.containerOf(task)!;
    engine.exit(id, 1);
    if (this.web.includes(task) && this.world.oneIn(5)) this.world.after(1_000, () => engine.removeExternally(id));
    this.recordCrash(task.ID);
  }

  private recordCrash(id: string): void {
    this.crashes.set(id, { count: (this.crashes.get(id)?.count ?? 0) + 1, at_ms: this.world.now_ms });
  }

  /** Lets time pass, while every request that a node could forward must succeed. */
  protected async serve(time_ms: number, senders = this.senders): Promise<void> {
    for (const end_ms = this.world.now_ms + time_ms; this.world.now_ms < end_ms; await this.pass(250)) {
      for (const task of this.web) {
        if (this.world.now_ms - (this.crashes.get(task.ID)?.at_ms ?? 0) < leavesRotation_ms) continue;
        const container = this.containerOf(task);
        const listens = container && this.hostOf(task).engine.age_ms(container.id) >= listensAfter_ms;
        const ports = listens ? container.bindings.map(({ hostPort }) => hostPort) : [];
        for (const { name, process } of senders) {
          const endpoints = [...process!.plane.routes, ...process!.entrance.backends].flatMap(
            ({ Endpoints }) => Endpoints,
          );
          const dead = endpoints.find(({ TaskID, Port }) => TaskID === task.ID && !ports.includes(Port));
          assert.equal(dead, undefined, `${name} sends to a closed port of ${task.Name}`);
        }
      }
    }
  }

  protected assertInRotation(task: Task): void {
    assert.ok(this.containerOf(task), `${task.Name} does not run`);
    for (const { name, plane } of this.senders) assert.ok(plane!.routesTo(task.ID), `${name} avoids ${task.Name}`);
  }

  protected assertNobodyAsks(): void {
    assert.equal(this.cluster.rpc.openCalls('/shoal.PeerTasks/Watch'), 0, 'nodes with a manager ask their peers');
  }

  protected running(name: string): Task[] {
    return [...this.cluster.leader!.view!.tasksOfService(this.stored(name).ID)].filter(
      ({ Status }) => Status?.State === 'running',
    );
  }

  protected starts(name: string): number {
    const containers = this.cluster.hosts.flatMap(({ engine }) => [...engine.containers.values()]);
    return containers
      .filter(({ labels }) => labels[labelNames.serviceName] === name)
      .reduce((sum, { starts }) => sum + starts, 0);
  }

  private hostOf({ NodeID }: Task): Host {
    return this.cluster.hosts.find(({ nodeID }) => nodeID === NodeID)!;
  }

  protected containerOf(task: Task) {
    return this.hostOf(task)
      .engine.running()
      .find((container) => taskOf(container) === task.ID);
  }

  protected check(): void {}
}

export function simulateWithoutManagers(world: World, seed: number) {
  return new WithoutManagersScenario(world, {
    managers: seed % 2 === 1 ? 1 : 3,
    workers: 4,
  }).run();
}
