import assert from 'node:assert/strict';
import { isPaused } from '../../../../src/manager/reconcile/policy.js';
import { anonymousVolumeName } from '../../../../src/model/volume/aliases.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { SimulatedCommand } from '../features/command-line.js';
import type { Host } from '../hosts/host.js';
import { inWorld } from '../turns.js';
import { describeRecords } from './describe-records.js';
import { MachinesScenario } from './machines.js';

const steps = 15;

/** The owner has forgotten the database's volume, so its data is in the image's VOLUME. Every task finds what the one before it wrote. */
class AnonymousVolumeScenario extends MachinesScenario {
  #writes = 0;
  #writer: { host: Host; container: SimulatedContainer } | undefined;
  readonly #diary: string[] = [];
  readonly #order = this.oneOf(['stop-first', 'start-first']);

  readonly #actions: Record<string, (home: Host) => unknown> = {
    crash: ({ engine }) => this.#isServing() && engine.exit(this.#writer!.container.id, 1),
    release: () => this.#release(),
    rollback: async () => {
      await this.#release();
      await this.#pause();
      await this.#type('service rollback --detach db');
    },
    'scaling to 0 and back': async () => {
      await this.#type('service scale --detach db=0');
      await this.#pause();
      await this.#type('service scale --detach db=1');
    },
    'removal and deployment': async () => {
      await this.#type('service rm db');
      await this.#pause();
      await this.#create();
    },
    drain: async (home) => {
      await this.setAvailability([home], 'drain');
      await this.#pause();
      await this.activate();
    },
    'daemon restart': (home) =>
      this.#outage(
        () => home.kill(),
        () => home.start(),
      ),
    'power cut': (home) =>
      this.#outage(
        () => home.powerOff(),
        () => home.powerOn(),
      ),
    'lost leader': () => this.#actions['daemon restart']!(this.cluster.leader!),
  };

  async run() {
    const { cluster, world } = this;
    for (const host of cluster.hosts) {
      const { volumes } = host.engine;
      volumes.ofImages.set('db', ['/data']);
      volumes.readContents = (name) => (host.volumes.read(name) ? 'data' : 'empty');
      volumes.onStart = (container) => this.#started(host, container);
    }
    try {
      await cluster.found();
      await this.#create();
      await this.until('the database serves', () => this.#isServing());
      await this.pass(world.between(3_000, 6_000));
      for (let step = 0; step < steps; step++) {
        const [name, act] = this.oneOf(Object.entries(this.#actions));
        this.tell(name);
        await act(this.#writer!.host);
        await this.#pause();
      }
      await this.pass(20_000);
      await this.until('the database serves', () => this.#isServing());
    } catch (error) {
      if (error instanceof Error)
        error.message += `\n${[...this.#diary, ...describeRecords(cluster.checks.latest(), this.volume)].join('\n')}`;
      throw error;
    }
    return { trace: cluster.trace.digest(), starts: this.#writes };
  }

  protected override tell(what: string): void {
    this.#diary.push(`${(this.world.now_ms / 1000).toFixed(1)} s: ${what}`);
    super.tell(what);
  }

  #started(host: Host, container: SimulatedContainer): void {
    const { source } = host.engine.volumes.mountsOf(container)[0]!;
    const found = host.volumes.read(source)?.writes ?? 0;
    const what = `a ${this.#order} task starts on ${host.name} with ${found} of ${this.#writes} writes`;
    this.tell(what);
    if (found !== this.#writes) this.cluster.failed(new Error(what));
    if (this.#isServing() && this.#writer!.container !== container)
      this.cluster.failed(new Error(`${what}, while its predecessor runs`));
    host.volumes.write(source, { database: 'db', writes: ++this.#writes });
    this.#writer = { host, container };
  }

  #isServing(): boolean {
    return this.#writer?.container.phase === 'running';
  }

  async #pause(): Promise<void> {
    await this.pass(this.world.between(0, this.oneOf([500, 5_000, 25_000])));
    if (this.world.oneIn(5)) for (const host of this.cluster.hosts) if (this.isOn(host)) host.volumes.prune();
  }

  async #outage(begin: () => void, end: () => void): Promise<void> {
    begin();
    await this.#pause();
    end();
    await this.until('a manager leads', () => this.cluster.leader !== undefined);
  }

  #create(): Promise<unknown> {
    const spec = { Name: 'db', TaskTemplate: { ContainerSpec: { Image: 'db' } }, UpdateConfig: { Order: this.#order } };
    return this.call('POST', '/services/create', spec);
  }

  #release(): Promise<void> {
    return this.#type(`service update --detach --env-add AT=${this.now()} db`);
  }

  async #type(line: string): Promise<void> {
    const wasPaused = isPaused(this.stored('db').UpdateStatus);
    const { code, output } = await new SimulatedCommand(this.world, this.cluster.leader!, '').run(line.split(' '));
    // A change is refused if an update has failed since the command read the service.
    if (code !== 0 && !wasPaused && isPaused(this.stored('db').UpdateStatus)) return this.#type(line);
    assert.equal(code, 0, `"shoal ${line}" fails: ${output}`);
  }
}

export const simulateAnonymousVolume = inWorld((world, seed) =>
  new AnonymousVolumeScenario(world, seed % 4 === 0 ? 3 : 1, anonymousVolumeName('db', 1, '/data')).run(),
);
