import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { Engine } from '../../../../src/worker/engine/engine.js';
import { ImagePulls } from '../../../../src/worker/tasks/image-pulls.js';
import { withMountedImages } from '../../../../src/worker/tasks/mounted-images.js';

describe("an image mount of a team's task", () => {
  it('is pulled only after its verification, and by the verified digest', async () => {
    const pulled: string[] = [];
    const engine = {
      imageTaggedAt: async () => undefined,
      pull: async (image) => void pulled.push(image),
    } as Partial<Engine> as Engine;
    const mount = (verifyPull: () => Promise<string>) =>
      withMountedImages(
        complete('Task', { VerifiesPulls: true }),
        [{ Type: 'image', Source: 'registry.test/tools:1', Target: '/tools' }],
        { engine, images: new ImagePulls(engine, { now: () => 0 }), features: [{ verifyPull }] },
        new AbortController().signal,
        () => {},
      );
    await assert.rejects(
      mount(() => Promise.reject(new Error('a layer is missing'))),
      /a layer is missing/,
    );
    await mount(async () => 'sha256:abc');
    assert.deepEqual(pulled, ['registry.test/tools@sha256:abc']);
  });
});
