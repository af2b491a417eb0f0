import { assertRepeatable, simulateEach, simulateSeeds } from '../../run-seeds.js';
import { features } from './features.js';
import { operations } from './operations.js';

describe('services with random combinations of all features', function () {
  this.timeout(3_600_000);

  it('meet every feature and operation', () =>
    simulateSeeds('features', { short: 0, full: 0 }, [
      ...Object.keys({ ...features, ...operations }),
      'notifications',
      'repeated',
    ]));

  it("keep the guide's promises with a seed that once failed", () => simulateEach('features', [555000004], '0.1'));

  it('complete the update of a global service during which a node joins', () => simulateEach('features', [2], '0.5'));

  it('update a service just after its last hostname was removed', () => simulateEach('features', [42810012], '0.5'));

  it('cancel the move of a task that is older than a rollback', () => simulateEach('features', [43110024], '0.5'));

  it('replace the waiting run of a removed schedule with replicas', () => simulateEach('features', [43110135], '0.5'));

  it('roll a release back when a drain stops the job that it waits for', () =>
    simulateEach('features', [43110198], '0.5'));

  it('postpone an image update while a run waits for the drained node with its volume', () =>
    simulateEach('features', [43120063], '0.5'));

  it('cancel a start-first move when the drain ends first', () => simulateEach('features', [231765754], '0.1'));

  it("do not blame a server's release for the errors of a site that was changed later", () =>
    simulateEach('features', [73040421], '0.5'));

  it("roll a release back when a node's stop interrupts the job that it waits for", () =>
    simulateEach('features', [73040427], '0.5'));

  it("do not run a job again when a stack's rollback restores its definition", () =>
    simulateEach('features', [74160101], '0.5'));

  it('report a scheduled job whose runs are all replaced while they wait for a dependency', () =>
    simulateEach('features', [74010114], '0.5'));

  it('keep the release of a cron job whose run has completed while its daemon was away', () =>
    simulateEach('features', [75260202], '0.5'));

  it('keep the replicas of a cron job when a deployment over a failed release is rolled back', () =>
    simulateEach('features', [96010103], '0.5'));

  it("keep a cron job's update completed when it is deployed at the start of a run", () =>
    simulateEach('features', [28110002], '0.5'));

  it('report a job whose overlapping runs all wait for another, and skip further runs', () =>
    simulateEach('features', [31110000], '0.5'));

  it('undo an automatic image update that comes just before a requested rollback', () =>
    simulateEach('features', [33020436], '0.5'));

  it('do not retry an image that was rolled back when a rollback brings the label back', () =>
    simulateEach('features', [35210456], '0.5'));

  it('start a run that was planned while a rollback had skipped the job that it waits for', () =>
    simulateEach('features', [35610021], '0.5'));

  it('keep the run of a swarm-cronjob service when a deployment only leaves out a default', () =>
    simulateEach('features', [36110010], '0.5'));

  it('keep the previous release on a drained node while one that has failed waits for another service', () =>
    simulateEach('features', [36210005], '0.5'));

  it('replace a task by a plan that was made just before its node came back', () =>
    simulateEach('features', [36410501], '0.5'));

  it('start no update of a global service whose tasks all wait for room after a rollback', () =>
    simulateEach('features', [37110528], '0.5'));

  it('remove no replicas while the few that have room are overloaded', () =>
    simulateEach('features', [39010521], '0.5'));

  it('give a swarm-cronjob service no new image while its run waits for room', () =>
    simulateEach('features', [39410582], '0.4'));

  it('keep problems open that come back with each run of a job', () => {
    const defaults = [
      '0.3',
      'shoal.mass-silence.period=10m',
      'shoal.volume.on-loss=wait',
      'shoal.node-encryption=auto',
      'shoal.http.proxy-subnet=10.253.83.0/24',
      'shoal.task-ports=closed',
      'shoal.image-lookup=indexed',
      'shoal.adaptive-heartbeat=on',
      'shoal.volume.missing-external=fail',
      'shoal.http.default-port=exposed',
      'shoal.http.orders-per-token=20',
      'shoal.http.internal-dns=on',
      'shoal.listen.on-timeout=fail',
    ];
    return simulateEach('features', [35710477], defaults.join());
  });

  it('repeat a run exactly from the same seed', () => assertRepeatable('features'));
});
