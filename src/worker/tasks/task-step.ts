import { isFinal, stateOrder } from '../../model/task/task-states.js';
import type { Task, TaskState } from '../../model/types.js';
import type { Container } from '../engine/container.js';

/** The goal of a task. `unassigned`: the task is no longer assigned. A goal only ever moves forward. */
export const taskGoals = ['ready', 'running', 'stopped', 'removed', 'unassigned'] as const;
export type TaskGoal = (typeof taskGoals)[number];

/** The goal that follows from DesiredState. A job's `complete` means: run until it ends by itself. */
export function goalOf(task: Task): TaskGoal {
  const desired = stateOrder(task.DesiredState);
  if (desired >= stateOrder('remove')) return 'removed';
  if (desired >= stateOrder('shutdown')) return 'stopped';
  return desired >= stateOrder('starting') ? 'running' : 'ready';
}

export function laterGoal(a: TaskGoal, b: TaskGoal): TaskGoal {
  return taskGoals.indexOf(a) > taskGoals.indexOf(b) ? a : b;
}

export function shouldRun(goal: TaskGoal): boolean {
  return goal === 'ready' || goal === 'running';
}

/** The known state of a task's container: `unknown` until it is inspected, undefined when there is none. */
export type KnownContainer = Container | 'unknown' | undefined;

/** What to do next for a task. */
export type TaskStep =
  /** Report the state. `exited`: the container ended by itself; `lost`: it was removed after its start. */
  | `report-${'accepted' | 'preparing' | 'ready' | 'starting' | 'running' | 'exited' | 'lost' | 'failed' | 'shutdown'}`
  /** Call the engine. */
  | 'inspect'
  | 'create'
  | 'start'
  | 'post-start'
  | 'stop'
  | 'remove'
  /** Nothing is left of a task that is no longer assigned. */
  | 'release'
  /** Wait for an event or a new goal. */
  | 'wait';

/**
 * The next step of a task, from its reported `state`, its `goal`, its container (`known`) and the reason why it cannot continue (`failure`,
 * or ''). Pure, and independent of history: a new agent continues where another one stopped.
 */
export function nextTaskStep(state: TaskState, goal: TaskGoal, known: KnownContainer, failure: string): TaskStep {
  if (known === 'unknown') return 'inspect';
  const ending = isFinal(state) || failure !== '' || !shouldRun(goal);
  if (ending) return endingStep(state, goal, known, failure);

  switch (state) {
    case 'accepted':
      return 'report-preparing';
    case 'preparing':
      return known === undefined ? 'create' : 'report-ready';
    case 'ready':
      if (known === undefined) return 'create'; // removed by another process before its start: create it again
      return goal === 'running' || known.started ? 'report-starting' : 'wait';
    case 'starting':
    case 'running':
      return runningStep(state, known);
    default:
      return 'report-accepted';
  }
}

function runningStep(state: 'starting' | 'running', container: Container | undefined): TaskStep {
  if (container === undefined) return 'report-lost';
  if (container.phase === 'exited') return container.started ? 'report-exited' : 'report-lost';
  if (container.phase === 'created') return state === 'starting' ? 'start' : 'report-lost';
  const healthy = container.health === '' || container.health === 'healthy';
  return state === 'starting' && healthy ? 'report-running' : 'wait';
}

function endingStep(state: TaskState, goal: TaskGoal, container: Container | undefined, failure: string): TaskStep {
  if (container?.phase === 'running') return 'stop';
  if (!isFinal(state)) return failure !== '' ? 'report-failed' : 'report-shutdown';
  if (goal !== 'removed' && goal !== 'unassigned') return 'wait';
  if (container !== undefined) return 'remove';
  return goal === 'unassigned' ? 'release' : 'wait';
}
