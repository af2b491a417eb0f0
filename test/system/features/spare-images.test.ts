import assert from 'node:assert/strict';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import { localNodeID } from '../../helpers/memory-backend.js';
import { build, SpareCluster } from '../../helpers/spare-images/spare-cluster.js';
import { argumentsIn } from '../../helpers/suggested-commands.js';

describe('a node with the only copy of a built image', () => {
  const image = build(1);
  let api: ApiFixture;
  let cluster: SpareCluster;
  /** The leader works while the command waits. */
  const shoal = (...args: string[]) =>
    cli({ host: `unix://${api.socket}` }, args, { onSleep: (delay_ms) => cluster.pass(delay_ms) });

  beforeEach(async () => {
    api = await new ApiFixture().start();
    cluster = new SpareCluster(api.backend.initCluster());
    cluster.setState(localNodeID, 'down');
    for (const name of ['builder', 'other']) cluster.addNode(name);
    cluster.release(image, 'builder');
    await cluster.pass(1_000);
  });
  afterEach(() => api.stop());

  it('is not removed until the suggested drain has copied the image', async () => {
    const refused = await shoal('node', 'rm', '--force', 'builder');
    assert.equal(refused.code, 1);
    assert.match(refused.err, /builder has the only available copy of app:shoal-[0-9a-f]{12}, which no registry/);
    const drained = await shoal(...argumentsIn(refused.err, 'node drain'));
    assert.equal(drained.code, 0, drained.err);
    assert.ok(cluster.keepersOf(image).includes('other'));
    assert.equal((await shoal('node', 'rm', '--force', 'builder')).code, 0);
  });

  it('is not drained in time while the image is being copied', async () => {
    const { code, err } = await shoal('node', 'drain', '--timeout=1ms', 'builder');
    assert.equal(code, 1);
    assert.match(err, /these images are still being copied: app:shoal-/);
  });

  it('fails its drain with the cause if no other node can take the image, as the status says too', async () => {
    cluster.machine('other').isFull = true;
    const { code, err } = await shoal('node', 'drain', 'builder');
    assert.equal(code, 1);
    assert.match(err, /builder has the only available copy of app:shoal-.*\(other: not enough disk space\)/);
    assert.match((await shoal('status')).out, /Spare copies of app:shoal-\w+ are missing/);
  });

  it('is drained if it is the only node that is up', async () => {
    cluster.setState('other', 'down');
    assert.equal((await shoal('node', 'drain', 'builder')).code, 0);
  });
});
