import assert from 'node:assert/strict';
import { isSpared } from '../../../../src/model/task/spared-tasks.js';
import type { Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { isWanted } from '../../../helpers/wanted-task.js';
import { reservedBy, yieldsTo } from './placement.js';

/** Which healthy tasks the cluster may take off their nodes: for a higher priority, and to even out nodes. */
export class DisplacementInvariants {
  private seen = 0;
  readonly counts = { preemptions: 0, moves: 0 };

  check(view: View, { index, changes, origin }: Commit): void {
    if (index <= this.seen) return;
    this.seen = index;
    if (origin === 'snapshot') return;
    for (const { kind, before, after } of changes) {
      if (kind !== 'Task' || before === undefined || after === undefined) continue;
      const [was, is] = [before as Task, after as Task];
      const what = `entry ${index}: ${is.Name}`;
      if (was.PreemptedBy !== is.PreemptedBy) this.checkPreempted(view, is, `${what} makes room for ${is.PreemptedBy}`);
      if (was.Rebalancing !== 'moving' && is.Rebalancing === 'moving') this.checkMoved(view, is, `${what} moves`);
    }
  }

  private checkPreempted(view: View, task: Task, what: string): void {
    this.counts.preemptions++;
    assert.ok(yieldsTo(view, task, view.byName('Service', task.PreemptedBy)), `${what}, which has no right to it`);
    const here = [...view.tasksOfNode(task.NodeID)];
    // Tasks are placed one at a time, so a later one may also wait for what an earlier one has preempted.
    const heirs = here.filter(({ AwaitedTaskIDs }) => AwaitedTaskIDs.includes(task.ID));
    assert.ok(heirs.length > 0, `${what}, which does not come`);
    // A task that was lost with its node runs on there, and keeps its resources until it is adopted or given up. One that has moved may drain for an hour.
    const staying = here.filter(
      (other) =>
        isWanted(other) || isSpared(other) || (other.Rebalancing === 'moving' && other.Status?.State === 'running'),
    );
    const there = view.get('Node', task.NodeID)?.Description?.Resources?.NanoCPUs ?? 0;
    const needsIt = ({ AwaitedTaskIDs }: Task) =>
      reservedBy([...staying.filter(({ ID }) => !AwaitedTaskIDs.includes(ID)), task]) > there;
    assert.ok(heirs.some(needsIt), `${what}, which has room beside it`);
  }

  private checkMoved(view: View, task: Task, what: string): void {
    this.counts.moves++;
    assert.equal(task.Spec?.ContainerSpec?.Mounts.length, 0, `${what} away from its data`);
    const moving = [...view.list('Task')].filter((other) => other.Rebalancing === 'moving' && isWanted(other));
    assert.ok(moving.length <= 5, `${what} as one of ${moving.length}`);
    const ofService = moving.filter(({ ServiceID }) => ServiceID === task.ServiceID).length;
    const allowed = view.get('Service', task.ServiceID)?.Spec?.UpdateConfig?.Parallelism || 5;
    assert.ok(ofService <= allowed, `${what} as one of ${ofService}, where updates replace ${allowed}`);
  }
}
