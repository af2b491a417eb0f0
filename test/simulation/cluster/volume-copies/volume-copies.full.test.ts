import { simulateEach } from '../../run-seeds.js';

const localRestartDefaults = [
  '0.4',
  'shoal.rollback.target=previous',
  'shoal.mass-silence.period=0s',
  'shoal.node-encryption=auto',
  'shoal.http.proxy-subnet=off',
  'shoal.image-lookup=all-nodes',
  'shoal.image-expiry=builds',
  'shoal.adaptive-heartbeat=off',
  'shoal.http.default-port=fixed',
  'shoal.http.breaking-changes=allow',
  'shoal.http.orders-per-token=0',
  'shoal.http.internal-dns=off',
  'shoal.volume.backup.default-timeout=0s',
  'shoal.volume.anonymous=discard',
  'shoal.outbound-proxy=off',
].join();

describe('copies and backups of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('stay whole with seeds that once failed', () => simulateEach('volume-copies', [19, 21, 81, 99, 183, 273], '0.1'));

  it('stay whole when an isolated source restarts a task after a promotion', () =>
    simulateEach('volume-copies', [95050509], localRestartDefaults));

  it('stay whole when a hanging daemon restarts only after the repair', () =>
    simulateEach('volume-copies', [30319029], '0.5'));

  it('are fresh again when a try fails just after the last fault', () =>
    simulateEach('volume-copies', [35040023], '0.5'));

  it('stay whole with a seed that once discarded the standby of a lost node', () =>
    simulateEach('volume-copies', [41719015], '0.5'));

  it('fail over with seeds that once failed', () => simulateEach('volume-failover', [20, 125], '0.1'));

  it('are awaited by a task whose node is removed', () => simulateEach('volume-failover', [7310001], '0.4'));

  it('are left for a task that starts empty when its node is removed', () =>
    simulateEach('volume-failover', [7310001], '0.3'));

  it('keep their schedule once the pause of a killed daemon has ended', () =>
    simulateEach('volume-backups', [96271523], '0.5'));

  it('are restored with seeds that once failed', () => simulateEach('volume-backups', [53], '0.1'));
});
