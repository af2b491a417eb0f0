import assert from 'node:assert/strict';
import { statusOfNewJob } from '../../../src/features/schedules/service-writes.js';
import { observedRun } from '../../../src/manager/reconcile/slots/observed-run.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { OperationInit, ServiceSpecInit } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import type { Cluster } from './cluster.js';
import { taskOf } from './hosts/engine.js';

const every = '@every 10s';
/** Shorter than an election. */
const deadline_ms = 500;
/** So many runs are left out meanwhile that the history is full. */
const long_s = 125;
/** Two attempts of 19 s, the restart delay, and elections. */
const overlapping_ms_max = 65_000;

function job(Name: string, sleep_s: number, Labels: Record<string, string>): ServiceSpecInit {
  const ContainerSpec = { Image: 'web', Command: ['sh', '-c', `sleep ${sleep_s}`] };
  return { Name, Labels, TaskTemplate: { ContainerSpec } };
}

const specs: readonly ServiceSpecInit[] = [
  job('suspended', 0.1, { 'shoal.schedule': every, 'shoal.schedule.suspend': 'true' }),
  job('punctual', 0.1, { 'shoal.schedule': every, 'shoal.schedule.deadline': `${deadline_ms}ms` }),
  job('long', long_s, { 'shoal.schedule': every, 'shoal.schedule.overlap': 'skip' }),
  job('overlapping', 19, { 'shoal.schedule': every, 'shoal.schedule.overlap': 'allow' }),
  {
    ...job('foreign', 0.1, { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': every }),
    Mode: { Replicated: { Replicas: 0 } },
  },
  {
    Name: 'tool',
    TaskTemplate: { ContainerSpec: { Image: 'crazymax/swarm-cronjob' }, Placement: { Constraints: ['node.id==none'] } },
  },
];

/** A service for each rule by which runs are left out or overlap, and what must hold of them whoever leads. */
export class ScheduleRules {
  /** When each run of `long` started. */
  private readonly longStarts = new Set<number>();

  constructor(private readonly createdAt_ms: number) {}

  operations(): OperationInit[] {
    return specs.map((spec) => {
      const Spec = withStoredDefaults(complete('ServiceSpec', spec));
      const Service = { ID: Spec.Name.padEnd(25, '0'), Spec, ...statusOfNewJob(Spec, this.createdAt_ms) };
      return { Action: 'create', Service };
    });
  }

  /** Fails the task of a run beside which a later one has begun. */
  failEarlierRun({ leader, hosts }: Cluster): void {
    const view = leader!.view!;
    const { ID, JobStatus } = view.byName('Service', 'overlapping')!;
    for (const { engine } of hosts) {
      for (const container of engine.running()) {
        const task = view.get('Task', taskOf(container));
        if (task?.ServiceID === ID && task.JobIteration?.Index !== JobStatus?.JobIteration?.Index)
          engine.exit(container.id, 1);
      }
    }
  }

  check(view: View, now_ms: number): void {
    const tasksOf = (name: string) => [...view.tasksOfService(view.byName('Service', name)!.ID)];
    const runsOf = (name: string) => {
      const service = view.byName('Service', name)!;
      return (service.ScheduleStatus?.Runs ?? []).map((run) => observedRun(service, run, tasksOf(name)));
    };
    const startedRunsOf = (name: string) => runsOf(name).filter(({ StartedAt }) => StartedAt !== '');
    for (const { Spec } of view.list('Service')) {
      for (const { PlannedAt } of runsOf(Spec!.Name))
        assert.ok(Date.parse(PlannedAt) > this.createdAt_ms, `${Spec!.Name} is due before it was created`);
    }
    for (const name of ['suspended', 'foreign'])
      assert.equal(runsOf(name).length + tasksOf(name).length, 0, `${name} runs`);
    for (const { PlannedAt, StartedAt } of startedRunsOf('punctual'))
      assert.ok(Date.parse(StartedAt) - Date.parse(PlannedAt) <= deadline_ms, `${PlannedAt} starts after its deadline`);
    for (const { StartedAt } of startedRunsOf('long')) this.longStarts.add(Date.parse(StartedAt));
    const starts = [...this.longStarts];
    for (const [at, start] of starts.slice(1).entries())
      assert.ok(start - starts[at]! >= long_s * 1000, 'a run starts during one that it should be left out for');
    for (const { PlannedAt, State } of runsOf('overlapping')) {
      const mayGoOn = State === 'running' && now_ms - Date.parse(PlannedAt) < overlapping_ms_max;
      assert.ok(State === 'complete' || mayGoOn, `the overlapping run of ${PlannedAt} is ${State}`);
    }
  }
}
