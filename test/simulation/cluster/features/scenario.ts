import assert from 'node:assert/strict';
import { messageOf, outOfSequenceText } from '../../../../src/model/errors.js';
import type { Service } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { SimulatedUpgrade } from '../upgrade-all/simulated-upgrade.js';
import { type CommandResult, composeFile, SimulatedCommand } from './command-line.js';
import { Deployments } from './deployments.js';
import { DrawnStack, stackName } from './drawn-stack.js';
import { features, requestsOfReplica } from './features.js';
import { FollowedImages } from './images/followed-images.js';
import { SimulatedRegistry } from './images/registry.js';
import { checkEndpointsListen, serverOfVersion } from './listening.js';
import { SimulatedReceivers } from './notifications/receivers.js';
import { operations, type Stage } from './operations.js';
import { PromiseChecker } from './promise-checker.js';
import { describeCommit, describeServices } from './report.js';
import { imageOf, labelOf, qualityOf } from './versions.js';

const services = 5;
const acceptLoss = '--accept-data-loss';
const rounds = 3;
const operationsOfRound = 6;
/** One seed in so many ends with the upgrade of all nodes. */
const upgradeEvery = 5;
/** Canaries, an update with delays, steps down, and the next run of a schedule, one after the other. */
const rest_ms_max = 240_000;

/** A stack whose services have random combinations of all features, and random operations on them. The guide's promises must hold throughout. */
class FeaturesScenario extends ScriptedScenario {
  private readonly stack: DrawnStack;
  private readonly promises = new PromiseChecker(() => this.now());
  private readonly deployments = new Deployments();
  private readonly receivers: SimulatedReceivers;
  private readonly registry: SimulatedRegistry;
  private readonly images: FollowedImages;
  private readonly story: string[] = [];
  /** How often each operation was done, and 1 for each feature that was seen at work. */
  private readonly counts: Record<string, number> = {};

  private lastID = '';

  constructor(
    world: World,
    private readonly seed: number,
  ) {
    super(world, { rebalances: true });
    this.stack = new DrawnStack(world, seed, services);
    for (const service of this.stack.services)
      this.tell(`${service.name} ${JSON.stringify(this.stack.keysOf(service))}`);
    const { cluster } = this;
    for (const { engine } of cluster.hosts) engine.registry = this.stack.registry;
    for (const host of cluster.hosts) host.server = serverOfVersion;
    this.registry = new SimulatedRegistry(world, cluster, this.stack.registry);
    this.images = new FollowedImages(world, this.registry);
    cluster.traffic.demand = (service) => this.promises.pastOf(service).load;
    cluster.traffic.failureRatio = ({ Spec }) => (qualityOf(imageOf(Spec)) === 'erring' ? 0.5 : 0);
    this.receivers = new SimulatedReceivers(world, cluster, seed, this.now);
    cluster.onCommit = (commit, view) => this.committed(commit, view);
  }

  async run() {
    try {
      await this.play();
    } catch (thrown) {
      const state = describeServices(this.cluster.checks.latest());
      const error = new Error([messageOf(thrown), ...this.story, `${this.time} it fails:`, ...state].join('\n'));
      throw Object.assign(error, { stack: (thrown as Error).stack });
    }
    return {
      trace: this.cluster.trace.digest(),
      simulated_ms: this.world.now_ms,
      ...this.counts,
      ...this.receivers.counts,
    };
  }

  private async play(): Promise<void> {
    const { world } = this;
    await this.cluster.found();
    await this.receivers.add(this.stage);
    await this.deploy();
    for (const service of this.services())
      if ((service.Spec?.EndpointSpec?.Ports.length || labelOf(service, 'shoal.http.host')) && !world.oneIn(3))
        this.setLoad(service, 1.5 * requestsOfReplica);
    for (let round = 0; round < rounds; round++) {
      for (let left = operationsOfRound; left > 0; left--) {
        await this.pass(world.between(0, this.oneOf([300, 3_000, 15_000])));
        await this.operate();
      }
      await this.rest();
    }
    if (this.seed % upgradeEvery === 0) {
      this.tell('shoal upgrade --all');
      await new SimulatedUpgrade(this.cluster).runToEnd();
      await this.rest();
    }
    await this.receivers.catchUp(this.stage);
  }

