import * as features from '../../features/status.js';
import { factsOf, hasReason } from '../../model/reasons/reasons.js';
import { isNeverRestarted, isReleaseJob } from '../../model/service/release-jobs.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Problem, ServiceHealth } from '../../model/status/report.js';
import { mayComplete, measureRollout, type Rollout } from '../../model/status/rollout.js';
import { asShownInProgress } from '../../model/task/readiness.js';
import { lastLinesOf } from '../../model/task/task-output.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Service, Task } from '../../model/types.js';
import { isUpdating } from '../reconcile/policy.js';
import { adviceByReason } from './advice.js';
import { type FeatureStatus, type JudgedService, type Judgement, serviceProblem } from './judgement.js';
import { findOutage } from './outages.js';
import { closedPortWarning, rolloutProblems } from './rollout-problems.js';
import {
  isNodeUp,
  isTaskWanted,
  recentFailure_ms,
  runsOnLiveNode,
  ServiceSlots,
  type SlotHistory,
  stateTimeOf,
} from './service-slots.js';
import { findShortages } from './shortages.js';
import {
  healthCheckNotices,
  listenTimeoutNotices,
  overdueProblem,
  stalledUpdateProblem,
  tasksLackingNodes,
} from './slow-starts.js';
import { explainFailure, failureRemedy, withTaskEvidence } from './task-failures.js';
import { pausedUpdateProblem, reportUpdate, rolledBackProblem } from './update-report.js';

export const featureStatuses: readonly FeatureStatus[] = Object.values(features);

/** Of a service that has all of its replicas: fewer may be chance. */
const failures_min = 3;
/** What a service waits for changes without it. */
const dependencyCheck_ms = 1_000;

/** Whether the service is up, and what of it needs attention. The one place that says so. */
export function judgeService(of: JudgedService): Judgement {
  return judgeSlots(new ServiceSlots(of), []);
}

/** How far the service has come towards its present spec, and what holds it up. */
export function judgeRollout(of: JudgedService): Rollout {
  const slots = new ServiceSlots(of);
  const judgement = judgeSlots(slots, []);
  const measured = measureSlots(slots, judgement);
  const Warning = closedPortWarning(slots, judgement);
  const Problems = rolloutProblems(slots, judgement, measured.Waiting?.For === 'node');
  return amendByFeatures({ ...measured, Warning, Problems }, of, judgement);
}

/** `judgeRollout` without the problems, for which all nodes are searched. */
export function judgeProgress(slots: ServiceSlots): Omit<Rollout, 'Warning' | 'Problems'> {
  const judgement = judgeSlots(slots, []);
  return amendByFeatures(measureSlots(slots, judgement), slots, judgement);
}

function amendByFeatures(found: Rollout, of: JudgedService, judgement: Judgement): Rollout {
  return featureStatuses.reduce((last, { rollout }) => rollout?.(last, of, judgement) ?? last, found);
}

function measureSlots(slots: ServiceSlots, { finalFailure }: Judgement): Rollout {
  const { view, service } = slots;
  const tasks = slots.tasks
    .filter((task) => slots.hasPresentSpec(task))
    .map((task) => asShownInProgress(task, service))
    .map((task) => (task.NodeID === '' ? { ...task, NodeID: task.TargetNodeID } : task));
  const measured = measureRollout(service, tasks, (id) => isNodeUp(view, id));
  // With a task history limit of 0 or 1, only its successor knows of a task that failed.
  const known = new Set(measured.Failures.map(({ Slot }) => Slot));
  const forgotten = tasks.flatMap((task) =>
    known.has(slots.keyOf(task)) ? [] : task.Failures.slice(-1).map(({ At }) => ({ Slot: slots.keyOf(task), At })),
  );
  const Outdated = slots.tasks.filter(
    (task) => isTaskWanted(task) && runsOnLiveNode(view, task) && !slots.hasPresentSpec(task),
  ).length;
  return { ...measured, Outdated, Failures: [...measured.Failures, ...forgotten], FinalFailure: finalFailure };
}

