import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { isFinal, stateOrder, taskStates } from '../../../../src/model/task/task-states.js';
import type { TaskState } from '../../../../src/model/types.js';
import type { Container } from '../../../../src/worker/engine/container.js';
import {
  goalOf,
  type KnownContainer,
  nextTaskStep,
  shouldRun,
  taskGoals,
} from '../../../../src/worker/tasks/task-step.js';
import { assignedTask } from '../../../helpers/worker/worker-node.js';

const container = (init: Partial<Container>): Container => ({
  id: 'c',
  name: 'web.1.t',
  labels: {},
  hostname: '',
  phase: 'created',
  started: false,
  pid: 0,
  exitCode: 0,
  error: '',
  health: '',
  stopGrace_ms: 10_000,
  bindings: [],
  autoRemove: false,
  address: '',
  networks: [],
  ...init,
});
const created = container({});
const running = container({ phase: 'running', started: true });
const exited = container({ phase: 'exited', started: true });

describe('the next step of a task', () => {
  const cases: [
    state: TaskState,
    goal: (typeof taskGoals)[number],
    seen: KnownContainer,
    fault: string,
    step: string,
  ][] = [
    ['assigned', 'running', undefined, '', 'report-accepted'],
    ['accepted', 'running', undefined, '', 'report-preparing'],
    ['preparing', 'running', undefined, '', 'create'],
    ['preparing', 'running', created, '', 'report-ready'],
    ['ready', 'ready', created, '', 'wait'],
    ['ready', 'running', created, '', 'report-starting'],
    ['ready', 'ready', undefined, '', 'create'],
    ['ready', 'ready', running, '', 'report-starting'],
    ['starting', 'running', created, '', 'start'],
    ['starting', 'running', running, '', 'report-running'],
    ['starting', 'running', container({ phase: 'running', started: true, health: 'starting' }), '', 'wait'],
    ['starting', 'running', exited, '', 'report-exited'],
    ['starting', 'running', undefined, '', 'report-lost'],
    ['running', 'running', running, '', 'wait'],
    ['running', 'running', exited, '', 'report-exited'],
    ['running', 'running', undefined, '', 'report-lost'],
    ['running', 'running', 'unknown', '', 'inspect'],
    ['running', 'stopped', running, '', 'stop'],
    ['running', 'stopped', exited, '', 'report-shutdown'],
    ['running', 'running', running, 'ill', 'stop'],
    ['running', 'running', exited, 'ill', 'report-failed'],
    ['preparing', 'running', undefined, 'no image', 'report-failed'],
    ['preparing', 'stopped', undefined, '', 'report-shutdown'],
    ['shutdown', 'stopped', exited, '', 'wait'],
    ['shutdown', 'removed', exited, '', 'remove'],
    ['shutdown', 'removed', undefined, '', 'wait'],
    ['shutdown', 'unassigned', undefined, '', 'release'],
    ['orphaned', 'running', running, '', 'stop'],
    ['failed', 'running', exited, '', 'wait'],
  ];
  for (const [state, goal, seen, fault, step] of cases) {
    const there =
      typeof seen === 'object'
        ? `a container that is ${seen.phase}${seen.health && `, ${seen.health}`}`
        : `container ${seen ?? 'none'}`;
    it(`${state}, to be ${goal}, ${there}${fault && `, at fault`}: ${step}`, () => {
      assert.equal(nextTaskStep(state, goal, seen, fault), step);
    });
  }

  it('creates and starts only tasks that must run, and stops or removes none of them while they are healthy', async () => {
    const seens = fc.constantFrom<KnownContainer>(undefined, 'unknown', created, running, exited);
    await fc.assert(
      fc.property(
        fc.constantFrom(...taskStates),
        fc.constantFrom(...taskGoals),
        seens,
        fc.constantFrom('', 'ill'),
        (state, goal, seen, fault) => {
          const step = nextTaskStep(state, goal, seen, fault);
          const wanted = shouldRun(goal) && fault === '' && !isFinal(state);
          if (step === 'create' || step === 'start') assert.ok(wanted);
          if (step === 'stop' || step === 'remove') assert.ok(!wanted);
          if (step === 'start') assert.ok(typeof seen === 'object' && !seen.started);
          if (step === 'remove' || step === 'release') assert.ok(isFinal(state), 'its end is told first');
        },
      ),
    );
  });

  it('follows DesiredState, where a job’s complete means running', () => {
    const goal = (state: string) => goalOf(assignedTask(1, 'n', {}, { DesiredState: state as TaskState }));
    assert.deepEqual(['ready', 'running', 'complete', 'shutdown', 'remove', 'orphaned', ''].map(goal), [
      'ready',
      'running',
      'running',
      'stopped',
      'removed',
      'removed',
      'ready',
    ]);
    assert.ok(stateOrder('complete') < stateOrder('shutdown'));
  });
});
