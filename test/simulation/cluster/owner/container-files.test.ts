import { testStories } from '../../run-seeds.js';
import { containerFileStories } from './container-file-stories.js';

describe('with data outside the mounts', function () {
  this.timeout(3_600_000);

  testStories('container-files', containerFileStories);
});