/** `dependents`: the services that are judged by this one. */
function judgeSlots(slots: ServiceSlots, dependents: readonly string[]): Judgement {
  const { view, service } = slots;
  const runsToEnd = isJob(service.Spec?.Mode);
  const Desired = slots.desiredCount();
  const unfinished = slots.wanted().filter((slot) => !slots.isComplete(slot));
  const lacking = unfinished.filter((slot) => !slots.isRunning(slot));
  const completed = slots.wanted().length - unfinished.length;
  const Ready = Math.min(Desired, completed + (runsToEnd ? 0 : unfinished.length - lacking.length));
  const Shortages = Ready < Desired ? findShortages(slots, lacking, Desired - Ready) : [];
  const finalFailure = Ready < Desired ? findFinalFailure(slots, lacking, dependents) : undefined;
  const worst = finalFailure ? 'failed' : Shortages[0]?.State;
  const fault = runsToEnd && worst === 'starting' && lacking.length < unfinished.length ? undefined : worst;
  const health: ServiceHealth = {
    ID: service.ID,
    Name: service.Spec?.Name ?? '',
    State: fault ?? (Desired === 0 ? 'stopped' : completed >= Desired ? 'complete' : 'running'),
    IsUp: fault === undefined,
    Ready,
    Desired,
    Shortages,
    Update: reportUpdate(slots),
  };
  const waiting = finalFailure ? [] : tasksLackingNodes(slots);
  const problems = [
    pausedUpdateProblem(slots, health.Update),
    finalFailure ? finalProblem(slots, finalFailure) : failureProblem(slots, health),
    retriedStepProblem(slots, health.IsUp),
  ].filter((problem) => problem !== undefined);
  const outage = findOutage(slots, lacking);
  const overdue = health.IsUp ? stalledUpdateProblem(slots, health) : overdueProblem(slots, health, lacking);
  if (overdue && problems.length + waiting.length === 0)
    problems.push(outage ? { ...overdue, Severity: 'error' } : overdue);
  const past = [rolledBackProblem(slots, health.Update), taskWarningProblem(slots)];
  const found: Judgement = {
    health: overdue && health.State === 'starting' ? { ...health, State: 'waiting' } : health,
    problems: [...problems, ...past.filter((problem) => problem !== undefined)],
    notices: [...(problems.length === 0 ? healthCheckNotices(slots) : []), ...listenTimeoutNotices(slots)],
    finalFailure,
    waiting,
    outage,
    runningTasks: [...view.tasksOfService(service.ID)].filter((task) => runsOnLiveNode(view, task)).length,
    validUntil_ms: slots.validUntil_ms,
  };
  const judged = featureStatuses.reduce((last, { judge }) => judge?.(last, slots) ?? last, found);
  const withEvidence = (problem: Problem) => withTaskEvidence(view, problem);
  return { ...judged, problems: judged.problems.map(withEvidence), notices: judged.notices.map(withEvidence) };
}

/** A task that has ended badly and gets no successor, or such a task of a service that this one waits for. */
function findFinalFailure(
  slots: ServiceSlots,
  lacking: readonly SlotHistory[],
  dependents: readonly string[],
): Rollout['FinalFailure'] {
  const { view, service, now_ms } = slots;
  // An update has an outcome of its own, and replaces tasks of another spec.
  const candidates = isUpdating(service.UpdateStatus) ? [] : lacking;
  const [task] = candidates.find((slot) => slots.isAbandoned(slot) && slots.hasPresentSpec(slot[0])) ?? [];
  if (task !== undefined) {
    const { State = '', Err } = task.Status ?? {};
    const what = Err || (isFinal(State) ? `its state is ${State}` : 'its node is down');
    const Message =
      State === 'complete' && mayComplete(service)
        ? `task ${task.Name || task.ID} exited with code 0, and serves no clients: only "restart: always" restarts it then`
        : `${what}; task ${task.Name || task.ID} is not restarted: ${whyNotRestarted(service)}`;
    return { Message, Task: { ID: task.ID, Slot: slots.keyOf(task) } };
  }
  const awaited = lacking.map(([{ Status }]) => factsOf(Status, 'dependency')).find((facts) => facts !== undefined);
  const other = awaited && view.byName('Service', awaited.service);
  if (awaited === undefined || other === undefined || dependents.includes(other.ID)) return undefined;
  slots.validUntil_ms = Math.min(slots.validUntil_ms, now_ms + dependencyCheck_ms);
  const theirs = new ServiceSlots({ view, service: other, now_ms });
  const { finalFailure } = judgeSlots(theirs, [...dependents, service.ID]);
  // All of its tasks must complete, but one that runs is enough.
  const isHopeless =
    awaited.condition === 'completed' ||
    !finalFailure?.Task ||
    theirs.wanted().every((slot) => theirs.isAbandoned(slot));
  if (finalFailure === undefined || !isHopeless) return undefined;
  return { Message: `its dependency ${awaited.service} has failed: ${finalFailure.Message}` };
}

function whyNotRestarted(service: Service): string {
  if (!isNeverRestarted(service)) return 'it has reached the maximum number of restart attempts';
  return service.Spec?.TaskTemplate?.RestartPolicy
    ? 'the restart condition is none'
    : 'a job runs once, unless it has "restart: on-failure"';
}

