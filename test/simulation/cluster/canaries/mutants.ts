import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- canaries`
export const canaryMutants: readonly Mutant[] = [
  {
    name: 'an update that does not wait for its canaries',
    file: 'manager/reconcile/updates/canary-slots.js',
    find: '? undefined : canaries',
    replace: '? undefined : undefined',
  },
  {
    name: 'restarts and new replicas with the unproven spec',
    file: 'manager/reconcile/service-reconciler.js',
    find: 'canaries?.StableSpec ?? this.taskTemplate',
    replace: 'this.taskTemplate',
  },
  {
    name: 'one canary too many',
    file: 'manager/reconcile/updates/canaries.js',
    find: 'count - kept.length',
    replace: 'count - kept.length + 1',
  },
  {
    name: 'a canary that crashes unnoticed',
    file: 'manager/reconcile/updates/canaries.js',
    find: 'hasExited(task) || firstLocalExit(task)',
    replace: 'undefined',
  },
  {
    name: 'a further version that inherits the verdict',
    seed: 5,
    file: 'manager/reconcile/updates/canaries.js',
    find: 'hasChanged && (current.length === 0 || isSuperseded)',
    replace: 'false',
  },
  {
    name: 'canaries that hold up a rollback',
    file: 'manager/reconcile/updates/canaries.js',
    find: 'if (isRolledBack || (hasChanged &&',
    replace: 'if ((false &&',
  },
  {
    name: 'stable tasks that count as canaries',
    file: 'manager/reconcile/updates/canaries.js',
    find: 'SpecVersion >= FirstSpecVersion',
    replace: 'true',
  },
  {
    name: 'an update that completes with its canaries',
    file: 'manager/reconcile/updates/rolling-update.js',
    find: 'inProgress > 0 || awaitsCanaries',
    replace: 'inProgress > 0',
  },
  {
    name: 'failed canaries that keep their share',
    file: 'model/service/canary-status.js',
    find: 'Reasons: reasons, Share: 0',
    replace: 'Reasons: reasons',
  },
  {
    name: 'a promotion before the time is over',
    file: 'features/canaries/observation.js',
    find: 'now - since >= policy.duration_ms',
    replace: 'true',
  },
  {
    name: 'a promotion without any report',
    file: 'features/canaries/observation.js',
    find: 'isOver && isMeasured',
    replace: 'isOver',
  },
  {
    name: 'a promotion that does not wait for the user',
    file: 'features/canaries/observation.js',
    find: 'return isManual',
    replace: 'return false',
  },
  {
    name: 'failed requests that count for the other tasks',
    file: 'features/canaries/request-tally.js',
    find: 'canaryIDs.includes(id)',
    replace: '!canaryIDs.includes(id)',
  },
  {
    name: 'canaries blamed for failures that all tasks have',
    file: 'features/canaries/failure-rates.js',
    find: 'OtherRequests === 0 ?',
    replace: 'true ?',
  },
  {
    name: 'a rollback to a version that was never promoted',
    file: 'manager/services/write-service.js',
    find: 'openCanariesOf(current) === undefined',
    replace: 'true',
  },
];
