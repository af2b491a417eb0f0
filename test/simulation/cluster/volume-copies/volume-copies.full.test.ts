import { simulateEach } from '../../run-seeds.js';

describe('copies and backups of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('stay whole with seeds that once failed', () => simulateEach('volume-copies', [19, 21, 81, 99, 183, 273]));

  it('stay whole when an isolated source restarts a task after a promotion', () =>
    simulateEach('volume-copies', [95050509], 'shoal.mass-silence.period=0s'));

  it('stay whole when a hanging daemon restarts only after the repair', () =>
    simulateEach('volume-copies', [30319029]));

  it('are fresh again when a try fails just after the last fault', () => simulateEach('volume-copies', [35040023]));

  it('stay whole with a seed that once discarded the standby of a lost node', () =>
    simulateEach('volume-copies', [41719015]));

  it('fail over with seeds that once failed', () => simulateEach('volume-failover', [20, 125]));

  it('are awaited by a task whose node is removed', () => simulateEach('volume-failover', [7310001]));

  it('are left for a task that starts empty when its node is removed', () =>
    simulateEach('volume-failover', [7310001], 'shoal.volume.on-loss=start-empty'));

  it('keep their schedule once the pause of a killed daemon has ended', () =>
    simulateEach('volume-backups', [96271523]));

  it('are restored with seeds that once failed', () => simulateEach('volume-backups', [53]));
});