function finalProblem(
  { view, service }: ServiceSlots,
  { Message, Task }: NonNullable<Rollout['FinalFailure']>,
): Problem {
  const name = service.Spec?.Name;
  const advice = adviceByReason({ Status: view.get('Task', Task?.ID ?? '')?.Status });
  const again = isReleaseJob(service)
    ? 'Fix the cause, and deploy the stack again. To run only this version of the job again:'
    : 'Fix the cause, and start it again:';
  return serviceProblem('service-failed', service, {
    Severity: 'error',
    Message: `${name} ${Task ? 'has failed' : 'cannot start'}`,
    Details: Message,
    Remedy: Task ? `${advice} ${again}`.trim() : 'Fix the service that it depends on.',
    ...(Task && { Command: `shoal service update --force ${name}`, Facts: { task: Task.ID } }),
  });
}

/** One problem, whether its tasks happen to run now or not. */
function failureProblem(slots: ServiceSlots, { Name, Shortages: [worst] }: ServiceHealth): Problem | undefined {
  if (worst?.State === 'failing') {
    const task = slots.view.get('Task', worst.TaskID ?? '');
    return serviceProblem('tasks-failing', slots.service, {
      Severity: 'error',
      Message: `${worst.Tasks} ${worst.Message}`,
      Remedy: worst.Remedy,
      ...(task && slots.hasPresentSpec(task) && failureRemedy(task)),
      Facts: worst.TaskID ? { task: worst.TaskID } : {},
    });
  }
  const failing = slots.all.filter(
    (slot) => isTaskWanted(slot[0]) && !slots.isComplete(slot) && slots.recentFailures(slot).length > 0,
  );
  const count = failing.flatMap((slot) => slots.recentFailures(slot)).length;
  if (count < failures_min) return undefined;
  const failed = failing.flatMap((slot) => slot.filter((task) => slots.hasFailed(task, slot)));
  const [last] = failed.sort((a, b) => (stateTimeOf(a) < stateTimeOf(b) ? 1 : -1));
  const atLeast = failing.some((slot) => slots.isHistoryFull(slot)) ? 'at least ' : '';
  return serviceProblem('tasks-failing', slots.service, {
    Severity: 'warning',
    Message: `Tasks of ${Name} exited ${atLeast}${count} times within 15 minutes`,
    Remedy: "Check the last lines of the service's log for the cause.",
    ...(last && {
      Details: `The last one ${explainFailure(last).Message}.`,
      ...failureRemedy(last),
      Facts: { task: last.ID },
    }),
  });
}

/** A recent failure that has not failed its task, such as that of a pre-stop hook. It may quote the hook's output, so it is an excerpt. */
function taskWarningProblem(slots: ServiceSlots): Problem | undefined {
  const task = slots.tasks.findLast((one) => one.Status?.Warning && slots.isWithin(stateTimeOf(one), recentFailure_ms));
  if (task === undefined) return undefined;
  const problem = serviceProblem('task-warning', slots.service, {
    Severity: 'warning',
    Message: `${slots.nameOf(task)} on ${slots.nodeName(task.NodeID)} continued after a failed step`,
    Remedy: 'This is shown for 15 minutes. To see the warnings of all tasks:',
    Command: `shoal service ps --no-trunc ${task.ServiceName}`,
  });
  return { ...problem, Excerpts: [{ Title: 'Warning', Lines: lastLinesOf(task.Status?.Warning ?? '') }] };
}

/** Tasks with a step that keeps failing. They may hold up an update of a service that is up. */
function retriedStepProblem(slots: ServiceSlots, isUp: boolean): Problem | undefined {
  const { view, service } = slots;
  const [task, ...others] = slots.tasks.filter(
    ({ Status, NodeID }) =>
      Status?.Err && hasReason(Status, 'step-retried') && !isFinal(Status.State) && isNodeUp(view, NodeID),
  );
  if (task === undefined) return undefined;
  const [name, node] = [service.Spec?.Name, slots.nodeName(task.NodeID)];
  const problem = serviceProblem('tasks-retrying', service, {
    Severity: isUp ? 'warning' : 'error',
    Message: `${slots.nameOf(task)} on ${node} ${task.Status?.Err}`,
    Details: others.length > 0 ? `${others.length + 1} tasks of ${name} are stuck.` : '',
    Remedy: `The node keeps retrying. Fix the cause on ${node}. To see the errors of all tasks:`,
    Command: `shoal service ps --no-trunc ${name}`,
    Facts: { node, nodeID: task.NodeID },
  });
  // The flag would also give up the data that other tasks wait for.
  const awaitsData = (one: Task) => isTaskWanted(one) && (one.NodeID === '' || hasReason(one.Status, 'volume-empty'));
  if (!hasReason(task.Status, 'volume-unchecked') || slots.tasks.some(awaitsData)) return problem;
  const Remedy = 'If you have verified that the data is there, start without the check:';
  return { ...problem, Alternatives: [{ Remedy, Command: `shoal service update --start-empty ${name}` }] };
}
