import { isSchedulable } from '../../../model/node/availability.js';
import type { Task } from '../../../model/types.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { hasRun } from '../../volumes/replica-data.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { parseTime } from '../time.js';

/** Time for a node to report on its paths. After it, a task that does not fit there may go elsewhere. */
const report_ms = 30_000;

/** The node for the restart of a task with an uploaded, writable file: the task may have written to it just before it ended. */
export function nodeOfWrittenFile(reconciler: ServiceReconciler, task: Task): string | undefined {
  if (task.VolumeChangeID || !hostMountsOf(task.Spec).some(({ isWritable, upload }) => isWritable && upload?.isFile))
    return undefined;
  const { view } = reconciler.context;
  const [last] = [...view.tasksOfService(task.ServiceID)]
    .filter(({ Slot, NodeID }) => Slot === task.Slot && NodeID !== '')
    .sort((a, b) => b.CreatedIndex - a.CreatedIndex);
  if (!last || !hasRun(last) || last.SpecVersion !== task.SpecVersion || last.Status?.State === 'running')
    return undefined;
  const [node, until] = [view.get('Node', last.NodeID), (parseTime(last.Status?.Timestamp ?? '') ?? 0) + report_ms];
  if (!node || !isSchedulable(node) || until <= reconciler.now) return undefined;
  reconciler.wakeAt(until);
  return node.ID;
}
