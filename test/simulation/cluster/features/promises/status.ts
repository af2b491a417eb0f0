import { judgeService } from '../../../../../src/manager/status/judge-service.js';
import { spentAttempts } from '../../invariants/release-jobs.js';
import { isDeaf } from '../listening.js';
import { cannotRun, isPaused, isScheduled, replicasOf, versionOf } from '../versions.js';
import { type GuidePromise, isServing, isUnplaced, type Moment } from './promise.js';

const judgementOf = ({ view, service, now }: Moment) => judgeService({ view, service, now_ms: now });

/** Of a replicated service that is to run all the time. */
function missingReplicas({ service, tasks }: Moment): number {
  const serving = new Set(tasks.filter(isServing).map(({ Slot }) => Slot));
  return isScheduled(service) ? 0 : Math.max(0, (replicasOf(service) ?? 0) - serving.size);
}

export const statusPromises: readonly GuidePromise[] = [
  {
    says: 'monitoring: a service is not up while replicas are starting, waiting or failing',
    onTask: (moment) =>
      missingReplicas(moment) > 0 &&
      judgementOf(moment).health.IsUp &&
      `it lacks ${missingReplicas(moment)}, and is up`,
  },
  {
    says: 'monitoring: a service is up while it is running, complete, stopped, idle or scheduled',
    atRest(moment) {
      const { view, service, tasks } = moment;
      const isDrained = (id: string) => view.get('Node', id)?.Spec?.Availability === 'drain';
      if (service.Spec?.Mode?.GlobalJob && tasks.some(({ TargetNodeID }) => isDrained(TargetNodeID))) return false; // it waits for that node
      if (cannotRun(versionOf(service.Spec)) || isPaused(service) || tasks.some(isUnplaced)) return false;
      if (tasks.filter(isServing).some(isDeaf) || spentAttempts(service, tasks).length > 0) return false;
      const { health, problems } = judgementOf(moment);
      const error = problems.find(({ Severity }) => Severity === 'error');
      return (!health.IsUp || error !== undefined) && `it is ${health.State}: ${error?.Message}`;
    },
  },
  {
    says: 'monitoring: tasks without a node, a version that fails and an update that waits for a user need attention',
    atRest(moment) {
      const { service, tasks } = moment;
      const fails = cannotRun(versionOf(service.Spec)) && missingReplicas(moment) > 0;
      const awaitsUser = isPaused(service) || service.CanaryStatus?.State === 'passed';
      const { problems, waiting } = judgementOf(moment);
      return (
        (fails || awaitsUser || tasks.some(isUnplaced)) && problems.length + waiting.length === 0 && 'nothing is said'
      );
    },
  },
];
