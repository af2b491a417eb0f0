import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { updatedService } from '../../manager/services/write-service.js';
import { judgeProgress } from '../../manager/status/judge-service.js';
import { ServiceSlots } from '../../manager/status/service-slots.js';
import { groupBy } from '../../model/collections.js';
import { type Explanation, explained, factsOf, reason } from '../../model/reasons/reasons.js';
import { isReleaseTask, openReleaseOf, withFailedRelease } from '../../model/service/release.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import { isJob } from '../../model/service/service-mode.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';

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
    const rolling = services.filter((one) => openReleaseOf(one) && one.UpdateStatus?.State === 'updating');
    const known = this.#unplacedSince;
    this.#unplacedSince = new Map();
    const blocked = rolling.flatMap((service) => {
      const cause = failedJobOf(view, service, now) ?? this.#lackOfNode(view, service, known.get(service.ID), now);
      return cause ? withFailedRelease(service, cause) : [];
    });
    const changed = blocked.length > 0 ? blocked : followersOfRollbacks(view, services, now);
    const Operations = changed.map((service) => updateIfUnchanged('Service', service));
    return {
      transactions: changed.length > 0 ? [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }] : [],
      wakeAt: rolling.length > 0 ? now + interval_ms : undefined,
    };
  }

  /** Once one task of the release has a node, the cluster is short of room, and the release is not at fault. */
  #lackOfNode(view: View, service: Service, since: number | undefined, now_ms: number): Explanation | undefined {
    const tasks = [...view.tasksOfService(service.ID)];
    if (!service.Release!.RollsBack && service.Spec!.UpdateConfig?.FailureAction !== 'rollback') return undefined;
    if (tasks.some((task) => isReleaseTask(service, task) && task.NodeID !== '')) return undefined;
    const { Waiting } = judgeProgress(new ServiceSlots({ view, service, now_ms }));
    if (Waiting?.For !== 'node') return undefined;
    this.#unplacedSince.set(service.ID, since ?? now_ms);
    if (now_ms - (since ?? now_ms) < placement_ms) return undefined;
    return explained(`a task that no node can run: ${Waiting.Message}`, reason('release-unplaced', {}));
  }
}

/** A job that the new tasks wait for, also through other jobs, and that will not complete. */
function failedJobOf(view: View, service: Service, now_ms: number, seen = new Set<string>()): Explanation | undefined {
  for (const task of view.tasksOfService(service.ID)) {
    const name = isDesiredUp(task) ? factsOf(task.Status, 'dependency')?.service : undefined;
    const job = view.byName('Service', name ?? '');
    if (job === undefined || !isJob(job.Spec?.Mode) || seen.has(job.ID)) continue;
    const { FinalFailure } = judgeProgress(new ServiceSlots({ view, service: job, now_ms }));
    return FinalFailure
      ? explained(
          `the failure of job ${name}: ${FinalFailure.Message}`,
          reason('release-job-failed', { service: name! }),
        )
      : failedJobOf(view, job, now_ms, seen.add(job.ID));
  }
  return undefined;
}

/** The services that one deployment gave the same build as a service that was rolled back. Jobs that have run are left alone. */
function followersOfRollbacks(view: View, services: readonly Service[], now: number): Service[] {
  const deployed = services.filter(({ Release }) => Release!.DeploymentID !== '');
  return [...groupBy(deployed, ({ Release }) => `${Release!.DeploymentID} ${Release!.Build}`).values()].flatMap(
    (group) => {
      const name = group.find(({ Release }) => Release!.State === 'rolled-back')?.Spec?.Name;
      if (name === undefined) return [];
      const cause = explained(
        `the rollback of ${name}, which runs the same build`,
        reason('same-build', { service: name }),
      );
      return group.flatMap((before) => {
        if (!['open', 'settled'].includes(before.Release!.State) || before.PreviousSpec === null) return [];
        if (isScheduledJob(before.Spec!.Labels)) return updatedService({ view, now, before, given: undefined });
        return isJob(before.Spec!.Mode) ? [] : withFailedRelease(before, cause);
      });
    },
  );
}
