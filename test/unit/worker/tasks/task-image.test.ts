import assert from 'node:assert/strict';
import winston from 'winston';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { ImagePinInit } from '../../../../src/model/types.js';
import type { Container } from '../../../../src/worker/engine/container.js';
import type { ClusterImages } from '../../../../src/worker/images/node-images.js';
import { ImagePulls } from '../../../../src/worker/tasks/image-pulls.js';
import type { TaskContext } from '../../../../src/worker/tasks/task-context.js';
import { TaskImage } from '../../../../src/worker/tasks/task-image.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

const [x86, arm] = [
  { Key: 'sha256:111111111111', Platform: 'linux/amd64' },
  { Key: 'sha256:222222222222', Platform: 'linux/arm64' },
];
const nothing = async () => undefined;
const identify = (key: string) => async () => ({ platform: 'linux/amd64', key });

/** The calls to the engine of an x86 node, whose registry has every image. */
async function create(ImagePin: ImagePinInit | null, cluster: Partial<ClusterImages>): Promise<string[]> {
  const clock = new ManualClock();
  const engine = new SimulatedEngine(clock);
  engine.registry = new Set(['app', 'app:latest']);
  const images = new ImagePulls(engine, clock, {
    fetch: nothing,
    findCopy: nothing,
    keep: nothing,
    identify: nothing,
    ...cluster,
  });
  const context = { images, description: () => ({ Platform: { OS: 'linux', Architecture: 'x86_64' } }) };
  const task = complete('Task', { Spec: { ContainerSpec: { Image: 'app' }, ImagePin } });
  const calls: string[] = [];
  await new TaskImage(task, context as TaskContext, new AbortController().signal, () => {}).createContainer({
    create: async (image, labels) => {
      calls.push([image, ...Object.values(labels ?? {})].join(' '));
      return {} as Container;
    },
    remove: async () => void calls.push('remove'),
  });
  return calls;
}

describe('the image of a task', () => {
  const keep = async () => 'app:latest';

  it('has the name of the spec where that stands for the pinned image', async () => {
    assert.deepEqual(await create({ Images: [x86] }, { keep, identify: identify(x86.Key) }), ['app']);
  });

  it('is the pinned one if a build takes its name while the container is created', async () => {
    const calls = await create({ Images: [x86] }, { keep, identify: identify('sha256:3') });
    assert.deepEqual(calls, ['app', 'remove', 'app:shoal-111111111111']);
  });

  it('is that of the node’s platform, and is refused if that is outdated', async () => {
    const fetch = async (reference: string) => (reference.endsWith(x86.Key) ? 'app:shoal-111111111111' : undefined);
    assert.deepEqual(await create({ Images: [arm, x86] }, { fetch }), ['app:shoal-111111111111']);
    await assert.rejects(create({ Images: [arm, { ...x86, IsOutdated: true }] }, { fetch }), /not for linux\/amd64/);
  });

  it('does not come from a registry when no node has the pinned one', async () => {
    await assert.rejects(create({ Images: [x86] }, {}), /No such image: app:latest .* no available node has it/);
  });

  it('is named by the pinned digest', async () => {
    assert.deepEqual(await create({ Digest: 'sha256:4' }, {}), ['app@sha256:4']);
  });

  it('comes with a warning if it is another node’s copy in place of a refresh, which the next task tries again', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    engine.registry = new Set();
    engine.imageTaggedAt = async (name) => (engine.images.has(name) ? clock.now() : undefined);
    const fetch: ClusterImages['fetch'] = async (name, { registryFailed }) =>
      registryFailed && engine.images.add(name) ? name : undefined;
    const images = new ImagePulls(engine, clock, { fetch, findCopy: nothing, keep: nothing, identify: nothing });
    const task = complete('Task', {
      Spec: { ContainerSpec: { Image: 'app:1', OptionLabels: { 'shoal.pull-policy': 'weekly' } } },
    });
    const warningOfTask = async () => {
      const context = { images, log: winston.createLogger({ silent: true }) } as TaskContext;
      const image = new TaskImage(task, context, new AbortController().signal, () => {});
      const create = async (name: string) => {
        if (!engine.images.has(name)) throw new ShoalError('not-found', 'No such image');
        return {} as Container;
      };
      await image.createContainer({ create, remove: nothing });
      return image.refreshFailure;
    };
    assert.match((await warningOfTask())!, /pull access denied.*the copy of another node/);
    engine.registry.add('app:1');
    assert.deepEqual(
      [await warningOfTask(), await warningOfTask(), engine.counts.get('pull')],
      [undefined, undefined, 2],
    );
  });

  it('is told to the managers if there is no pin', async () => {
    assert.deepEqual(await create(null, { identify: identify('sha256:5') }), ['app linux/amd64 sha256:5']);
    const pulled = async () => ({ platform: 'linux/amd64', key: 'sha256:5', digest: 'sha256:6' });
    assert.deepEqual(await create(null, { identify: pulled }), ['app linux/amd64 sha256:5 sha256:6']);
  });
});
