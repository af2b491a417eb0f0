import { simulateSeeds, testStories } from '../../run-seeds.js';
import { oneOffStories } from './stories.js';

describe('a one-off task', function () {
  this.timeout(3_600_000);

  it('runs at most once, outlasts elections, keeps at-most-one and is removed, whatever fails', () =>
    simulateSeeds('one-off', { short: 1, full: 10 }, ['starts']));

  testStories('one-off-stories', oneOffStories);
});
