import { itInFull } from '../helpers/seeds.js';
import { simulateEach, simulateSeeds } from './run-seeds.js';

describe('generated stacks', function () {
  this.timeout(3_600_000);

  it('are deployed as their dry runs say, not changed by a second deployment, and rolled back', () =>
    simulateSeeds('deployments', { short: 1, full: 4 }, []));

  itInFull('have a dry run that says start-first for a task that first waits for its dependency', () =>
    simulateEach('deployments', [88010104]),
  );

  itInFull('keep a global sidecar that is never restarted through an update of the service that it joins', () =>
    simulateEach('deployments', [96020204]),
  );

  itInFull('have a dry run that warns of a rollback which cannot complete', () =>
    simulateEach('deployments', [36310489]),
  );

  itInFull('let a job end before the task whose namespaces it shares moves to the data of another', () =>
    simulateEach('deployments', [36537006]),
  );

  itInFull('keep a sidecar with a new volume beside its replica in a rolling update', () =>
    simulateEach('deployments', [37210526, 37537013]),
  );

  itInFull('keep more sidecars than replicas on nodes with room in a rolling update', () =>
    simulateEach('deployments', [38510033]),
  );

  itInFull('have a dry run that says how many tasks get the last resources of a node', () =>
    simulateEach('deployments', [38237004]),
  );

  itInFull('have a dry run that places a task with a new host path before jobs end and sidecars start', () =>
    simulateEach('deployments', [38500021, 38610012]),
  );

  itInFull('do not let a waiting job join the replica that an update replaces next', () =>
    simulateEach('deployments', [38510056]),
  );

  itInFull('replace the tasks beside a canary when they lose namespaces that it does not share', () =>
    simulateEach('deployments', [38610152]),
  );

  itInFull('are rolled back although a service stays held', () => simulateEach('deployments', [38310577]));

  itInFull('are not changed by a second deployment during which the watch of a release begins', () =>
    simulateEach('deployments', [36637004]),
  );
});
