import assert from 'node:assert/strict';
import { isTakingOver } from '../../../../src/manager/reconcile/placement/compose-takeover.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { MountConfig } from '../../../../src/worker/engine/container.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { World } from '../../world.js';
import { SimulatedCommand } from '../features/command-line.js';
import type { Host } from '../hosts/host.js';
import { DataScenario } from '../volume-moves/data-scenario.js';
import { connectEngine, startComposeService } from './compose-project.js';

const troubledAttempts = 4;
const path = '/shoal/stacks/shop';

/** The owner takes a Compose project over until that works. Its database never has two writers, and after each attempt it has one, on the same data. */
class TakeoverScenario extends DataScenario {
  readonly #counts = { takeovers: 0, undoneTakeovers: 0, takeoverFaults: 0 };
  readonly #home = this.oneOf(this.cluster.hosts);
  readonly #old: SimulatedContainer[] = [];
  #project = 'shop';
  /** As the stack's file has them. */
  #mounts: MountConfig[] = [];

  async run() {
    this.#home.reportsLimitations = true;
    await this.cluster.found();
    await this.#startProject();
    for (let attempt = 0; this.#takeover?.Phase !== 'done'; attempt++) {
      assert.ok(attempt <= troubledAttempts, `a takeover fails without a fault: ${this.#takeover?.Err}`);
      await this.#takeOver(attempt < troubledAttempts);
    }
    await this.#cutPower(this.#home);
    await this.#checkOutcome();
    await this.#startComposeAgain();
    return { trace: this.cluster.trace.digest(), ...this.#counts };
  }

  get #takeover() {
    return this.cluster.checks.latest()?.get('ComposeTakeover', 'shop');
  }

  async #startProject(): Promise<void> {
    const { cluster, world } = this;
    const kind = this.oneOf(['volume', 'bind', 'anonymous'] as const);
    const mountsOf = (name: string): MountConfig[] =>
      kind === 'anonymous'
        ? []
        : [{ Type: kind, Source: kind === 'bind' ? '/srv/db' : `${name}_data`, Target: '/data' }];
    if (world.oneIn(3)) this.#project = 'old';
    this.#mounts = mountsOf('shop');
    this.tell(`the project ${this.#project} runs on ${this.#home.name}; its data: ${kind}`);
    for (const { engine } of cluster.hosts) {
      engine.volumes.ofImages.set('db', ['/data']);
      engine.latency_ms = () => world.between(0, 200);
    }
    this.#old.push(await this.complete(startComposeService(this.#home, this.#project, 'db', mountsOf(this.#project))));
    this.#old.push(await this.complete(startComposeService(this.#home, this.#project, 'web', [])));
    for (const host of cluster.hosts) host.engine.volumes.onStart = (container) => this.#checkStart(host, container);
    await this.pass(5_000);
    if (kind === 'anonymous' || this.#project !== 'shop' || world.oneIn(3)) return;
    this.tell('the stack is deployed beside the project');
    await this.#deploy({}, undefined, [`node.hostname==${this.#home.name}`]);
    await this.pass(world.between(0, 10_000));
  }

