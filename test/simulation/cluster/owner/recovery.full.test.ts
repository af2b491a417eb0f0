import { assertRepeatable, simulateEach, simulateSeeds } from '../../run-seeds.js';

describe('an owner who loses machines and managers, and follows the advice of the status', function () {
  this.timeout(3_600_000);

  it('keeps the data with seeds that once failed', () =>
    simulateEach('owner-recovery', [52, 53, 120, 174, 181, 210, 236, 246, 1174, 1226], 'shoal.rebalance=off'));

  it('keeps a standby whose last round its lost source has not reported, when an older backup is restored', () =>
    simulateEach('owner-recovery', [91052312], 'shoal.rebalance=off,shoal.mass-silence.period=0s'));

  it('keeps a standby that was filled only after the backup from which the managers are restored', () =>
    simulateEach('owner-recovery', [33422029]));

  it('places a task again that was pending in the backup of the managers, while its former node is off', () =>
    simulateEach('owner-recovery', [42522004]));

  it("uses a rejoined machine's directory, although a constraint names another node", () =>
    simulateEach('owner-recovery', [42622059]));

  it('learns which constraint ties a task without data to a node that is down', () =>
    simulateEach('owner-recovery', [42700462]));

  it('keeps the backups of lost data when the managers are restored to a time before an empty start', () =>
    simulateEach('owner-recovery', [33500018]));

  it('keeps the standby on a node that was down when the service was removed, once its volume is lost', () =>
    simulateEach('owner-recovery', [33500110]));

  it('refuses to promote a standby that turns out to be incomplete', () => simulateEach('owner-recovery', [35030014]));

  it('keeps the data of a node that was down during a promotion and a restore of the managers', () =>
    simulateEach('owner-recovery', [35050283]));

  it('accepts a backup after waiting for a scheduled one', () => simulateEach('owner-recovery', [35080266]));

  it('moves a volume for which a rollback waits', () => simulateEach('owner-recovery', [35090592]));

  it('is asked before an advised rollback turns off standby copies', () => simulateEach('owner-recovery', [37422013]));

  it('does not repeat a move whose target still has a previous volume', () =>
    simulateEach('owner-recovery', [35090197]));

  it('starts empty after the removal of a volume that has no copy on record', () =>
    simulateEach('owner-recovery', [35090057]));

  it('stops a task at once when restored managers find newer data', () => simulateEach('owner-recovery', [33500257]));

  it('is not told to drain and to activate the same lost node in turn', () =>
    simulateEach('owner-recovery', [34000425]));

  it('learns from a promotion that a constraint keeps the task from its data', () =>
    simulateEach('owner-recovery', [34000315]));

  it('promotes a copy while a crashed task is starting again', () => simulateEach('owner-recovery', [93052309]));

  it('restores a backup while a crashed task is starting again', () =>
    simulateEach('owner-recovery', [94052319, 33500041]));

  it('cannot move data of which a node that is down may have a newer state', () =>
    simulateEach('owner-recovery', [36]));

  it('promotes a found copy of an empty volume when no data is left', () =>
    simulateEach('owner-recovery', [30322015], 'shoal.lb.default-hold=0s,shoal.mass-silence.period=0s'));

  it('learns that a constraint names a removed node, while most other nodes are down', () =>
    simulateEach('owner-recovery', [30322024]));

  it('finds a removed volume in the trash, after prunes and outages', () =>
    simulateSeeds('owner-trash', { short: 1, full: 10 }, ['promotions']));

  it('does the same again with the same seed', () => assertRepeatable('owner-recovery'));
});
