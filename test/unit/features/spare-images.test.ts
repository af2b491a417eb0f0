import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { status as grpcStatus } from '@grpc/grpc-js';
import { findDataLosses } from '../../../src/features/data-guard/find-losses.js';
import { spareImagesStatus } from '../../../src/features/spare-images/status.js';
import { ImageDirectory, type ImageDirectoryOptions } from '../../../src/manager/images/image-directory.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { newestLevel, previousLevel } from '../../../src/model/feature-level.js';
import { seededRandom } from '../../../src/model/random.js';
import type { FindImageResponseInit } from '../../../src/model/types.js';
import { ManualClock } from '../../helpers/manual-clock.js';
import { localNodeID } from '../../helpers/memory-backend.js';
import { firstSeed, scaled } from '../../helpers/seeds.js';
import { build, SpareCluster } from '../../helpers/spare-images/spare-cluster.js';

const [soon_ms, hour_ms] = [15_000, 3_600_000];
const [first, second] = [build(1), build(2)];

function clusterOf(...names: string[]): SpareCluster {
  const cluster = new SpareCluster();
  cluster.commit({ Action: 'remove', Kind: 'Node', ID: localNodeID });
  for (const name of names) cluster.addNode(name);
  return cluster;
}

const problemsOf = ({ view }: SpareCluster) => spareImagesStatus.problems!(view, 0).map(({ Details }) => Details);
const refusalsOfRemoval = ({ view }: SpareCluster, ID: string) =>
  findDataLosses(view, [{ Action: 'remove', Kind: 'Node', ID }]).filter(({ remedy }) => remedy);

