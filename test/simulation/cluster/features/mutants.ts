import type { Mutant } from '../../mutants.js';
import { imageMutants } from './images/mutants.js';
import { listeningMutants } from './listening.js';
import { notificationMutants } from './notifications/mix.js';

export const featureMutants: Mutant[] = [
  ...notificationMutants,
  ...listeningMutants,
  ...imageMutants,
  {
    name: 'routes that are acknowledged before the entrance has them',
    file: 'network/data-plane-sync.js',
    find: 'applying.finally(applyEntrance)',
    replace: 'applying.finally(() => void applyEntrance())',
  },
  {
    name: 'a change of the count that takes the place of the rollback',
    file: 'features/autoscaling/scale-service.js',
    find: '...withFormerSpecs(service, (former) => scaledTo(former, To)),',
    replace: 'PreviousSpec: Spec,',
  },
  {
    name: 'a run or a restart that takes the place of the rollback',
    file: 'manager/reconcile/updates/own-changes.js',
    find: '...withFormerSpecs(service, set)',
    replace: 'PreviousSpec: service.Spec',
  },
  {
    name: 'a change of the count that ends the state of the update',
    seed: 3,
    file: 'features/autoscaling/scale-service.js',
    find: '...withFormerSpecs(service, (former) => scaledTo(former, To)),',
    replace: '...withFormerSpecs(service, (former) => scaledTo(former, To)), UpdateStatus: null,',
  },
  {
    name: 'an update that resets autoscaled replicas',
    seed: 6,
    file: 'features/autoscaling/service-writes.js',
    find: 'initial ?? replicasOf(before.Spec)',
    replace: 'replicasOf(after.Spec)',
  },
  {
    name: 'a service that forgets its first start with its tasks',
    file: 'manager/reconcile/placement/dependencies.js',
    find: 'startsAnew(service) ? 0 : service.StartedSpecVersion',
    replace: '0',
  },
  {
    name: 'a version that is not tried when it wakes a service',
    seed: 3,
    file: 'manager/reconcile/updates/rolling-update.js',
    find: 'reconciler.isTrial = true;',
    replace: '',
  },
  {
    name: 'a deployment that loses the rollback of a paused update',
    unitTest: 'system/cli/stack-dry-run.test.js',
    file: 'features/stacks/deploy/service-steps.js',
    find: 'hasSameSpec && !isSame',
    replace: 'false',
  },
  {
    name: 'a deployment that updates what is unchanged',
    file: 'features/stacks/deploy/service-steps.js',
    find: "isSame ? { ...step, Action: 'none' }",
    replace: "false ? { ...step, Action: 'none' }",
  },
  {
    name: 'a rollback that starts a run of swarm-cronjob',
    file: 'features/schedules/service-writes.js',
    find: 'return keeps ?',
    replace: 'return false ?',
  },
  {
    name: 'moves of a service that fills nodes',
    seed: 6,
    file: 'features/rebalancing/choose-moves.js',
    find: 'if (isBinpacked({ Spec }))',
    replace: 'if (false)',
  },
  {
    name: 'a service that is up whatever its tasks do',
    file: 'manager/status/judge-service.js',
    find: 'IsUp: fault === undefined,',
    replace: 'IsUp: true,',
  },
];
