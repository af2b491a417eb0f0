import assert from 'node:assert/strict';
import { FileSaver, removeSavedTasks } from '../../../../src/features/volume-data/container-files/file-saver.js';
import type { VolumeMachine } from '../../../../src/features/volume-data/machine/volume-machine.js';
import { VolumeWorker } from '../../../../src/features/volume-data/node.js';
import { VolumeProtection } from '../../../../src/features/volume-data/protection/volume-protection.js';
import { timestamp } from '../../../../src/model/async/clock.js';
import type { TaskInit } from '../../../../src/model/types.js';
import { copyVolumeName } from '../../../../src/model/volume/copies.js';
import { savedFilesIn } from '../../../../src/model/volume/saved-files.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { SimulatedFiles } from '../../../helpers/worker/simulated-files.js';
import { assignedTask, taskID, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('the own files of a container', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let files: SimulatedFiles;
  let node: WorkerNode;
  let saver: FileSaver;
  let protectedNames: readonly string[];
  let beforeProtection: () => void;

  /** What managers would list, the oldest first. */
  const trash = () =>
    [...engine.volumes.all.values()]
      .flatMap((volume) => savedFilesIn(volume) ?? [])
      .map(({ copyID, name }) => copyVolumeName(copyID, name))
      .filter((name) => engine.volumes.all.has(name))
      .map((name) => files.read(name));
  const failure = () => node.limitations.report(() => {}).find(({ Code }) => Code === 'container-cleanup')?.Reason;

  function prune(): void {
    engine.prune();
    for (const name of engine.volumes.all.keys()) if (!protectedNames.includes(name)) engine.volumes.remove(name);
  }
  async function run(number: number, written: Record<string, string>, init: TaskInit = {}) {
    node.assign(assignedTask(number, node.id, {}, { Slot: 1, CreatedAt: timestamp(clock), ...init }));
    await clock.advance(1_000);
    const container = engine.running().at(-1)!;
    for (const [path, text] of Object.entries(written)) container.files.set(path, text);
    return container;
  }
  async function end(number: number): Promise<void> {
    node.setDesiredState(taskID(number), 'shutdown');
    await clock.advance(1_000);
  }
  async function unassign(...numbers: number[]): Promise<void> {
    for (const number of numbers) node.unassign(taskID(number));
    await clock.advance(60_000);
  }
  async function restartDaemon(meanwhile = () => {}): Promise<void> {
    await node.stop();
    meanwhile();
    node.start();
    node.assignAll();
    await clock.advance(1_000);
  }

  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    files = new SimulatedFiles(engine);
    node = new WorkerNode(engine, clock);
    [protectedNames, beforeProtection] = [[], () => {}];
    const { volumes } = engine;
    node.features = {
      startVolumeWorker(context) {
        const protection = new VolumeProtection(context, {
          volumes: { create: async (volume) => volumes.create(volume), remove: async (name) => volumes.remove(name) },
          protectedNames: async () => [...protectedNames],
          async protect(names) {
            beforeProtection();
            protectedNames = names.filter((name) => volumes.all.has(name));
          },
        });
        const connected = files.connect((name, remove) => protection.whileReleased(name, remove));
        saver = new FileSaver(context, connected, protection);
        return new VolumeWorker(
          context,
          {} as VolumeMachine,
          protection,
          new FileSaver(context, connected, protection),
        );
      },
    };
    await restartDaemon();
  });
  afterEach(() => node.stop());

  it('are saved when its task ends, with its last writes, and outlast a prune', async () => {
    const container = await run(1, { '/data/db': 'rows', '/data/1.log': 'journal', '/tmp/x': 'scratch' });
    container.waiting.push(() => container.files.set('/data/db', 'all rows'));
    await end(1);
    prune();
    assert.deepEqual(trash(), [{ '/data/db': 'all rows', '/data/1.log': 'journal' }]);
  });

  it('outlast a prune at the moment of the stop', async () => {
    const container = await run(1, { '/data/db': 'rows' });
    container.waiting.push(() => queueMicrotask(prune));
    await end(1);
    await unassign(1);
    assert.deepEqual([trash(), engine.containers.size], [[{ '/data/db': 'rows' }], 0]);
  });

  it('are not listed if a prune takes their volume before it is protected', async () => {
    await run(1, { '/data/db': 'rows' });
    beforeProtection = () => {
      beforeProtection = () => {};
      prune();
    };
    files.whileCopying = () => assert.deepEqual(trash(), []);
    await end(1);
    assert.deepEqual(trash(), [{ '/data/db': 'rows' }]);
  });

  for (const [what, written, labels] of [
    [
      'logs, caches and settings',
      ['/etc/nginx/a.conf', '/run/a.pid', '/app/a.log', '/app/__pycache__/a', '/tmp/a'],
      {},
    ],
    ['in an unpinned path', ['/models/large/a'], { 'shoal.volume.unpinned': '/models' }],
    ['of a service whose data is ignored', ['/data/db'], { 'shoal.volume.placement': 'ignore' }],
  ] as const)
    it(`are deleted with it if they are ${what}`, async () => {
      await run(1, Object.fromEntries(written.map((path) => [path, 'text'])), { ServiceLabels: labels });
      files.whileCopying = () => assert.fail('nothing is to be copied');
      await unassign(1);
      assert.deepEqual([engine.volumes.all.size, engine.containers.size], [0, 0]);
    });

  it('are saved by a node that returns after its task has moved', async () => {
    await run(1, { '/data/db': 'rows' });
    await restartDaemon(() => node.tasks.clear());
    assert.deepEqual([trash(), engine.containers.size], [[{ '/data/db': 'rows' }], 0]);
  });

  it('do not keep it running on a node that returns after its task has moved', async () => {
    await run(1, { '/data/db': 'rows' });
    files.whileCopying = () => void assert.deepEqual(engine.running(), []);
    await restartDaemon(() => node.tasks.clear());
    assert.deepEqual([trash(), failure()], [[{ '/data/db': 'rows' }], undefined]);
  });

  it('are saved before their node leaves the cluster', async () => {
    await run(1, { '/data/db': 'rows' });
    const saving = node.agent!.saveAllFiles();
    await clock.advance(1_000);
    await saving;
    assert.deepEqual(trash(), [{ '/data/db': 'rows' }]);
  });

  it('keep their node from leaving the cluster while they do not fit on its disk', async () => {
    const container = await run(1, { '/data/db': 'rows' });
    const leave = () => Promise.all([node.agent!.saveAllFiles(), clock.advance(1_000)]);
    files.isFull = true;
    await assert.rejects(leave(), new RegExp(`the disk is full.*"docker rm -f ${container.name}"`));
    engine.removeExternally(container.id);
    await leave();
  });

  it('outlast a prune during a long restart delay', async () => {
    const container = await run(1, { '/data/db': 'rows' });
    engine.exit(container.id, 1);
    await clock.advance(1_000);
    const StartAfter = new Date(clock.now() + 60_000).toISOString();
    const next = { Slot: 1, ReusedContainerID: container.id, DesiredState: 'ready', StartAfter } as const;
    node.assign(assignedTask(2, node.id, {}, next));
    await end(1);
    prune();
    assert.deepEqual(trash(), [{ '/data/db': 'rows' }]);
  });

  it('are kept of every run of a nightly job', async () => {
    for (let number = 1; number <= 5; number++) {
      engine.exit((await run(number, { '/data/db': String(number) })).id, 0);
      await clock.advance(1_000);
      await end(number);
      await clock.advance(24 * 3_600_000);
    }
    assert.deepEqual(trash().flatMap(Object.values), ['1', '2', '3', '4', '5']);
  });

  it('are not copied for a task that starts it again, unless that is cancelled', async () => {
    const container = await run(1, { '/data/db': 'rows' });
    engine.exit(container.id, 1);
    await clock.advance(1_000);
    node.assign(assignedTask(2, node.id, {}, { Slot: 1, ReusedContainerID: container.id, DesiredState: 'ready' }));
    await end(1);
    assert.deepEqual(trash(), []);
    await end(2);
    assert.deepEqual(trash(), [{ '/data/db': 'rows' }]);
  });

  it('are in the trash once, however often it has stopped and started again', async () => {
    const container = await run(1, { '/data/db': 'old' });
    await end(1);
    await run(2, { '/data/db': 'new' }, { ReusedContainerID: container.id });
    await end(2);
    assert.deepEqual([trash(), container.starts], [[{ '/data/db': 'new' }], 2]);
  });

  it('are kept of the first and the last two containers of a crash loop, and of all others', async () => {
    for (let number = 1; number <= 9; number++) {
      const container = await run(number, { '/data/db': String(number) });
      if (number === 3) await clock.advance(3_600_000);
      if (number !== 5) engine.exit(container.id, 1);
      await clock.advance(1_000);
      await end(number);
    }
    await unassign(1, 2, 3, 4, 5, 6, 7, 8, 9);
    assert.deepEqual(trash().flatMap(Object.values), ['1', '3', '5', '8', '9']);
  });

  it('are kept of every replica that has crashed once', async () => {
    for (let number = 1; number <= 5; number++) {
      engine.exit((await run(number, { '/data/db': String(number) }, { Slot: number })).id, 1);
      await clock.advance(1_000);
      await end(number);
    }
    assert.deepEqual(trash().flatMap(Object.values), ['1', '2', '3', '4', '5']);
  });

  it('stay in it on a full disk, while its task ends and others run', async () => {
    await run(1, { '/data/db': 'rows' });
    files.isFull = true;
    await end(1);
    assert.match(failure()!, /its files cannot go to the trash: the disk is full.*"docker rm -f web\.1\.task/);
    await run(2, {});
    assert.deepEqual([node.state(taskID(1)), node.state(taskID(2))], ['shutdown', 'running']);
    await unassign(1, 2);
    assert.deepEqual([trash(), engine.containers.size], [[], 1]);
    files.isFull = false;
    await clock.advance(60_000);
    assert.deepEqual([trash(), engine.containers.size, failure()], [[{ '/data/db': 'rows' }], 0, undefined]);
  });

  it('are saved before the removal of a volume takes it along', async () => {
    const { id, name } = await run(1, { '/data/db': 'rows' });
    const copies = {
      users: async () => [{ id, name, isTask: true, isRunning: false, isPaused: false }],
      removeStoppedTasks: async () => engine.removeExternally(id),
    };
    const removeVolume = () => Promise.all([removeSavedTasks(copies, saver, ['named']), clock.advance(1_000)]);
    files.isFull = true;
    await end(1);
    await removeVolume();
    assert.equal(engine.containers.size, 1);
    files.isFull = false;
    await removeVolume();
    assert.deepEqual([trash(), engine.containers.size], [[{ '/data/db': 'rows' }], 0]);
  });

  it('are given up on a full disk if the owner removes it', async () => {
    const container = await run(1, { '/data/db': 'rows' });
    files.isFull = true;
    await end(1);
    assert.ok(failure()!.includes(`"docker rm -f ${container.name}"`));
    engine.removeExternally(container.id);
    await clock.advance(60_000);
    assert.equal(failure(), undefined);
  });

  it('do not keep it from stopping if they take long, and are saved by the next daemon', async () => {
    await run(1, { '/data/db': 'rows' });
    files.whileCopying = () => new Promise(() => {});
    await end(1);
    await clock.advance(10_000);
    assert.deepEqual([node.state(taskID(1)), trash()], ['shutdown', []]);
    await restartDaemon(() => {
      files.whileCopying = () => {};
    });
    assert.deepEqual([trash(), engine.volumes.all.size], [[{ '/data/db': 'rows' }], 2]);
  });

  it('do not come back once they are deleted from the trash', async () => {
    await run(1, { '/data/db': 'rows' });
    await end(1);
    engine.volumes.remove(copyVolumeName(`${taskID(1)}-files`, 'web.1.files'));
    await restartDaemon();
    await unassign(1);
    await restartDaemon();
    assert.deepEqual([engine.volumes.all.size, engine.containers.size], [0, 0]);
  });
});