  #running(image: string): SimulatedContainer[] {
    return this.cluster.hosts.flatMap(({ engine }) => engine.running()).filter(({ config }) => config.Image === image);
  }

  #checkStart(host: Host, container: SimulatedContainer): void {
    if (container.config.Image !== 'db') return;
    const dataOf = ({ name, engine }: Host, one: SimulatedContainer) =>
      `${engine.volumes.mountsOf(one)[0]?.source} on ${name}`;
    const [found, expected] = [dataOf(host, container), dataOf(this.#home, this.#old[0]!)];
    const writers = this.#running('db').map(({ name }) => name);
    if (found !== expected) this.cluster.failed(new Error(`${container.name} starts with ${found}, not ${expected}`));
    if (writers.length > 1) this.cluster.failed(new Error(`two writers while ${this.#takeover?.Phase}: ${writers}`));
  }

  async #deploy(web: object, Takeover?: object, Constraints: string[] = []): Promise<void> {
    const containers = { db: { Image: 'db', Mounts: this.#mounts }, web: { Image: 'web', ...web } };
    const Services = Object.entries(containers).map(([key, ContainerSpec]) => ({
      Spec: {
        Name: `shop_${key}`,
        Labels: { [stackLabel]: 'shop' },
        TaskTemplate: { ContainerSpec, Placement: { Constraints } },
      },
    }));
    this.cluster.leader!.manager!.nodes.connectEngineOf = ({ ID }) => connectEngine(this.hostOf(ID));
    await this.call('POST', `${path}/deploy`, { Services, Takeover });
  }

  async #takeOver(isTroubled: boolean): Promise<void> {
    const { world } = this;
    const specs = () => ['shop_db', 'shop_web'].map((name) => this.view.byName('Service', name)?.Spec);
    const before = specs();
    const web = isTroubled
      ? this.oneOf([{}, {}, { Command: ['false'] }, { Command: ['sleep 2; exit 1'] }, { Image: 'missing' }])
      : {};
    this.tell(`a takeover begins with ${JSON.stringify(web)}`);
    await this.#deploy(web, { Projects: [this.#project], TimeoutSeconds: 60 });
    while (isTakingOver(this.#takeover)) {
      const { Phase } = this.#takeover!;
      const hasAdvanced = () => this.#takeover?.Phase !== Phase;
      await this.pass(world.between(0, 1_000), hasAdvanced);
      if (isTroubled && world.oneIn(2)) await this.#disturb();
      await this.#until(`the phase ${Phase} ends`, hasAdvanced);
    }
    await this.#checkOutcome();
    this.#counts[this.#takeover?.Phase === 'done' ? 'takeovers' : 'undoneTakeovers']++;
    if (this.#takeover?.Phase === 'failed') assert.deepEqual(specs(), before, 'the stack is not as it was');
  }

  async #disturb(): Promise<void> {
    const { cluster, world } = this;
    await this.#until('there is a leader', () => cluster.leader !== undefined);
    const host = world.oneIn(3) ? cluster.leader! : this.#home;
    const faults = {
      'power cut': () => this.#cutPower(host),
      'daemon crash': () =>
        this.#interrupt(
          () => host.kill(),
          () => host.start(),
        ),
      partition: () =>
        this.#interrupt(
          () => this.isolate(host),
          () => cluster.heal(),
        ),
      'Ctrl-C': () => this.call('DELETE', `${path}/takeover`),
    };
    const [name, cause] = this.oneOf(Object.entries(faults));
    this.tell(`${name} on ${host.name} while ${this.#takeover?.Phase}`);
    this.#counts.takeoverFaults++;
    await cause();
  }

  async #interrupt(begin: () => void, end: () => void): Promise<void> {
    begin();
    await this.pass(this.world.between(100, this.oneOf([3_000, 3_000, 90_000])));
    end();
  }

  #cutPower(host: Host): Promise<void> {
    return this.#interrupt(
      () => host.powerOff(),
      () => host.powerOn(),
    );
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    await this.pass(180_000, holds);
    assert.ok(
      holds(),
      `it is not true within three minutes that ${what} (${this.#takeover?.Phase}: ${this.#takeover?.Err})`,
    );
  }

  async #checkOutcome(): Promise<void> {
    await this.pass(30_000);
    await this.#until('both services run', () => this.#running('db').length > 0 && this.#running('web').length > 0);
    const { Phase, Err } = this.#takeover!;
    this.tell(`the takeover is ${Phase} ${Err}`);
    for (const { name, phase, restartPolicy } of this.#old)
      assert.equal(`${name} ${phase} ${restartPolicy}`, `${name} ${Phase === 'done' ? 'exited no' : 'running always'}`);
  }

  async #startComposeAgain(): Promise<void> {
    const [{ engine }, { id, name }] = [this.#home, this.#old[0]!];
    const isReported = async () => {
      await this.pass(6_000);
      const { output } = await new SimulatedCommand(this.world, this.cluster.leader!, '').run(['status']);
      return output.includes(`docker kill '${name}'`);
    };
    engine.volumes.onStart = () => {};
    await this.complete(engine.start(id));
    assert.ok(await isReported(), 'the status does not show the second writer');
    engine.exit(id, 137);
    assert.ok(!(await isReported()), 'the status shows a second writer that has ended');
  }
}

export const simulateComposeTakeover = (world: World) => new TakeoverScenario(world).run();
