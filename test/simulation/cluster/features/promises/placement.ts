import { hasReason } from '../../../../../src/model/reasons/reasons.js';
import type { Service, Task } from '../../../../../src/model/types.js';
import { isWanted } from '../../../../helpers/wanted-task.js';
import { hasOneAttempt } from '../../invariants/release-jobs.js';
import { dependencyOf, isJob, isPaused, isScheduled, isUpdating, labelOf, replicasOf } from '../versions.js';
import { type GuidePromise, isServing, isUnplaced, type Moment } from './promise.js';

function reasonToStay(service: Service): string | undefined {
  const reasons = {
    'it has binpack': labelOf(service, 'shoal.placement') === 'binpack',
    'its label forbids that': labelOf(service, 'shoal.rebalance') === 'off',
    'it is the only replica': replicasOf(service) === 1 && service.Spec?.UpdateConfig?.Order !== 'start-first',
    'its update is not over': isUpdating(service) || isPaused(service),
    'it belongs to a run': isScheduled(service),
  };
  return Object.entries(reasons).find(([, applies]) => applies)?.[0];
}

/** The service that this one depends on, if a task says that it waits for that. */
function awaited({ view, service, tasks }: Moment) {
  const [name = '', condition, restart] = labelOf(service, 'shoal.depends-on')?.split(':') ?? [];
  const waits = tasks.some((task) => isUnplaced(task) && hasReason(task.Status, 'dependency'));
  const other = view.byName('Service', name);
  return waits && other ? { other, condition, restarts: restart !== undefined } : undefined;
}

export const placementPromises: readonly GuidePromise[] = [
  {
    says: 'services: some tasks never move to even out nodes',
    onTask({ service }, task, before) {
      const reason = task.Rebalancing === 'moving' && before?.Rebalancing !== 'moving' && reasonToStay(service);
      return reason && `${task.Name} moves, though ${reason}`;
    },
  },
  {
    says: 'services: moves keep to the order and the delay of updates',
    onTask({ service, tasks, now }, task, before) {
      const { Order, Delay = 0 } = service.Spec?.UpdateConfig ?? {};
      if (task.Rebalancing === 'moving' && before?.Rebalancing !== 'moving') {
        const hasMoved = ({ ReplacesTaskID }: Task) =>
          tasks.some(({ ID, Rebalancing }) => ID === ReplacesTaskID && Rebalancing !== '');
        const last = tasks.find(
          (other) => isServing(other) && hasMoved(other) && now - Date.parse(other.Status!.RunningAt) < Delay / 1e6,
        );
        return last && `${task.Name} moves right after ${last.Name}`;
      }
      const moved = tasks.find(({ ID, Rebalancing }) => ID === task.ReplacesTaskID && Rebalancing === 'moving');
      const isNew = before === undefined && task.DesiredState === 'running';
      return (
        isNew &&
        Order === 'stop-first' &&
        moved &&
        isServing(moved) &&
        `${task.Name} starts before the task that it replaces stops`
      );
    },
  },
  {
    says: 'services: a drained node runs no task, but for an old version whose successor waits for a dependency',
    atRest(moment) {
      const { view, tasks } = moment;
      if (awaited(moment) !== undefined) return false;
      const left = tasks.find(
        (task) =>
          isWanted(task) &&
          task.Status?.State === 'running' &&
          view.get('Node', task.NodeID)?.Spec?.Availability === 'drain',
      );
      return left && `${left.Name} runs on ${left.NodeID}`;
    },
  },
  {
    says: 'compose: depends_on holds back the first start',
    onTask({ view, service, past, pastOf, now }, task, before) {
      const other = view.byName('Service', dependencyOf(service) ?? '');
      if (other === undefined || past.hasStarted || task.NodeID === '' || before?.NodeID) return false;
      // The plan may have been made just before a write that ended the skipping.
      const skipsJobs = (one: Service) => one.Release?.SkipsJobs || now - pastOf(one).skippedJobsUntil < 1_000;
      const wasReady =
        pastOf(other).hasStarted || pastOf(other).wasWithoutTasks || (isJob(other) && [service, other].some(skipsJobs));
      return !wasReady && `${task.Name} gets a node before ${other.Spec?.Name} has started`;
    },
  },
  {
    says: 'compose: a service that has started once does not wait again',
    onTask(moment, task) {
      const { other, condition, restarts } = awaited({ ...moment, tasks: [task] }) ?? {};
      const startsAnew = isJob(moment.service) && !isScheduled(moment.service);
      if (!moment.past.hasRun || startsAnew) return false;
      if (isUnplaced(task) && hasReason(task.Status, 'dependency-missing'))
        return `${task.Name} waits for a service that is gone, though its own has run`;
      const mayWait = condition === 'completed' || restarts;
      return other && !mayWait && `${task.Name} waits for ${other.Spec?.Name}, though the service has run`;
    },
  },
  {
    says: 'compose: nothing waits for a service that runs, has no replicas, or is between its runs',
    atRest(moment) {
      const { other, condition, restarts } = awaited(moment) ?? {};
      if (
        other === undefined ||
        condition === 'completed' ||
        ((restarts || hasOneAttempt(moment.service)) && isUpdating(other))
      )
        return false;
      const tasks = [...moment.view.tasksOfService(other.ID)];
      const comesToRest = isScheduled(other) && !tasks.some(isUnplaced); // a run without a node does not end
      const isThere = replicasOf(other) === 0 || comesToRest || tasks.some(isServing);
      return isThere && `it waits for ${other.Spec?.Name}`;
    },
  },
];
