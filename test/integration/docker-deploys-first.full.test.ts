import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { run } from '../../src/lab/run.js';
import { seededRandom } from '../../src/model/random.js';
import { CheckedDeployer } from '../helpers/deployments/checked-deployer.js';
import { allKinds, commonFeatures, droppedFeatures, labelFeatures } from '../helpers/deployments/features.js';
import { GeneratedStack } from '../helpers/deployments/generated-stack.js';
import { StackCluster } from '../helpers/deployments/stack-cluster.js';
import { firstSeed, scaled } from '../helpers/seeds.js';

/** All features are dealt out among this many seeds. */
const round = 6;
const seeds = scaled(round);
/** Stacks have jobs since version 23. */
const knowsJobs = Number(/\d+/.exec(execFileSync('docker', ['--version'], { encoding: 'utf8' }))) >= 23;
/** Docker's client drops `network_mode`, and has no key for the IPv6 of a network. */
const kinds = allKinds.filter((kind) => kind !== 'sidecar' && (knowsJobs || !/job/i.test(kind)));
const features = Object.fromEntries(
  Object.entries({ ...labelFeatures, ...commonFeatures }).filter(([name]) => !/network-mode|ipv6/.test(name)),
);

describe('a generated stack that Docker’s client has deployed', () => {
  let deployer: CheckedDeployer;
  afterEach(() => deployer.cluster.api.stop());

  async function deployWithDocker(seed: number, stack: GeneratedStack, resolve: string): Promise<void> {
    const cluster = await new StackCluster(seed).start();
    cluster.changeLeader('releases'); // a dry run does not announce that a release fails if no node joins for its tasks
    deployer = new CheckedDeployer(cluster);
    deployer.write(stack.files());
    const options = ['--config', cluster.api.folder, '-H', cluster.host];
    await run('docker', [...options, 'stack', 'deploy', `--resolve-image=${resolve}`, '-c', deployer.file, 'shop']);
    cluster.settle();
  }

  /** Docker's client looks an image up without naming the pull policy, so it gets no digest for one that a node has built. Shoal's adds that. */
  async function pinAlwaysPulledImages(): Promise<void> {
    const unpinned = () =>
      [...deployer.cluster.store.list('Service')].filter(
        ({ Spec }) =>
          Spec!.Labels['shoal.pull-policy'] === 'always' && Spec!.TaskTemplate!.ContainerSpec!.Image === 'local:1',
      );
    const expected = unpinned().map(({ Spec }) => Spec!.Name);
    if (expected.length === 0) return;
    const { previews } = await deployer.deploy('--resolve-image=always');
    const changed = previews.filter(({ preview, changes = preview?.Changes }) => changes?.length);
    assert.deepEqual(changed.map(({ name }) => name).sort(), expected.sort());
    assert.deepEqual(unpinned(), []);
  }

  for (const seed of new Set([...Array.from({ length: seeds }, (_, at) => firstSeed + at), 340_200_665, 40_010_595])) {
    it(`is not changed by a deployment of the same file, and as announced by the next version: seed ${seed}`, async () => {
      const dealt = Object.keys(features).filter((_, at) => at % round === seed % round);
      const stack = new GeneratedStack(seededRandom(seed), features, dealt, kinds);
      const resolve = seed % 3 === 0 ? 'never' : 'always';
      await deployWithDocker(seed, stack, resolve);
      if (resolve === 'always') await pinAlwaysPulledImages();
      for (const mode of [resolve, 'changed', 'never']) await deployer.deployUnchanged(`--resolve-image=${mode}`);
      stack.change(seed);
      deployer.write(stack.files());
      await deployer.deploy(`--resolve-image=${resolve}`);
    });
  }

  for (const name of Object.keys(droppedFeatures)) {
    it(`gets what that client has dropped, as announced: ${name}`, async () => {
      const plain = { image: commonFeatures.image!, 'shoal.rebalance': labelFeatures['shoal.rebalance']! };
      const stack = new GeneratedStack(seededRandom(1), { ...plain, [name]: droppedFeatures[name]! }, [name], ['web']);
      await deployWithDocker(1, stack, 'always');
      const { objects } = await deployer.deploy();
      assert.ok(objects.includes('update service shop_s1'), objects.join());
      await deployer.deployUnchanged();
    });
  }
});
