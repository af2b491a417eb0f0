import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { updatedService } from '../../manager/services/write-service.js';
import { awaitedJobsOf, verdictByOthers } from '../../manager/status/release-verdicts.js';
import { ServiceSlots } from '../../manager/status/service-slots.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { isReleaseTask, openReleaseOf, withFailedRelease } from '../../model/service/release.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import type { Service } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { failUnplacedJobs } from './unplaced-jobs.js';
import { whyUnplaced } from './unplaced-tasks.js';
import { isDormant } from './watch/observation.js';

const interval_ms = 1_000;
/** Time for other tasks to free their resources, and for a restarted node to return. */
const placement_ms = 25_000;

/** None in a dry run, which shows the tasks that would wait. */
export const createReleaseController: FeatureController = ({ upToDate }) =>
  upToDate ? undefined : new ReleaseController();

/** Fails the releases whose tasks cannot start, and those that belong together with a failed one. */
class ReleaseController implements Controller {
  readonly name = 'releases';
  readonly isPeriodic = true;
  /** By service: since when this leader has seen it wait for a node. */
  #unplacedSince = new Map<string, number>();

  concerns({ kind, after }: Change): boolean {
    return kind === 'Service' && ((after as Service | undefined)?.Release?.State ?? 'settled') !== 'settled';
  }

  plan(view: View, now: number): ControllerPlan {
    const services = [...view.list('Service')].filter(({ Release }) => Release);
    const known = this.#unplacedSince;
    this.#unplacedSince = new Map();
    const deployments = Map.groupBy(services, ({ Release }) => Release!.DeploymentID);
    const changed = services.flatMap((service) => {
      const cause =
        verdictByOthers({ view, service, now_ms: now }, deployments.get(service.Release!.DeploymentID)!) ??
        this.#lackOfNode(view, service, known.get(service.ID), now);
      if (cause === undefined) return [];
      return isScheduledJob(service.Spec!.Labels)
        ? updatedService({ view, now, before: service, given: undefined })
        : withFailedRelease(service, cause);
    });
    const Operations = [
      ...changed.map((service) => updateIfUnchanged('Service', service)),
      ...failUnplacedJobs(view, changed, now),
    ];
    return {
      transactions: changed.length > 0 ? [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }] : [],
      wakeAt: services.some((one) => openReleaseOf(one) && !isDormant(view, one)) ? now + interval_ms : undefined,
    };
  }

  /** Once one task of the release has a node, the cluster is short of room, and the release is not at fault. */
  #lackOfNode(view: View, service: Service, since: number | undefined, now_ms: number): Explanation | undefined {
    if (!openReleaseOf(service) || service.UpdateStatus?.State !== 'updating') return undefined;
    if (service.UpdateStatus.Restart) return undefined; // such as a run of swarm-cronjob, which may wait for room
    if (!service.Release!.RollsBack && service.Spec!.UpdateConfig?.FailureAction !== 'rollback') return undefined;
    const tasks = [...view.tasksOfService(service.ID)];
    if (tasks.some((task) => isReleaseTask(service, task) && task.NodeID !== '')) return undefined;
    const cause = [service, ...awaitedJobsOf({ view, service, now_ms })]
      .map((one) => whyUnplaced(new ServiceSlots({ view, service: one, now_ms })))
      .find((one) => one !== undefined);
    if (cause === undefined) return undefined;
    this.#unplacedSince.set(service.ID, since ?? now_ms);
    if (now_ms - (since ?? now_ms) < placement_ms) return undefined;
    return explained(`a task that no node can run: ${cause}`, reason('release-unplaced', {}));
  }
}
