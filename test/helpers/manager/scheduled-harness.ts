import { createReleaseController } from '../../../src/features/releases/controller.js';
import { scheduledRunsController } from '../../../src/features/schedules/controller.js';
import { scheduleRules, statusOfNewJob } from '../../../src/features/schedules/service-writes.js';
import { observedRun } from '../../../src/manager/reconcile/slots/observed-run.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { newID } from '../../../src/model/ids.js';
import { nextJobStatus } from '../../../src/model/service/job-iterations.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { ScheduledRun, ServiceSpecInit, Task, TaskState } from '../../../src/model/types.js';
import { ReconcileHarness } from './reconcile-harness.js';

/** With the controllers of runs and releases, and services as the API stores them. */
export class ScheduledHarness extends ReconcileHarness {
  readonly #releases = createReleaseController({ raftStatus: () => undefined })!;

  declare(name: string, labels: Record<string, string>, spec: ServiceSpecInit = {}): void {
    const given = { TaskTemplate: { ContainerSpec: { Image: 'job:1' } }, ...spec, Name: name, Labels: labels };
    const Spec = withStoredDefaults(complete('ServiceSpec', given));
    const status = { JobStatus: nextJobStatus(Spec, this.now), ...statusOfNewJob(Spec, this.now) };
    this.commit([{ Action: 'create', Service: { ID: newID(this.random), Spec, ...status } }]);
  }

  change(name: string, change: (spec: ServiceSpecInit) => void, isRollback = false): void {
    const before = this.service(name);
    const given = complete('ServiceSpec', before.Spec!);
    change(given);
    const Spec = withStoredDefaults(complete('ServiceSpec', given));
    const JobStatus = nextJobStatus(Spec, this.now, before);
    const after = { ...before, Spec, PreviousSpec: before.Spec, UpdateStatus: null, JobStatus };
    const update = { view: this.store, before, now: this.now, given: isRollback ? undefined : given };
    this.commit([{ Action: 'update', Service: scheduleRules.updated!(after, update) }]);
  }

  /** Time passes, and what is due happens. */
  pass(milliseconds: number): void {
    const until = this.now + milliseconds;
    for (;;) {
      this.settleNow();
      const plans = [scheduledRunsController(), this.#releases].map((controller) => {
        const plan = controller.plan(this.store, this.now, this.random);
        for (const transaction of plan.transactions) this.apply(transaction);
        return plan;
      });
      if (plans.some(({ transactions }) => transactions.length > 0)) continue;
      const next = Math.min(until, ...[...plans, this.reconcile()].flatMap(({ wakeAt }) => wakeAt ?? []));
      if (this.now >= until) return;
      this.now = Math.max(next, this.now + 1);
    }
  }

  runs(name: string): ScheduledRun[] {
    const service = this.service(name);
    return (service.ScheduleStatus?.Runs ?? []).map((run) => observedRun(service, run, this.tasks(name)));
  }

  /** Time of day and state of each run. */
  history(name: string): string[] {
    return this.runs(name).map(({ PlannedAt, State }) => `${PlannedAt.slice(11, 16) || 'by hand'} ${State}`);
  }

  finish(task: Task, state: TaskState = 'complete'): void {
    this.report(task, state);
  }
}
