import { adviceByCode } from '../../../manager/status/advice.js';
import { type FeatureStatus, type JudgedService, serviceProblem } from '../../../manager/status/judgement.js';
import { isTaskWanted, runsOnLiveNode } from '../../../manager/status/service-slots.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { explainProbe, isServerError, isSuspect } from '../../../model/task/probe.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import type {} from './problem-codes.js';

/** After this time, the owner has evidently accepted what the first version responds. */
const firstVersion_ms = 15 * 60_000;

/** Reports tasks that receive traffic despite their probe, because there is no better version. */
export const probeStatus: FeatureStatus = {
  judge(found, of) {
    const failing = findFailingProbe(of);
    if (failing === undefined) return found;
    const { Message, isAwaited, hasFailed, task, until_ms } = failing;
    const problem = serviceProblem('probe-failing', of.service, {
      Severity: hasFailed ? 'error' : 'warning',
      Message,
      Remedy: adviceByCode['probe-failed']!,
      Facts: { task: task.ID },
    });
    const validUntil_ms = isAwaited ? Math.min(found.validUntil_ms, until_ms) : found.validUntil_ms;
    if (!hasFailed) return { ...found, notices: [...found.notices, problem], validUntil_ms };
    return {
      ...found,
      health: { ...found.health, State: 'failing', IsUp: false, Message },
      problems: [...found.problems, problem],
      validUntil_ms,
    };
  },

  rollout(found, of) {
    const failing = findFailingProbe(of);
    if (!failing?.isAwaited) return found;
    const { Message, hasFailed, task } = failing;
    const Task = { ID: task.ID, Slot: String(task.Slot || task.NodeID) };
    return { ...found, IsReached: false, ...(hasFailed && { FinalFailure: { Message, Task } }) };
  },
};

/** Only if all tasks that serve fail it. */
function findFailingProbe({ view, service, now_ms }: JudgedService) {
  if (!service.Release) return undefined;
  const tasks = [...view.tasksOfService(service.ID)].filter(isTaskWanted);
  const serving = tasks.filter((task) => isTaskReady(task) && runsOnLiveNode(view, task));
  const failures = serving.map(({ Status }) =>
    Status?.Listening?.Probe?.Results.find(({ Result }) => isSuspect(Result)),
  );
  const [[task], [failure]] = [serving, failures];
  if (!task || !failure || failures.includes(undefined)) return undefined;
  const until_ms = Date.parse(task.CreatedAt) + firstVersion_ms;
  const isFirst = now_ms < until_ms && tasks.every(({ Probe }) => Probe?.IsFirst);
  // A web server whose application does not respond. 503 may be a page for setting it up.
  const isBadGateway = ['502', '504'].includes(failure.Result);
  const timeoutAt_ms = Date.parse(task.Status!.RunningAt) + listenLabels.timeout.read(service.Spec!.Labels);
  const isAwaited = isFirst && (isBadGateway || isServerError(failure.Result));
  const hasFailed = isAwaited && (isBadGateway ? now_ms >= timeoutAt_ms : failure.HasFailed);
  const Message = `${task.Name} ${explainProbe(task, failure).text}`;
  return {
    task,
    Message,
    isAwaited,
    hasFailed,
    until_ms: isAwaited && !hasFailed && isBadGateway ? timeoutAt_ms : until_ms,
  };
}
