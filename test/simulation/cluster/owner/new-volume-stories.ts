import assert from 'node:assert/strict';
import { isTakingOver } from '../../../../src/manager/reconcile/placement/compose-takeover.js';
import { hasRun } from '../../../../src/manager/volumes/replica-data.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { World } from '../../world.js';
import type { Story } from '../stories.js';
import { DataScenario } from '../volume-moves/data-scenario.js';
import { connectEngine, startComposeService } from './compose-project.js';

const list_ms = 1_000;

/** The first task of a database has just begun to run, with its data in the image's VOLUME, on a node whose engine is slow to list volumes. */
class NewVolumeScenario extends DataScenario {
  readonly #home = this.cluster.hosts.at(-1)!;

  constructor(world: World) {
    super(world, { managers: 1, workers: 1 });
  }

  async expectDataAfter(act: () => unknown): Promise<void> {
    const { engine, volumes: disk } = this.#home;
    engine.volumes.ofImages.set('db', ['/data']);
    engine.volumes.readContents = (name) => (disk.read(name) ? 'data' : 'empty');
    await this.cluster.found();
    await this.complete(startComposeService(this.#home, 'old', 'db', []));
    const mounts = engine.volumes.mounts.bind(engine.volumes);
    engine.volumes.mounts = async (labels) => {
      const found = await mounts(labels);
      await new Promise<void>((resolve) => this.world.after(list_ms, resolve));
      return found;
    };
    engine.volumes.create({ Name: 'other' }); // the list that follows lacks the task's volume
    await this.pass(list_ms / 2);
    await this.deploy({});
    await this.pass(60_000, () => [...this.view.list('Task')].some(hasRun));
    const [first, volume, data] = [this.#container.name, this.#volume, { database: 'db', writes: 1 }];
    disk.write(volume, data);
    await act();
    await this.pass(60_000);
    assert.ok(engine.volumes.all.has(volume), 'the volume was deleted');
    assert.notEqual(this.#container.name, first, 'the first task still runs');
    assert.deepEqual(disk.read(this.#volume), data, 'the next task lacks the data');
  }

  get #container() {
    return this.#home.engine.running().find(({ name }) => name.startsWith('shop_db'))!;
  }

  get #volume(): string {
    return this.#home.engine.volumes.mountsOf(this.#container)[0]!.source;
  }

  async deploy(container: object, Takeover?: object): Promise<void> {
    const TaskTemplate = {
      ContainerSpec: { Image: 'db', ...container },
      Placement: { Constraints: [`node.hostname==${this.#home.name}`] },
    };
    const Spec = { Name: 'shop_db', Labels: { [stackLabel]: 'shop' }, TaskTemplate };
    this.cluster.leader!.manager!.nodes.connectEngineOf = ({ ID }) => connectEngine(this.hostOf(ID));
    await this.call('POST', '/shoal/stacks/shop/deploy', { Services: [{ Spec }], Takeover });
  }

  crash(): void {
    this.#home.engine.exit(this.#container.id, 1);
  }

  /** Time for the leader's commits, but not for another list. */
  #awaitRecord(): Promise<void> {
    return this.pass(list_ms / 4, () => [...this.view.list('VolumeLocation')].some(({ IsKept }) => IsKept));
  }

  async removeAndDeploy(): Promise<void> {
    await this.call('DELETE', '/services/shop_db');
    await this.pass(5_000);
    await this.deploy({});
  }

  async failTakeover(): Promise<void> {
    await this.#awaitRecord();
    await this.deploy({ Command: ['false'] }, { Projects: ['old'], TimeoutSeconds: 60 });
    const takeover = () => this.view.get('ComposeTakeover', 'shop');
    await this.pass(120_000, () => !isTakingOver(takeover()));
    assert.equal(takeover()?.Phase, 'failed');
  }
}

const story = (title: string, act: (scenario: NewVolumeScenario) => unknown): Story => ({
  title: `a task that has just begun to run keeps its anonymous volume through ${title}`,
  play(world) {
    const scenario = new NewVolumeScenario(world);
    return scenario.expectDataAfter(() => act(scenario));
  },
});

export const newVolumeStories: readonly Story[] = [
  story('an update', (scenario) => scenario.deploy({ Env: ['RELEASE=2'] })),
  story('a crash', (scenario) => scenario.crash()),
  story('the removal and deployment of its service', (scenario) => scenario.removeAndDeploy()),
  story('a takeover that is undone', (scenario) => scenario.failTakeover()),
];
