// Outcomes that no further waiting changes. The leader stops a task and creates its successor in one step, so a slot whose newest task was
// stopped gets no other.

import type { Service, Task } from '../../../model/api-types.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { isGlobal, isJob } from '../../../model/service/service-mode.js';
import { newestTasks, nodesLeftOfRun } from '../../../model/task/slot-tasks.js';
import { isFinal } from '../../../model/task/task-states.js';
import { type Client, objectPath } from '../../base/client/client.js';
import { encodeFilters } from '../../base/client/filter.js';
import { DaemonError } from '../../base/errors.js';
import { isBetweenRuns, onServingNodes, tasksOfIteration } from './convergence.js';

/** Why a service will not get to where it should be, and the task whose log tells more. */
export interface FinalFailure {
  reason: string;
  task: Task;
}

/** How long a command waits for a node: one that is restarted, or added. */
export const nodeWait_ms = 30_000;

/** The tasks of a service; with `isCurrent`, only those of its present spec. */
export function getTasks(client: Client, serviceID: string, isCurrent: boolean): Promise<Task[]> {
  const filters = encodeFilters([['service', serviceID], ...(isCurrent ? [['_up-to-date', 'true'] as const] : [])]);
  return client.get<Task[]>('/tasks', { query: { filters } });
}

/** Whether a service that is not always restarted has run to its end: each of its tasks has completed, or still runs. */
export function hasRunToItsEnd(service: Service, tasks: readonly Task[], activeNodes: ReadonlySet<string>): boolean {
  if (isJob(service.Spec?.Mode) || !mayComplete(service)) return false;
  const newest = newestOfSlots(service, service.Spec?.Mode?.Global ? onServingNodes(tasks, activeNodes) : tasks);
  const isFine = ({ Status, NodeID = '' }: Task) =>
    Status?.State === 'complete' || (Status?.State === 'running' && activeNodes.has(NodeID));
  return newest.length >= (service.Spec?.Mode?.Replicated?.Replicas ?? 1) && newest.every(isFine);
}

/** Says so if all that is left of a global job is for nodes that cannot run it now. */
export function describeAwaitedNodes(service: Service, tasks: readonly Task[]): string | undefined {
  if (!service.Spec?.Mode?.GlobalJob || isBetweenRuns(service)) return undefined;
  const nodes = nodesLeftOfRun(tasksOfIteration(service, tasks));
  if (nodes.length > 1) return `waits for nodes ${nodes.join(', ')}, which are down or take no tasks`;
  return nodes[0] && `waits for node ${nodes[0]}, which is down or takes no tasks`;
}

/**
 * A task of the service that has ended badly and gets no successor, or such a task of a service that this one waits for. `tasks` are those of its
 * present spec, `activeNodes` the nodes that are not down.
 */
export async function findFinalFailure(
  client: Client,
  service: Service,
  tasks: readonly Task[],
  activeNodes: ReadonlySet<string>,
): Promise<FinalFailure | undefined> {
  const [own] = await abandonedTasks(client, service, tasks, activeNodes);
  return own ? failureOf(service, own) : failedDependency(client, service, tasks, activeNodes, []);
}

function failureOf(service: Service, task: Task): FinalFailure {
  const { State = '', Err } = task.Status ?? {};
  const what = Err || (isFinal(State) ? `its state is ${State}` : 'its node is down');
  const why = conditionOf(service) === 'none' ? 'the restart condition is none' : 'its attempts are used up';
  return { reason: `${what}; task ${task.Name ?? task.ID} is not restarted: ${why}`, task };
}

async function abandonedTasks(
  client: Client,
  service: Service,
  tasks: readonly Task[],
  activeNodes: ReadonlySet<string>,
): Promise<Task[]> {
  // Updates and scheduled runs have an outcome of their own.
  if (service.ScheduleStatus || ['updating', 'rollback_started'].includes(service.UpdateStatus?.State ?? '')) return [];
  const find = (among: readonly Task[]) => {
    const isUnplaced = isGlobal(service.Spec?.Mode) && among.some(({ NodeID }) => !NodeID); // its slot is not known
    return isUnplaced ? [] : newestOfSlots(service, among).filter((task) => isAbandoned(service, task, activeNodes));
  };
  const suspects = new Set(find(tasks).map(({ ID }) => ID));
  if (suspects.size === 0) return [];
  // They may be history, from before another spec whose tasks an update is about to replace.
  return find(await getTasks(client, service.ID ?? '', false)).filter(({ ID }) => suspects.has(ID));
}

function isAbandoned(service: Service, task: Task, activeNodes: ReadonlySet<string>): boolean {
  const { DesiredState, NodeID = '', Status: { State = '', Err } = {} } = task;
  if (DesiredState !== 'shutdown') return false;
  if (State === 'complete') return !mayComplete(service);
  const isLost = !activeNodes.has(NodeID);
  const hasFailed = State === 'failed' || State === 'rejected';
  if (isGlobal(service.Spec?.Mode)) {
    // It also gets no successor while its node takes no tasks.
    const isLimited = conditionOf(service) === 'none' || service.Spec?.TaskTemplate?.RestartPolicy?.MaxAttempts;
    if (!isLimited || (service.Spec?.Mode?.Global && (isLost || !(hasFailed || Err)))) return false;
  }
  if (hasFailed) return true;
  return conditionOf(service) === 'none' && (isFinal(State) || isLost);
}

async function failedDependency(
  client: Client,
  service: Service,
  tasks: readonly Task[],
  activeNodes: ReadonlySet<string>,
  path: readonly string[],
): Promise<FinalFailure | undefined> {
  const reasons = tasks.map(({ Status }) => (Status?.State === 'pending' && Status.Err) || '');
  const awaited = dependenciesOf(service.Spec?.Labels ?? {}).find(({ service: name }) =>
    reasons.some((reason) => reason.startsWith(`waits for ${name} to `)),
  );
  if (awaited === undefined || path.includes(awaited.service)) return undefined;
  const other = await client.get<Service>(objectPath('services', awaited.service)).catch((thrown: unknown) => {
    if (!(thrown instanceof DaemonError && thrown.status < 500)) throw thrown;
    return undefined; // it is still to be created, or not for this user to see
  });
  if (other === undefined) return undefined;
  const theirs = await getTasks(client, other.ID ?? '', true);
  const abandoned = await abandonedTasks(client, other, theirs, activeNodes);
  // All of its tasks must complete, but one that runs is enough.
  const isHopeless = awaited.condition === 'completed' || abandoned.length === newestOfSlots(other, theirs).length;
  const failure =
    abandoned[0] && isHopeless
      ? failureOf(other, abandoned[0])
      : await failedDependency(client, other, theirs, activeNodes, [...path, awaited.service]);
  return failure && { ...failure, reason: `waits for ${awaited.service} in vain: ${failure.reason}` };
}

function newestOfSlots(service: Service, tasks: readonly Task[]): Task[] {
  const mode = service.Spec?.Mode;
  return newestTasks(isJob(mode) ? tasksOfIteration(service, tasks) : tasks, isGlobal(mode));
}

const conditionOf = ({ Spec }: Service) => Spec?.TaskTemplate?.RestartPolicy?.Condition;

function mayComplete(service: Service): boolean {
  return isJob(service.Spec?.Mode) || conditionOf(service) === 'none' || conditionOf(service) === 'on-failure';
}
