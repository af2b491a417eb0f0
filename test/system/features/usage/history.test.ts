import assert from 'node:assert/strict';
import type { ServiceHistory } from '../../../../src/features/usage/history/responses.js';
import { cli } from '../../../helpers/cli.js';
import { brokenImage } from '../../../helpers/deployments/stack-cluster.js';
import { startUsageCluster, type UsageCluster } from '../../../helpers/usage-cluster.js';

describe('the usage history', () => {
  let cluster: UsageCluster;
  beforeEach(async () => {
    cluster = await startUsageCluster();
  });
  afterEach(() => cluster.api.stop());
  const minutes = (count: number) => cluster.clock.advance(count * 60_000);
  const historyOf = async (name: string): Promise<ServiceHistory> =>
    (await cluster.api.call('GET', `/shoal/services/${name}/usage`)).body;
  const distinct = (series: object) => Object.values(series).map((values) => [...new Set(values)]);

  it('has the last 24 hours although nobody has looked, and writes nothing to the store', async () => {
    assert.deepEqual((await historyOf('web')).Times, []);
    const { index } = cluster.store;
    await minutes(25 * 60);
    const { StepSeconds, Times, Series, Deployments, Warnings } = await historyOf('web');
    assert.deepEqual([StepSeconds, Times.length, Deployments, Warnings], [60, 1440, [], []]);
    assert.deepEqual(distinct(Series), [[0.75], [300 * 2 ** 20], [20], [0.02], [0.025]]);
    const node = (await cluster.api.call('GET', '/shoal/nodes/node2/usage')).body;
    assert.deepEqual(distinct(node.Series), [[1], [2 ** 31], [2 ** 34]]);
    assert.deepEqual(node.Capacity, { CPUs: 4, MemoryBytes: 2 ** 33, DiskBytes: 2 ** 36 });
    assert.equal(cluster.store.index, index);
    cluster.api.backend.isManager = false;
    assert.equal(cluster.openConnections, 0);
  });

  it('has gaps and partial values where a node was silent, or the manager stalled', async () => {
    await minutes(2.5);
    cluster.silentNodes.add('third');
    await minutes(1);
    assert.match((await historyOf('db')).Warnings.join(), /No data from node3/);
    cluster.silentNodes.clear();
    await minutes(2);
    cluster.clock.skip(160_000);
    await minutes(0.1);
    assert.deepEqual((await historyOf('db')).Series.CPUs, [0.25, 0.25, null, null, 0.25, null, null, 0.25]);
    const { Partial } = await historyOf('web');
    assert.deepEqual([Partial.CPUs, Partial.MemoryBytes, Partial.RequestsPerSecond], [[2, 3], [2], []]);
  });

  it('marks updates, rollbacks and image updates, but not scaling or scheduled runs', async () => {
    const byLeader = (change: object) => {
      const service = cluster.store.byName('Service', 'db')!;
      const Spec = { ...service.Spec, TaskTemplate: { ...service.Spec!.TaskTemplate, ...change } };
      const Time = new Date(cluster.clock.now()).toISOString();
      cluster.api.backend.commit({ Time, Operations: [{ Action: 'update', Service: { ...service, Spec } }] });
    };
    await cluster.change('service update --image db:2 db');
    await cluster.change('service rollback db');
    await cluster.change('service scale db=2');
    await cluster.change(`service update --update-failure-action rollback --image ${brokenImage} db`);
    byLeader({ ForceUpdate: 1 });
    byLeader({ ContainerSpec: { Image: 'db:3' } });
    assert.deepEqual(
      (await historyOf('db')).Deployments.map(({ Kind, Image }) => `${Kind} ${Image}`),
      ['create db:1', 'update db:2', 'rollback db:1', `update ${brokenImage}`, 'rollback db:1', 'image-update db:3'],
    );
  });

  it('marks the deployments and the rollback of a stack', async () => {
    for (const tag of [1, 2]) {
      const input = `services: {a: {image: "app:${tag}"}}`;
      await cli(cluster, ['stack', 'deploy', '--detach', '-c', '-', 's'], { input });
      cluster.settle();
    }
    await cluster.change('stack rollback s');
    assert.deepEqual(
      (await historyOf('s_a')).Deployments.map(({ Kind }) => Kind),
      ['create', 'update', 'rollback'],
    );
  });

  it('polls 5,000 nodes at five a second, over few connections', async () => {
    const { backend } = cluster.api;
    const nodes = Array.from({ length: 4_997 }, (_, at) => ({ ID: `n${at}`, Status: { State: 'ready' as const } }));
    backend.commit({ Operations: nodes.map((Node) => ({ Action: 'create', Node })) });
    const { usage } = backend;
    let [connects, open_max] = [0, 0];
    backend.usage = (id) => {
      connects++;
      open_max = Math.max(open_max, cluster.openConnections);
      return usage(id);
    };
    await minutes(1);
    assert.ok(connects <= 300 + 16, `${connects}`);
    await minutes(35);
    assert.ok(open_max <= 64 + 16, `${open_max}`);
    const { StepSeconds, Series } = (await cluster.api.call('GET', '/shoal/nodes/n4996/usage')).body;
    assert.deepEqual([StepSeconds, Series.CPUs[0]], [23 * 60, 1]);
  });
});
