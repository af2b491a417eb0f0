import assert from 'node:assert/strict';
import { app, FollowingCluster } from './following-cluster.js';

/** Runs a command line that must succeed, and returns what it has printed. */
type Client = (cluster: FollowingCluster, line: string) => Promise<string>;

/** The tests of deployments that hold for Shoal's client and for Docker's. Returns a function that gives each test's cluster. */
export function testDeploymentsOfFollowers(client: Client): () => FollowingCluster {
  let cluster: FollowingCluster;
  beforeEach(async () => {
    cluster = await new FollowingCluster(1).start();
    cluster.push('1.0.0');
  });
  afterEach(() => cluster.api.stop());

  const run = async (line: string) => {
    const printed = await client(cluster, line);
    cluster.check();
    return printed;
  };
  const deploy = (tag: string, follow: string | undefined, flags = '', more = '') =>
    run(`stack deploy --detach=true -c ${cluster.compose(`${app}:${tag}`, follow, more)} ${flags} shop`);
  /** The builds of the tasks that it starts. */
  const startedBy = async (action: () => Promise<unknown>) => {
    cluster.started.length = 0;
    await action();
    return [...new Set(cluster.started)];
  };

  it('keeps a newer version, however the image is resolved', async () => {
    await deploy('1.0.0', 'patch');
    cluster.release('1.0.1');
    for (const resolve of ['always', 'changed', 'never'])
      assert.deepEqual(await startedBy(() => deploy('1.0.0', 'patch', `--resolve-image ${resolve}`)), [], resolve);
    assert.deepEqual(await startedBy(() => deploy('1.0.0', 'patch', '', 'environment: {A: b}')), ['1.0.1']);
  });

  it('keeps a newer digest while the registry is down, or if the file has the first one', async () => {
    await deploy('1.0.0', 'digest');
    const pinned = cluster.release('1.0.0', 'second').slice(app.length + 1);
    cluster.isRegistryDown = true;
    assert.deepEqual(await startedBy(() => deploy('1.0.0', 'digest')), []);
    cluster.isRegistryDown = false;
    await deploy(pinned, 'digest');
    cluster.release('1.0.0', 'third');
    assert.deepEqual([await startedBy(() => deploy(pinned, 'digest')), cluster.build], [[], 'third']);
  });

  it('does not bring a digest that was rolled back, which service update does', async () => {
    await deploy('1.0.0', 'digest');
    cluster.release('1.0.0', 'bad');
    const again = async () => assert.match(await deploy('1.0.0', 'digest'), /keeps its image: .* rolled back/);
    assert.deepEqual(await startedBy(again), []);
    await run(
      `service update -d --restart-condition none --update-failure-action pause --with-registry-auth --image ${app}:1.0.0 shop_web`,
    );
    assert.equal(cluster.build, 'bad');
  });

  it('brings a new digest as it does without the label', async () => {
    await deploy('1.0.0', 'digest');
    cluster.release('1.0.0', 'second');
    cluster.push('1.0.0', 'third');
    await client(cluster, `stack deploy --detach=true -c ${cluster.compose(`${app}:1.0.0`, 'digest')} shop`);
    assert.equal(cluster.build, 'third');
  });

  it('gives way to another image in the file, and to service update', async () => {
    await deploy('1.0.0', 'patch');
    cluster.push('1.0.1');
    cluster.release('1.0.2');
    assert.deepEqual(await startedBy(() => deploy('1.0.1', 'patch')), ['1.0.1']);
    cluster.release('1.0.3');
    const update = () => run(`service update -d --with-registry-auth --image ${app}:1.0.1 shop_web`);
    assert.deepEqual(await startedBy(update), ['1.0.1']);
  });

  it('keeps the version when following is switched off, and not when the label is removed', async () => {
    await deploy('1.0.0', 'minor');
    cluster.release('1.1.0');
    for (const follow of ['patch', 'off', 'off']) assert.deepEqual(await startedBy(() => deploy('1.0.0', follow)), []);
    assert.deepEqual(await startedBy(() => deploy('1.0.0', undefined)), ['1.0.0']);
    assert.equal(cluster.service.FollowedImage, null);
  });

  return () => cluster;
}
