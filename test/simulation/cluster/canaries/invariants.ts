import assert from 'node:assert/strict';
import { isLaterState } from '../../../../src/model/task/task-states.js';
import type { Service, Task, TaskSpec } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import { publishedRoutes } from '../../../helpers/network/published-routes.js';

export const duration_ms = 30_000;
export const share_percent = 20;

/** Such as `3-good`. */
export const versionOf = (spec: TaskSpec | null | undefined) => spec?.ContainerSpec?.Hostname ?? '';
export const isWanted = ({ DesiredState }: Task) => !isLaterState(DesiredState, 'running');

/** What must hold of a service with canaries in every state. */
export class CanaryInvariants {
  /** The versions that all tasks may have, the stable one last. */
  readonly approved = ['0-good'];
  /** When a task of each version first ran. */
  private readonly firstRun = new Map<string, number>();

  constructor(
    private readonly canaries: number,
    private readonly isManual: boolean,
  ) {}

  check(view: View, service: Service, now_ms: number): void {
    const status = service.CanaryStatus;
    const version = versionOf(service.Spec?.TaskTemplate);
    if (
      status?.State === 'promoted' &&
      status.SpecVersion === service.SpecVersion &&
      !this.approved.includes(version)
    ) {
      assert.match(version, /good/, `${version} is promoted`);
      assert.equal(status.Message === 'promoted by a user', this.isManual, `${version}: ${status.Message}`);
      assert.ok(now_ms - this.firstRun.get(version)! >= duration_ms - 100, `${version} is promoted early`);
      this.approved.push(version);
    }
    const unproven = [...view.tasksOfService(service.ID)].filter(
      (task) => isWanted(task) && !this.approved.includes(versionOf(task.Spec)),
    );
    const slots = new Set(unproven.map(({ Slot }) => Slot));
    assert.ok(slots.size <= this.canaries, `slots ${[...slots]} have a version that is not promoted`);
    const isUnproven = !this.approved.includes(version);
    assert.ok(!isUnproven || service.UpdateStatus?.State !== 'completed', `${version} completes without a promotion`);
    const { TaskIDs = [], Percent } = publishedRoutes(view)[0]?.Canaries ?? {};
    for (const { ID, Name, Spec, Status } of unproven) {
      if (Status?.State === 'running' && !this.firstRun.has(versionOf(Spec)))
        this.firstRun.set(versionOf(Spec), now_ms);
      assert.ok(TaskIDs.includes(ID), `${Name} of ${versionOf(Spec)} is routed to like any task`);
      const isObserved = status?.State === 'observing' || status?.State === 'passed';
      assert.equal(Percent, isObserved ? share_percent : 0, `canaries that are ${status?.State} get ${Percent}%`);
    }
    for (const task of TaskIDs.flatMap((id) => view.get('Task', id) ?? [])) {
      assert.ok(!this.approved.includes(versionOf(task.Spec)), `${task.Name} counts as a canary`);
    }
  }
}
