import assert from 'node:assert/strict';
import type { Service, Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { isWanted } from '../../../helpers/wanted-task.js';
import type { Host } from '../hosts/host.js';
import { ReturnedNodes } from '../invariants/stale-plans.js';
import { listeningPromises } from './listening.js';
import { httpPromises } from './promises/http.js';
import { ownWritePromises } from './promises/own-writes.js';
import { placementPromises } from './promises/placement.js';
import { type GuidePromise, isServing, isUnplaced, type Moment, type Past } from './promises/promise.js';
import { runPromises } from './promises/runs.js';
import { scalingPromises } from './promises/scaling.js';
import { statusPromises } from './promises/status.js';
import { updatePromises } from './promises/updates.js';
import {
  cannotRun,
  imageOf,
  isAutoscaled,
  isImageUpdate,
  isPaused,
  isScheduled,
  isUpdating,
  replicasOf,
  stateOf,
  versionOf,
} from './versions.js';

const promises = [
  ...ownWritePromises,
  ...updatePromises,
  ...listeningPromises,
  ...scalingPromises,
  ...runPromises,
  ...placementPromises,
  ...statusPromises,
];

/** Remembers what has happened to each service, and holds every commit against the guide's promises. */
export class PromiseChecker {
  /** How often the cluster has written a service in a way that a client has to know of before it changes it. */
  verdicts = 0;
  /** By the service's ID. */
  private readonly pasts = new Map<string, Past>();
  private readonly returned = new ReturnedNodes();

  /** `now`: milliseconds since 1970. */
  constructor(private readonly now: () => number) {}

  pastOf({ ID }: Service): Past {
    const now = this.now();
    const past = this.pasts.get(ID) ?? {
      hasStarted: false,
      hasRun: false,
      wasWithoutTasks: false,
      skippedJobsUntil: 0,
      changedAt: now,
      isImageByLeader: false,
      forcedAt: 0,
      update: undefined,
      load: { requestsPerSecond: 0, since: now },
    };
    this.pasts.set(ID, past);
    return past;
  }

  /** Throws the first promise that the commit breaks. */
  check(commit: Commit, view: View): void {
    const { changes, origin, index } = commit;
    this.returned.note(commit);
    for (const { kind, before, after } of changes) {
      if (after === undefined) continue;
      const breach =
        kind === 'Service'
          ? this.serviceWritten(this.moment(view, after as Service), before as Service | undefined, origin === 'api')
          : kind === 'Task' && this.taskWritten(view, after as Task, before as Task | undefined);
      assert.ok(!breach, `entry ${index}: ${breach}`);
    }
  }

  /** The first promise that does not hold yet of a cluster which is left alone. */
  unkept(view: View, hosts: readonly Host[]): string | undefined {
    for (const service of view.list('Service')) {
      const moment = this.moment(view, service);
      const breach = firstBreach(service, ({ atRest }) => atRest?.(moment), httpPromises(hosts));
      if (breach !== undefined) return breach;
    }
    return undefined;
  }

  private serviceWritten(moment: Moment, before: Service | undefined, isByUser: boolean): string | undefined {
    const { service, past, tasks, view, now } = moment;
    past.wasWithoutTasks ||= isScheduled(service) || replicasOf(service) === 0;
    if (before === undefined) return undefined;
    if (before.Release?.SkipsJobs) past.skippedJobsUntil = now;
    if (isByUser) past.userWrite = { before, after: service };
    if (!isByUser && isVerdict(service, before)) this.verdicts++;
    // The leader's update to a newer image is an ordinary one.
    if (!isByUser && !isImageUpdate(service, before)) {
      const breach = firstBreach(service, ({ onOwnWrite }) => onOwnWrite?.(moment, before));
      past.isImageByLeader &&= versionOf(service.Spec) === versionOf(before.Spec); // until it is rolled back
      return breach;
    }
    const image = versionOf(service.Spec);
    // As in Docker, tasks that a user scales up from none are no update.
    const isOff = replicasOf(before) === 0 && !(isAutoscaled(before) && isAutoscaled(service));
    const isNew = !isOff && image !== versionOf(before.Spec) && !tasks.some(({ Spec }) => imageOf(Spec) === image);
    const hadRunningTask = tasks.some((task) => isServing(task) && !cannotRun(imageOf(task.Spec)));
    const isRollback = stateOf(service) === 'rollback_started';
    const replacesNothing = tasks.some(isUnplaced) && tasks.filter(isWanted).every(isUnplaced);
    const isUndecided = isUpdating(before) || isPaused(before) || !tasks.some(({ Spec }) => imageOf(Spec) === image);
    past.isImageByLeader = !isByUser || (past.isImageByLeader && image === versionOf(before.Spec) && isUndecided);
    past.changedAt = now;
    if (service.Spec!.TaskTemplate!.ForceUpdate > before.Spec!.TaskTemplate!.ForceUpdate) past.forcedAt = now;
    past.update = isNew ? { image, index: view.index, hadRunningTask, replacesNothing, isRollback } : undefined;
    return isByUser ? firstBreach(service, ({ onUserWrite }) => onUserWrite?.(moment, before)) : undefined;
  }

  private taskWritten(view: View, task: Task, before: Task | undefined): string | undefined {
    const service = view.get('Service', task.ServiceID);
    if (service === undefined) return undefined;
    const moment = this.moment(view, service);
    const breach = firstBreach(service, ({ onTask }) => onTask?.(moment, task, before));
    const state = task.Status?.State ?? '';
    moment.past.hasStarted ||= ['starting', 'running', 'complete', 'failed'].includes(state);
    moment.past.hasRun ||= state === 'running' || state === 'complete';
    return breach;
  }

  private moment(view: View, service: Service): Moment {
    return {
      view,
      service,
      tasks: [...view.tasksOfService(service.ID)],
      now: this.now(),
      past: this.pastOf(service),
      pastOf: (other) => this.pastOf(other),
      wasJustDown: (nodeID) => this.returned.wasJustDown(view.index, nodeID),
    };
  }
}

function isVerdict(service: Service, before: Service): boolean {
  const canaries = service.CanaryStatus?.State ?? '';
  const haveCanariesEnded = canaries !== before.CanaryStatus?.State && ['promoted', 'failed'].includes(canaries);
  return service.SpecVersion !== before.SpecVersion || isPaused(service) !== isPaused(before) || haveCanariesEnded;
}

function firstBreach(
  { Spec }: Service,
  check: (promise: GuidePromise) => unknown,
  more: readonly GuidePromise[] = [],
): string | undefined {
  for (const promise of [...promises, ...more]) {
    const found = check(promise);
    if (found) return `${Spec?.Name} breaks "${promise.says}": ${found}`;
  }
  return undefined;
}