  private async operate(): Promise<void> {
    await this.awaitLeader();
    const choices = Object.entries(operations).flatMap(([name, operation]) => {
      const fitting = this.services().filter((service) => operation.fits?.(service, this.stage) ?? true);
      return Array.from({ length: fitting.length > 0 ? (operation.weight ?? 1) : 0 }, () => ({
        name,
        operation,
        fitting,
      }));
    });
    const { name, operation, fitting } = this.oneOf(choices);
    // Half of the time it is the same service again: features meet where one operation follows another.
    const service = (this.world.oneIn(2) && fitting.find(({ ID }) => ID === this.lastID)) || this.oneOf(fitting);
    this.lastID = service.ID;
    const hasHappened = (await operation.run(this.stage, service, service.Spec!.Name)) !== false;
    if (hasHappened) this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  private get stage(): Stage {
    const { world, cluster, stack } = this;
    return {
      world,
      cluster,
      stack,
      receivers: this.receivers,
      registry: this.registry,
      services: () => this.services(),
      pastOf: (service) => this.promises.pastOf(service),
      shoal: (...args) => this.shoal(args),
      deploy: (host) => this.deploy(host),
      rollBackStack: () =>
        this.deployments.checkRollback(
          world,
          () => this.view,
          (to) => this.shoal(['stack', 'rollback', '-d', `--to=${to}`, stackName]),
        ),
      setLoad: (service, load) => this.setLoad(service, load),
      addNode: () => this.addNode(),
      pass: (time_ms) => this.pass(time_ms),
      tell: (what) => this.tell(what),
    };
  }

  private async rest(): Promise<void> {
    await this.awaitLeader();
    const unkept = () =>
      this.promises.unkept(this.view, this.cluster.hosts) ?? this.images.unkept(this.view, this.now());
    const until_ms = this.world.now_ms + rest_ms_max;
    do await this.pass(1_000);
    while (unkept() !== undefined && this.world.now_ms < until_ms);
    assert.ok(unkept() === undefined, `after ${rest_ms_max / 1000} s alone, ${unkept()}`);
    this.tell('at rest');
  }

  private async awaitLeader(): Promise<void> {
    const { managers } = this.cluster;
    const isWhole = () =>
      managers.every(
        ({ manager }) => manager?.raft.status().leader === this.cluster.leader?.raftID && this.cluster.leader,
      );
    await this.pass(30_000, isWhole);
    assert.ok(isWhole(), 'nobody leads');
  }

  private deploy(host?: Host): Promise<void> {
    const command = ['stack', 'deploy', '-d', '-c', composeFile, stackName];
    return this.deployments.check(
      this.stack,
      () => this.view,
      () => this.shoal(command, host),
    );
  }

  /** As a user would, it tries again if what the command had read was outdated by a verdict on an update, or by a restart. */
  private async shoal(args: readonly string[], host = this.oneOf(this.cluster.managers)): Promise<CommandResult> {
    this.tell(`shoal ${args.join(' ')}`);
    const { verdicts } = this.promises;
    const result = await new SimulatedCommand(this.world, host, this.stack.text).run(args);
    const isOvertaken = result.output.includes(outOfSequenceText) && this.promises.verdicts > verdicts;
    if (isOvertaken) return this.shoal(args, host);
    const name = result.code !== 0 && /new tasks of (\S+) start without the data/.exec(result.output)?.[1];
    return name && !args.includes(acceptLoss) ? this.#dropVolume(name, args, host) : result;
  }

  /** Confirms a refused command, which must then really take the service's volume away. */
  async #dropVolume(name: string, args: readonly string[], host: Host): Promise<CommandResult> {
    const hasVolume = () => this.view.byName('Service', name)!.Spec!.TaskTemplate!.ContainerSpec!.Mounts.length > 0;
    assert.ok(hasVolume(), `${name} has no volume to lose`);
    const result = await this.shoal(args.toSpliced(2, 0, acceptLoss), host);
    assert.ok(result.code !== 0 || !hasVolume(), `the command was refused, though ${name} keeps its volume`);
    return result;
  }

  private setLoad(service: Service, requestsPerSecond: number): void {
    this.tell(`${service.Spec?.Name} gets ${requestsPerSecond} requests a second`);
    this.promises.pastOf(service).load = { requestsPerSecond, since: this.now() };
  }

  private async addNode(): Promise<void> {
    const host = this.cluster.addHost(`w${this.cluster.hosts.length - 2}`);
    this.tell(`${host.name} joins`);
    host.server = serverOfVersion;
    host.engine.registry = this.stack.registry;
    const Node = {
      ID: host.nodeID,
      Spec: { Role: 'worker', Availability: 'active' },
      Status: { State: 'unknown' },
    } as const;
    await this.propose(() => [{ Action: 'create', Node }]);
    await this.pass(100); // until all managers know it
    host.start();
    await this.pass(10_000, () => this.view.get('Node', host.nodeID)?.Status?.State === 'ready');
  }

  private committed(commit: Commit, view: View): void {
    for (const line of describeCommit(commit)) this.cluster.trace.add(line);
    checkEndpointsListen(this.cluster.hosts);
    this.images.check(commit);
    this.promises.check(commit, view);
    this.deployments.note(commit);
    this.receivers.check(commit, view);
    for (const { name, features: drawn } of this.stack.services) {
      const service = view.byName('Service', name);
      for (const feature of service ? drawn.keys() : []) {
        if (!this.counts[feature] && features[feature]!.isAtWork(service!, [...view.tasksOfService(service!.ID)]))
          this.counts[feature] = 1;
      }
    }
  }

  protected check(): void {}

  private get view(): View {
    return this.cluster.checks.latest()!;
  }

  private services(): Service[] {
    return [...this.view.list('Service')];
  }

  private get time(): string {
    return `${(this.world.now_ms / 1000).toFixed(1).padStart(6)} s`;
  }

  private tell(what: string): void {
    this.story.push(`${this.time} ${what}`);
    this.cluster.trace.add(what);
  }
}

export function simulateFeatures(world: World, seed: number) {
  return new FeaturesScenario(world, seed).run();
}
