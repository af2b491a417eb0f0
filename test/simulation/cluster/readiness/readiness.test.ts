import { simulateEach, testStories } from '../../run-seeds.js';
import { readinessStories } from './stories.js';

describe('a service without a health check', () => {
  testStories('readiness', readinessStories);

  it('fails an update whose new task has crashed after a request had delayed its start', () =>
    simulateEach('readiness', [95093608]));
});
