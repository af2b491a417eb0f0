import { simulateEach } from '../../run-seeds.js';

describe('a release with a route', () => {
  it('that gives only 500 gets no visitor and is rolled back, in either update order', () =>
    simulateEach('probes', [0, 1]));

  it('is rolled back although a request has delayed its start', () => simulateEach('probes', [75282244]));
});
