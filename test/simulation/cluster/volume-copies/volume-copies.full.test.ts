import { simulateEach } from '../../run-seeds.js';

describe('copies and backups of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('stay whole with seeds that once failed', () => simulateEach('volume-copies', [19, 21, 81, 99, 183, 273], '0.1'));

  it('fail over with seeds that once failed', () => simulateEach('volume-failover', [20, 125], '0.1'));

  it('are awaited by a task whose node is removed', () => simulateEach('volume-failover', [7310001], '0.4'));

  it('are left for a task that starts empty when its node is removed', () =>
    simulateEach('volume-failover', [7310001], '0.3'));

  it('are restored with seeds that once failed', () => simulateEach('volume-backups', [53], '0.1'));
});
