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

  it("keep the guide's promises with a seed that once failed", () => simulateEach('features', [19, 555000004]));

  it('prepare a successor that may reuse another container before its predecessor stops', () =>
    simulateEach(
      'features',
      [182826618],
      'shoal.lb.default-hold=0s,shoal.volume.on-loss=start-empty,shoal.node-encryption=off,shoal.http.proxy-subnet=off,shoal.image-expiry=builds,shoal.http.orders-per-token=0,shoal.http.internal-dns=off,shoal.volume.backup.default-timeout=0s,shoal.backup.check=off',
    ));

  it('complete the update of a global service during which a node joins', () => simulateEach('features', [2]));

  it('update a service just after its last hostname was removed', () => simulateEach('features', [42810012]));

  it('cancel the move of a task that is older than a rollback', () => simulateEach('features', [43110024]));

  it('replace the waiting run of a removed schedule with replicas', () => simulateEach('features', [43110135]));

  it('roll a release back when a drain stops the job that it waits for', () => simulateEach('features', [43110198]));

  it('postpone an image update while a run waits for the drained node with its volume', () =>
    simulateEach('features', [43120063]));

  it('cancel a start-first move when the drain ends first', () => simulateEach('features', [231765754]));

  it("do not blame a server's release for the errors of a site that was changed later", () =>
    simulateEach('features', [73040421]));

  it("roll a release back when a node's stop interrupts the job that it waits for", () =>
    simulateEach('features', [73040427]));

  it("do not run a job again when a stack's rollback restores its definition", () =>
    simulateEach('features', [74160101]));

  it('report a scheduled job whose runs are all replaced while they wait for a dependency', () =>
    simulateEach('features', [74010114]));

  it('keep the release of a cron job whose run has completed while its daemon was away', () =>
    simulateEach('features', [75260202]));

  it('keep the replicas of a cron job when a deployment over a failed release is rolled back', () =>
    simulateEach('features', [96010103]));

  it("keep a cron job's update completed when it is deployed at the start of a run", () =>
    simulateEach('features', [28110002]));

  it('report a job whose overlapping runs all wait for another, and skip further runs', () =>
    simulateEach('features', [31110000]));

  it('undo an automatic image update that comes just before a requested rollback', () =>
    simulateEach('features', [33020436]));

  it('do not retry an image that was rolled back when a rollback brings the label back', () =>
    simulateEach('features', [35210456]));

  it('start a run that was planned while a rollback had skipped the job that it waits for', () =>
    simulateEach('features', [35610021]));

  it('keep the run of a swarm-cronjob service when a deployment only leaves out a default', () =>
    simulateEach('features', [36110010]));

  it('keep the previous release on a drained node while one that has failed waits for another service', () =>
    simulateEach('features', [36210005]));

  it('replace a task by a plan that was made just before its node came back', () =>
    simulateEach('features', [36410501]));

  it('start no update of a global service whose tasks all wait for room after a rollback', () =>
    simulateEach('features', [37110528]));

  it('remove no replicas while the few that have room are overloaded', () => simulateEach('features', [39010521]));

  it('give a swarm-cronjob service no new image while its run waits for room', () =>
    simulateEach('features', [39410582]));

  it('keep problems open that come back with each run of a job', () =>
    simulateEach('features', [35710477], 'shoal.lb.default-hold=0s,shoal.local-restarts=off'));

  it('repeat a run exactly from the same seed', () => assertRepeatable('features'));
});
