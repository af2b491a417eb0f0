import { isDeepStrictEqual } from 'node:util';
import { isReleaseTask } from '../../../model/service/release.js';
import { isSuspect } from '../../../model/task/probe.js';
import { awaitsPorts, isTaskReady } from '../../../model/task/readiness.js';
import type { ProbeRequest, Task, TaskProbe } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isOlder } from '../slots/task-state.js';

/** A service's first tasks are created within this time. Later ones without a predecessor follow a scale to zero. */
const firstTasks_ms = 60_000;

/** Decides on Task.Probe of the service's live tasks, and passes the results of the previous version on to the tasks that are compared with it. */
export function planProbes(reconciler: ServiceReconciler): void {
  const { service, slots, specMatch, plan, visitorRequests: requests } = reconciler;
  const live = [...slots.values()].flatMap((slot) => slot.live);
  if (requests.length === 0 && !live.some(({ Probe }) => Probe)) return;
  const isRequired = (task: Task) => (reconciler.isNew(task) ? mustPass(reconciler, task) : !!task.Probe?.IsRequired);
  const isCompared = (task: Task) => isRequired(task) && !isTaskReady(task);
  const reference = live.some(isCompared) ? findReference(reconciler, live) : undefined;
  const isFirstVersion =
    reconciler.now - Date.parse(service.CreatedAt) < firstTasks_ms || service.OpenRelease?.Step === 'applied';
  const isUpdating = service.UpdateStatus?.State === 'updating';
  const formerResultOf = (task: Task, request: ProbeRequest): string => {
    const known = counterpartIn(task, request)?.FormerResult ?? '';
    const latest = (isCompared(task) && reference && resultOf(reference, request)) || known;
    // A later outage of the old task must not let a release in that has failed.
    return service.UpdateStatus?.State === 'paused' && isSuspect(latest) ? known : latest;
  };
  for (const task of live) {
    // A task of an earlier spec keeps the hostname and protocol that it was made for.
    const own = task.Probe && !specMatch.hasPresentSpec(task) ? task.Probe.Requests : requests;
    const Probe: TaskProbe = {
      Requests: own.map((request) => ({
        ...request,
        FormerResult: formerResultOf(task, request),
      })),
      IsSent: !!service.Release,
      IsRequired: isRequired(task),
      IsReference: (task === reference && isUpdating) || (!!service.Release?.BackendIDs.length && isTaskReady(task)),
      IsFirst: reconciler.isNew(task) ? isFirstVersion && !task.Readiness?.ExpectedPorts.length : !!task.Probe?.IsFirst,
    };
    if (own.length === 0 && !task.Probe) continue;
    if (reconciler.isNew(task)) task.Probe = Probe;
    else if (!isDeepStrictEqual(Probe, task.Probe) && plan.hasRoom()) plan.changeTask(task, { Probe });
  }
}

/** Also a restart in a paused update, which would otherwise replace the old task. */
function mustPass({ service, expectedPorts }: ServiceReconciler, task: Task): boolean {
  const isUnproven = Boolean(service.Release) && isReleaseTask(service, task);
  return isUnproven && !!task.Readiness?.ExpectedPorts.length && expectedPorts.isInUpdate();
}

/** The old task that is replaced last, or else the newest one that has served. */
function findReference({ slots, specMatch }: ServiceReconciler, live: readonly Task[]): Task | undefined {
  const isOld = (task: Task) => task.Status?.Listening && !awaitsPorts(task) && !specMatch.hasPresentSpec(task);
  const [serving] = live.filter((task) => isOld(task) && isTaskReady(task)).sort((a, b) => b.Slot - a.Slot);
  if (serving) return serving;
  const stored = [...slots.values()].flatMap((slot) => [...slot.tasks()]);
  return stored.filter(isOld).sort((a, b) => (isOlder(a, b) ? 1 : -1))[0];
}

/** Responses for another path or protocol cannot be compared. */
const counterpartIn = ({ Probe }: Task, { Label, Path, Protocol }: ProbeRequest) =>
  Probe?.Requests.find((one) => one.Label === Label && one.Path === Path && one.Protocol === Protocol);

const resultOf = (task: Task, request: ProbeRequest): string | undefined =>
  counterpartIn(task, request) &&
  task.Status?.Listening?.Probe?.Results.find(({ Label }) => Label === request.Label)?.Result;
