import { testStories } from '../../run-seeds.js';
import { newVolumeStories } from './new-volume-stories.js';

describe('on a node that is slow to list its volumes', function () {
  this.timeout(3_600_000);

  testStories('new-volume', newVolumeStories);
});