describe('spare copies of built images', () => {
  it('are on the builder and a second node, for the release and for its rollback', async () => {
    const cluster = clusterOf('a', 'b', 'c');
    for (const image of [first, second]) {
      cluster.release(image, 'c');
      await cluster.pass(soon_ms);
    }
    for (const image of [first, second]) assert.deepEqual(cluster.keepersOf(image), ['a', 'c']);
    assert.deepEqual(problemsOf(cluster), []);
    cluster.release(build(3), 'c');
    await cluster.pass(soon_ms);
    assert.equal(cluster.view.get('SpareImage', first), undefined);
  });

  it('are made of a pinned image of each platform, wherever it came from', async () => {
    const cluster = clusterOf('a', 'b', 'c');
    const Images = [first, second].map((image) => ({ Key: image.split('@')[1]! }));
    cluster.machine('b').engine.set(first, { IsLocal: false });
    cluster.machine('c').engine.set(second, {});
    cluster.release('app', 'a', { ImagePin: { Images } });
    await cluster.pass(soon_ms);
    assert.deepEqual(
      [cluster.keepersOf(first), cluster.keepersOf(second)],
      [
        ['a', 'b'],
        ['a', 'c'],
      ],
    );
  });

  it("wait while the release's tasks start, and then go to a node that has got the image for one", async () => {
    const cluster = clusterOf('a', 'b', 'c');
    cluster.release(first, 'a');
    const task = { ID: 't', ServiceID: 'web', NodeID: 'c', Spec: { ContainerSpec: { Image: first } } };
    cluster.backend.addTask({ ...task, DesiredState: 'running', Status: { State: 'preparing' } });
    await cluster.pass(soon_ms);
    assert.deepEqual(cluster.keepersOf(first), []);
    cluster.commit({ Action: 'observe', ID: 't', Task: { ID: 't', Status: { State: 'running' } } });
    await cluster.pass(soon_ms);
    assert.deepEqual(cluster.keepersOf(first), ['a', 'c']);
  });

  it('go to a node that may run the image, then to a manager, and only then to any worker', async () => {
    const cluster = clusterOf('a', 'b');
    cluster.addNode('c', { Spec: { Role: 'manager' } });
    cluster.addNode('d', { Description: { Platform: { OS: 'linux', Architecture: 'aarch64' } } });
    cluster.release(first, 'a', { Placement: { Platforms: [{ OS: 'linux', Architecture: 'arm64' }] } });
    cluster.release(second, 'a', { Placement: { Constraints: ['node.hostname==a'] } });
    await cluster.pass(soon_ms);
    assert.deepEqual(
      [cluster.keepersOf(first), cluster.keepersOf(second)],
      [
        ['a', 'd'],
        ['a', 'c'],
      ],
    );
  });

  it("are not made of a registry's image, which is looked for once, nor of one that was found only by its ID", async () => {
    const cluster = clusterOf('a', 'b');
    cluster.release(first, 'a', {}, { IsLocal: false });
    await cluster.pass(24 * hour_ms);
    assert.equal(cluster.searches, 1);
    cluster.release(second, 'a', {}, { IsForeign: true });
    await cluster.pass(hour_ms);
    assert.equal(cluster.view.count('SpareImage'), 0);
  });

  it('is one on the only node, without a problem, until another joins', async () => {
    const cluster = clusterOf('a');
    cluster.release(first, 'a');
    await cluster.pass(soon_ms);
    assert.deepEqual([cluster.keepersOf(first), problemsOf(cluster)], [['a'], []]);
    cluster.machine('a').engine.clear();
    cluster.addNode('b');
    await cluster.pass(soon_ms);
    assert.deepEqual(cluster.keepersOf(first), ['a', 'b']);
  });

  it('pass over a full disk, and are a problem only while no other node is left', async () => {
    const cluster = clusterOf('a', 'b');
    cluster.machine('b').isFull = true;
    cluster.release(first, 'a');
    await cluster.pass(soon_ms);
    assert.match(problemsOf(cluster).join(), /b: not enough disk space/);
    cluster.addNode('c');
    await cluster.pass(soon_ms);
    assert.deepEqual([cluster.keepersOf(first), problemsOf(cluster)], [['a', 'c'], []]);
  });

  it('are read from nodes of the previous release, which keep none, and wait for the upgrade of all managers', async () => {
    const cluster = clusterOf('a');
    cluster.addNode('old', {}, previousLevel);
    const { ID } = cluster.view.cluster()!;
    cluster.commit({ Action: 'remove', Kind: 'Cluster', ID });
    cluster.commit({ Action: 'create', Cluster: { ID, FeatureLevel: previousLevel } });
    cluster.release(first, 'old');
    await cluster.pass(soon_ms);
    assert.equal(cluster.view.count('SpareImage'), 0);
    cluster.commit({ Action: 'update', ID, Cluster: { ID, FeatureLevel: newestLevel } });
    await cluster.pass(soon_ms);
    assert.deepEqual([cluster.keepersOf(first), problemsOf(cluster)], [['a'], []]);
    cluster.release(second, 'a');
    await cluster.pass(soon_ms);
    assert.match(problemsOf(cluster).join(), /old has to be upgraded first/);
  });

  it('keep a node from being removed that failed before its image was copied, and are made when it is back', async () => {
    const cluster = clusterOf('a', 'b');
    cluster.release(first, 'b');
    await cluster.pass(1_000);
    cluster.machine('b').isSilent = true;
    await cluster.pass(soon_ms);
    cluster.setState('b', 'down');
    await cluster.pass(hour_ms);
    assert.equal(refusalsOfRemoval(cluster, 'b').length, 1);
    cluster.machine('b').isSilent = false;
    cluster.setState('b', 'ready');
    await cluster.pass(soon_ms);
    assert.deepEqual([cluster.keepersOf(first), refusalsOfRemoval(cluster, 'b')], [['a', 'b'], []]);
  });

  it('may be read only by the nodes that are to keep them, and never from an image that was found only by its ID', async () => {
    const cluster = clusterOf('a', 'b', 'c');
    cluster.release(first, 'a');
    await cluster.pass(soon_ms);
    const { view } = cluster;
    async function find(nodeID: string): Promise<FindImageResponseInit> {
      const directory = new ImageDirectory({
        view,
        clock: new ManualClock(),
        store: { read: async () => view },
        raft: { status: () => ({ role: 'leader' }) },
        identityOf: () => ({ nodeID, role: 'worker' }),
        offers: { search: (image: string) => cluster.search(image), offer: async () => ({}) },
      } as unknown as ImageDirectoryOptions);
      const call = { request: complete('FindImageRequest', { Image: first, RegistryFailed: true }) };
      return (await promisify(directory.handlers().Find)(call as never))!;
    }
    assert.deepEqual(
      (await find('b')).Locations!.map(({ NodeID }) => NodeID),
      ['a'],
    );
    await assert.rejects(find('c'), { code: grpcStatus.PERMISSION_DENIED });
    cluster.machine('a').engine.set(first, { IsForeign: true });
    assert.deepEqual(await find('b'), {});
  });

  it('are made again on a node that has lost its own', async () => {
    const cluster = clusterOf('a', 'b');
    cluster.release(first, 'a');
    await cluster.pass(soon_ms);
    cluster.machine('b').spares.clear();
    await cluster.pass(hour_ms);
    assert.deepEqual(cluster.keepersOf(first), ['a', 'b']);
  });

  it('are on two active nodes after any releases, prunes, failures, drains, removals and elections', async () => {
    for (let seed = firstSeed; seed < firstSeed + scaled(20); seed++) {
      const random = seededRandom(seed);
      const cluster = clusterOf('n0', 'n1', 'n2', 'n3');
      const { view } = cluster;
      const active = () =>
        [...view.list('Node')]
          .filter(({ Spec, Status }) => Spec?.Availability === 'active' && Status?.State === 'ready')
          .map(({ ID }) => ID);
      const needed: string[] = [];
      for (let step = 4; step < 30; step++) {
        const node = active()[random.below(active().length)]!;
        const actions = [
          () => cluster.release(needed[needed.push(build(step)) - 1]!, node),
          () => cluster.machines.forEach(({ engine }) => void engine.clear()),
          () => cluster.setState(node, 'down'),
          () => cluster.setAvailability(node, 'drain'),
          () => {
            assert.deepEqual(refusalsOfRemoval(cluster, node), [], `seed ${seed}`);
            cluster.commit({ Action: 'remove', Kind: 'Node', ID: node });
          },
        ];
        actions[random.below(actions.length)]!();
        if (active().length < 3) cluster.addNode(`n${step}`);
        await cluster.pass(random.below(4_000));
        if (random.below(2) === 0) cluster.electLeader();
        await cluster.pass(soon_ms);
        for (const image of needed.slice(-2)) {
          const keepers = cluster.keepersOf(image).filter((name) => active().includes(name));
          assert.ok(keepers.length >= 2, `seed ${seed}, step ${step}: ${image} is on ${keepers}`);
        }
      }
    }
  });
});
