import assert from 'node:assert/strict';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../src/model/random.js';
import { labelNames } from '../../../../src/worker/container/labels.js';
import { NodeVolumes } from '../../../../src/worker/volumes/node-volumes.js';
import { limitationLines } from '../../../helpers/limitations.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { silentLog } from '../../../helpers/worker/worker-node.js';

describe("the report of a node's volumes", () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let volumes: NodeVolumes;
  let limitations: NodeLimitations;
  let changes: number;
  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock);
    engine.volumes.create({ Name: 'data' });
    changes = 0;
    limitations = new NodeLimitations(clock);
    const runtime = { limitations, clock, random: seededRandom(1), log: silentLog };
    volumes = new NodeVolumes({ nodeID: 'node', engine: engine.volumes, onChange: () => changes++, ...runtime });
    await clock.advance(1_000);
  });
  afterEach(() => volumes.stop());
  const names = () => volumes.report?.Volumes.map(({ Name }) => Name);

  it('is a limitation of the node while the engine cannot list them', async () => {
    const { list } = engine.volumes;
    engine.volumes.list = () => Promise.reject(new Error('a plugin hangs'));
    await clock.advance(400_000);
    assert.deepEqual(limitationLines(limitations), ['volumes-unlisted: a plugin hangs']);
    engine.volumes.list = list;
    await clock.advance(10_000);
    assert.deepEqual(limitations.list(), []);
  });

  it("has the first write to an old task's anonymous volume within a second, and then ends the watch", async () => {
    const watchers = new Set<() => void>();
    const watch = (_name: string, call: () => void) => {
      watchers.add(call);
      return () => watchers.delete(call);
    };
    Object.assign(engine.volumes, { watch, readContents: () => 'empty' });
    engine.volumes.ofImages.set('web', ['/data']);
    const Labels = { [labelNames.nodeID]: 'node', [labelNames.taskID]: 'task' };
    await engine.start(await engine.create('task', { Image: 'web', Labels, HostConfig: {} }));
    await clock.advance(900_000);
    assert.deepEqual([volumes.report?.Volumes[0]?.Contents, watchers.size], ['empty', 1]);
    engine.volumes.readContents = () => 'data';
    for (const call of watchers) call();
    await clock.advance(1_000);
    assert.deepEqual([volumes.report?.Volumes[0]?.Contents, watchers.size], ['data', 0]);
  });

  it('has the anonymous volumes of tasks, and not those of other containers', async () => {
    engine.volumes.ofImages.set('web', ['/cache']);
    const Labels = { [labelNames.nodeID]: 'node', [labelNames.taskID]: 'task' };
    await engine.create('task', { Image: 'web', Labels, HostConfig: {} });
    await engine.create('other', { Image: 'web', Labels: {}, HostConfig: {} });
    await clock.advance(1_000);
    assert.deepEqual(
      volumes.report?.Volumes.map(({ Anonymous }) => Anonymous),
      [{ TaskID: 'task', Target: '/cache', ReadOnly: false }, null],
    );
  });

  describe('when a task waits for it', () => {
    const unlisted = 'f'.repeat(64);
    /** Whether the wait has ended after that time. */
    async function endsWithin(time_ms: number, name: string, signal = new AbortController().signal) {
      let hasEnded = false;
      void volumes.awaitReport([name], signal).then(() => (hasEnded = true));
      await clock.advance(time_ms);
      return hasEnded;
    }

    it('holds a task with a new anonymous volume for a limited time, and no other, while the engine hangs', async () => {
      engine.volumes.list = () => new Promise(() => {});
      assert.equal(await endsWithin(1, 'named'), true);
      assert.equal(await endsWithin(1, unlisted, AbortSignal.abort()), true);
      assert.equal(await endsWithin(29_000, unlisted), false);
      assert.equal(await endsWithin(31_000, unlisted), true);
    });

    it('holds no task once a list has failed', async () => {
      engine.volumes.list = () => Promise.reject(new Error('a plugin has failed'));
      assert.equal(await endsWithin(1, unlisted), true);
    });
  });

  it('is sent again only when it has changed', async () => {
    await clock.advance(3_600_000);
    assert.deepEqual([names(), changes], [['data'], 1]);
  });

  it('says that a volume was removed, until it is back, and lets a task create it again', async () => {
    engine.volumes.remove('data');
    await clock.advance(1_000);
    assert.deepEqual([names(), volumes.report?.Removed], [[], ['data']]);
    await volumes.require(['data']);
    engine.volumes.create({ Name: 'data' });
    await clock.advance(1_000);
    assert.deepEqual([names(), volumes.report?.Removed], [['data'], []]);
  });

  it('lets no task that must not start empty create a removed volume again', async () => {
    engine.volumes.remove('data');
    await clock.advance(1_000);
    await assert.rejects(volumes.require(['data'], true), /has disappeared/);
  });

  it('says so also if the event was lost', async () => {
    engine.volumes.all.delete('data');
    await clock.advance(400_000);
    assert.deepEqual(volumes.report?.Removed, ['data']);
  });

  it('does not say so of one that an engine lacks after its restart, and lets no task create that', async () => {
    engine.crash();
    engine.volumes.all.delete('data');
    await clock.advance(1_000);
    engine.restart();
    await assert.rejects(volumes.require(['data']), /the volume data has disappeared from this node/);
    await clock.advance(10_000);
    assert.deepEqual([names(), volumes.report?.Removed], [[], []]);
  });
});
