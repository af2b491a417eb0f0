import assert from 'node:assert/strict';
import { copyVolumeName } from '../../../../src/model/volume/copies.js';
import { savedFilesOf } from '../../../../src/model/volume/saved-files.js';
import type { World } from '../../world.js';
import type { Story } from '../stories.js';
import { DataScenario } from '../volume-moves/data-scenario.js';

/** A service of a Docker client has written its data into its container, on one of two workers. */
class ContainerFilesScenario extends DataScenario {
  #home = this.cluster.hosts.at(-1)!;

  constructor(world: World) {
    super(world, { managers: 1, workers: 2 });
  }

  async expectTrashAfter(act: () => unknown): Promise<void> {
    await this.cluster.found();
    const TaskTemplate = { ContainerSpec: { Image: 'db' }, Placement: { Constraints: ['node.role==worker'] } };
    await this.call('POST', '/services/create', { Name: 'db', TaskTemplate });
    await this.pass(10_000);
    this.#home = this.cluster.hosts.find(({ engine }) => engine.running().length > 0)!;
    this.#home.engine.running()[0]!.files.set('/data/db', 'rows');
    await act();
    await this.pass(60_000);
    this.#home.volumes.prune();
    await this.pass(10_000);
    assert.deepEqual(this.#trash(), [{ '/data/db': 'rows' }]);
    await this.call('DELETE', '/shoal/trash');
    await this.pass(60_000);
    assert.deepEqual([this.#trash(), this.view.count('VolumeCopy')], [[], 0]);
  }

  #trash(): Record<string, string>[] {
    const copies = [...this.view.list('VolumeCopy')].filter((copy) => savedFilesOf(copy) && !copy.IsDiscarded);
    return copies.map(({ ID, Volumes }) => this.#home.files.read(copyVolumeName(ID, Volumes[0]!.Name)));
  }

  async release(): Promise<void> {
    const Spec = this.stored('db').Spec!;
    await this.request('db', { ...Spec, TaskTemplate: { ...Spec.TaskTemplate, ForceUpdate: 1 } });
  }

  releaseWithPruneAtStop(): Promise<void> {
    this.#home.engine.running()[0]!.waiting.push(() => queueMicrotask(() => this.#home.volumes.prune()));
    return this.release();
  }

  async releaseWithKilledDaemon(): Promise<void> {
    this.#home.files.whileCopying = () => {
      this.#home.files.whileCopying = () => {};
      void this.#home.restart('kill', 5_000);
    };
    await this.release();
  }

  crash(): void {
    this.#home.engine.exit(this.#home.engine.running()[0]!.id, 1);
  }

  remove(): Promise<unknown> {
    return this.call('DELETE', '/services/db');
  }

  async failOver(): Promise<void> {
    this.#home.powerOff();
    await this.pass(60_000);
    this.#home.powerOn();
  }
}

const story = (title: string, act: (scenario: ContainerFilesScenario) => unknown): Story => ({
  title: `the trash has a container's files after ${title}, until it is emptied`,
  play(world) {
    const scenario = new ContainerFilesScenario(world);
    return scenario.expectTrashAfter(() => act(scenario));
  },
});

export const containerFileStories: readonly Story[] = [
  story('an update', (scenario) => scenario.release()),
  story('an update with a prune at the moment of the stop', (scenario) => scenario.releaseWithPruneAtStop()),
  story('an update during which the daemon is killed', (scenario) => scenario.releaseWithKilledDaemon()),
  story('a crash', (scenario) => scenario.crash()),
  story('the removal of its service', (scenario) => scenario.remove()),
  story('a failover and the return of its node', (scenario) => scenario.failOver()),
];
