import { assertRepeatable, testStories } from '../../run-seeds.js';
import { ownerStories } from './stories.js';

describe('an owner who removes and restores data', function () {
  this.timeout(3_600_000);

  testStories('owner-stories', ownerStories);

  it('does the same again with the same seed', () => assertRepeatable('owner'));
});
