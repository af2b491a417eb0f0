import { simulateEach } from '../../run-seeds.js';

describe('a release with a route', () => {
  it('that gives only 500 gets no visitor and is rolled back, in either update order', () =>
    simulateEach('probes', [0, 1]));
});
