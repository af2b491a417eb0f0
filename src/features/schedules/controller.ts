import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { RunningSteps } from '../../manager/controllers/running-steps.js';
import { nextImageFallback } from '../../manager/images/decide-pin.js';
import { observedRun } from '../../manager/reconcile/slots/observed-run.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { reason } from '../../model/reasons/reasons.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { isCronjob, isCronjobTool, timezoneOfTool } from '../../model/service/cronjob.js';
import { isStopped } from '../../model/service/downtime.js';
import { isMovableName } from '../../model/service/image-name.js';
import { describePin, imageNameOf } from '../../model/service/image-pin.js';
import { type ServiceSchedule, scheduleOf } from '../../model/service/schedule.js';
import { runsCurrentImage } from '../../model/service/schedule-labels.js';
import type { OperationInit, Reason, ScheduledRunState, Service } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { createLeaderLookups, type LeaderLookups } from '../image-updates/lookups/leader-lookups.js';
import {
  awaitsUpdate,
  newScheduleStatus,
  restartedStatus,
  runs_max,
  statusWithRun,
  withFailingRunsEnded,
  withNextRun,
} from './runs.js';

declare module '../../model/reasons/codes.js' {
  interface ReasonFacts {
    // Skipped runs of scheduled jobs

    /** The deadline for starting the run had passed. */
    'run-late': never;
    /** An earlier run, from the time `since`, had not finished. */
    'run-in-progress': 'since';
    /** An update of the service had not finished. */
    'update-unfinished': never;
  }
}

/** Services in one entry of Raft's log. */
const operations_max = 500;
/** A decision about a time further ahead was made with a wrong clock, and does not count. */
const clockError_ms_max = 24 * 3_600_000;

/** None in a dry run: a run that falls into the time that it skips does not follow from its change. */
export const createScheduleController: FeatureController = (inputs) =>
  inputs.upToDate ? undefined : scheduledRunsController(createLeaderLookups(inputs));

/** Starts the runs of services with a schedule. */
export const scheduledRunsController = (lookups?: LeaderLookups): Controller => ({
  name: 'scheduled-runs',
  isPeriodic: true,
  concerns,
  plan(view, now): ControllerPlan {
    const Operations: OperationInit[] = [];
    let wakeAt: number | undefined;
    const Time = new Date(now).toISOString();
    const services = [...view.list('Service')];
    let tools: Service[] | undefined;
    for (const service of services) {
      if (isCronjob(service.Spec)) tools ??= services.filter(({ Spec }) => isCronjobTool(Spec));
      const next = Operations.length < operations_max ? nextOf(view, service, tools ?? [], now, lookups) : now;
      if (typeof next === 'object') {
        // A client that has missed a run of swarm-cronjob would send the ForceUpdate from before, which is another run.
        const written =
          next.Spec === service.Spec ? asBackgroundWrite(next, Time) : { ...next, BackgroundWrites: null };
        Operations.push(updateIfUnchanged('Service', written));
      } else if (next !== undefined) wakeAt = Math.min(wakeAt ?? next, next);
    }
    if (Operations.length === 0) return { transactions: [], wakeAt };
    return { transactions: [{ Origin: 'reconcile', Time, Operations }], wakeAt: now };
  },
});

function concerns({ kind, before, after }: Change): boolean {
  if (kind !== 'Service') return false;
  const [was, is] = [before, after] as (Service | undefined)[];
  return was?.Spec !== is?.Spec || was?.ScheduleStatus !== is?.ScheduleStatus;
}

