import assert from 'node:assert/strict';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('an update whose nodes look the image up by themselves', () => {
  const outcomes: [images: string[], state: string][] = [
    [['linux/amd64 a', 'linux/amd64 a'], 'completed'],
    [['linux/amd64 a', 'linux/arm64 b'], 'completed'],
    [['linux/amd64 a', 'linux/amd64 b'], 'paused'],
  ];
  for (const [images, state] of outcomes) {
    it(`is ${state} if they run ${images.join(' and ')}`, () => {
      const world = new ReconcileHarness();
      world.addNodes(2);
      world.create('web', 2, { UpdateConfig: { Parallelism: 0, Monitor: 5e9 } });
      world.settle();
      world.setImage('web', 'web:2');
      world.settleNow();
      for (const [at, task] of world.running('web').entries())
        world.report(task, 'running', { Image: images[at]!, Message: 'started' });
      world.settle();
      const { State, Message } = world.service('web').UpdateStatus!;
      assert.equal(State, state);
      if (state === 'paused') assert.match(Message, /due to different images named web:2 on \S+ and \S+: .* --force/);
    });
  }
});