/** The service with what is due decided, or else when it is due next. `tools`: the services of the image swarm-cronjob. */
function nextOf(
  view: View,
  service: Service,
  tools: readonly Service[],
  now: number,
  lookups?: LeaderLookups,
): Service | number | undefined {
  const running = tools.find(({ Spec }) => Spec?.Mode?.Replicated?.Replicas !== 0);
  const tool = running ?? tools[0];
  if (tool !== undefined && isCronjob(service.Spec)) {
    const CronjobTimezone = timezoneOfTool(tool.Spec);
    if (CronjobTimezone !== service.CronjobTimezone)
      return { ...service, CronjobTimezone, ScheduleStatus: service.ScheduleStatus && restartedStatus(service, now) };
  }
  const schedule = scheduleOf(service);
  if (schedule === undefined || schedule.isSuspended || isStopped(service)) return undefined;
  if (!schedule.isOfTool || running === undefined) return planService(view, service, schedule, now, lookups);
  // The tool does this work itself, and each run would be made twice: now, or once the tool is gone.
  return service.ScheduleStatus === null ? undefined : { ...service, ScheduleStatus: null };
}

function planService(
  view: View,
  service: Service,
  schedule: ServiceSchedule,
  now: number,
  lookups?: LeaderLookups,
): Service | number | undefined {
  const decided = Date.parse(service.ScheduleStatus?.DecidedUntil ?? '');
  if (!(decided <= now + clockError_ms_max)) {
    const iteration = service.ScheduleStatus?.Iteration ?? service.JobStatus?.JobIteration?.Index ?? 0;
    return {
      ...service,
      ScheduleStatus: { ...newScheduleStatus(now, iteration), Runs: service.ScheduleStatus?.Runs ?? [] },
    };
  }
  // After a pause of the cluster several may have been due: the last one stands for all.
  const plannedAt = schedule.times.latest(decided, now);
  if (plannedAt === undefined) return schedule.times.next(Math.max(decided, now));
  const tasks = [...view.tasksOfService(service.ID)];
  const leaveOut = (State: ScheduledRunState, Message: string, why: Reason): Service => ({
    ...service,
    ScheduleStatus: statusWithRun(service, tasks, now, plannedAt, { State, Message, Reasons: [why] }),
  });
  if (now - plannedAt > schedule.deadline_ms)
    return leaveOut('missed', 'the cluster could not start it within its deadline', reason('run-late', {}));
  if (awaitsUpdate(service, tasks))
    return leaveOut('skipped', 'its update was not finished', reason('update-unfinished', {}));
  const room = schedule.overlap === 'skip' ? 1 : runs_max;
  const runsInProgress = ({ ScheduleStatus }: Service) =>
    (ScheduleStatus?.Runs ?? []).filter((run) => observedRun(service, run, tasks).State === 'running');
  const cleared = runsInProgress(service).length < room ? service : withFailingRunsEnded(service, tasks, now);
  const runs = runsInProgress(cleared);
  if (runs.length >= room) {
    const first = runs[0]!.PlannedAt || runs[0]!.StartedAt;
    const which = runs.length === 1 ? `the run of ${first} was` : `${runs.length} runs, since ${first}, were`;
    return leaveOut('skipped', `${which} still in progress`, reason('run-in-progress', { since: first }));
  }
  const pinned = withImageOfRun(view, cleared, now, lookups);
  if (pinned === undefined) return now + RunningSteps.poll_ms;
  return withNextRun(view, pinned, now, { plannedAt, replicas: schedule.replicas });
}

/** The service with the image for the run that is due. Undefined while that is being looked up. */
function withImageOfRun(view: View, service: Service, now: number, lookups?: LeaderLookups): Service | undefined {
  const [spec, template] = [service.Spec!, service.Spec!.TaskTemplate!];
  if (!lookups || !runsCurrentImage(spec.Labels) || !isMovableName(imageNameOf(spec))) return service;
  const decision = lookups.poll(view, service, now);
  if (decision === undefined) return undefined;
  const isSame = describePin(decision.pin) === describePin(template.ImagePin);
  return {
    ...service,
    Spec: isSame ? spec : { ...spec, TaskTemplate: { ...template, ImagePin: decision.pin } },
    ImageFallback: nextImageFallback(service, decision),
  };
}
