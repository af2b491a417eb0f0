import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { mustNotStartEmpty } from '../../../manager/volumes/lost-data.js';
import { dataOfTask } from '../../../manager/volumes/replica-data.js';
import { isSchedulable } from '../../../model/node/availability.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { factsOf } from '../../../model/reasons/reasons.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { OperationInit, Service, Task, VolumeLocation } from '../../../model/types.js';
import { isReplaceable } from '../../../model/volume/kept-volumes.js';
import { mayRun } from '../changes/group.js';
import type { MountIndex } from './mount-index.js';
import { engineNameOf, hasBackupsOrCopies, volumeAt } from './track-mounts.js';

// Anonymous volumes without data hold no replica on a node that cannot run it. But a task may write until it has stopped.

export const waitsForVolumeNode = (task: Task): boolean =>
  task.NodeID === '' && isDesiredUp(task) && factsOf(task.Status, 'volume-node') !== undefined;

/** Whether the replica is to start on another node, without the volume. */
export function mayLeaveBehind(index: MountIndex, service: Service, location: VolumeLocation): boolean {
  const [{ view }, { NodeID, Slot }] = [index, location];
  if (!isHeldInVain(index, service, location)) return false;
  if (view.get('Node', NodeID)?.Status?.State === 'down') return true;
  if (index.tasksOfSlot(service, Slot).some((task) => task.NodeID === NodeID && mayRun(task))) return false;
  return index.locationsBeside(location).every((one) => {
    const volume = volumeAt(view, one);
    const reported = volume && view.volumeOn(NodeID, engineNameOf(volume))?.Description;
    return !reported?.Contents || (isReplaceable(reported.Contents) && !reported.IsUnsettled);
  });
}

/** An update stops a task only once its successor has a node. With constraints that exclude the present one, each would wait for the other. */
export function stopBeforeLeaving(index: MountIndex, service: Service, location: VolumeLocation): OperationInit[] {
  if (!isHeldInVain(index, service, location)) return [];
  const [node, tasks] = [index.view.get('Node', location.NodeID)!, index.tasksOfSlot(service, location.Slot)];
  if (!tasks.some((task) => waitsForVolumeNode(task) && nodesSatisfying([node], task.Spec).length === 0)) return [];
  return tasks
    .filter((task) => task.NodeID === node.ID && isDesiredUp(task))
    .map((task) => updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }));
}

function isHeldInVain(index: MountIndex, service: Service, location: VolumeLocation): boolean {
  if (!isReplaceable(location.Contents?.Kind)) return false;
  const { view } = index;
  const [node, tasks] = [view.get('Node', location.NodeID)!, index.tasksOfSlot(service, location.Slot)];
  if (node.Status?.State !== 'down' && node.Spec?.Availability !== 'drain' && !tasks.some(waitsForVolumeNode))
    return false;
  // A backup or standby copy may be newer than the last report.
  const mayHaveData = (one: VolumeLocation) =>
    one.Contents?.Kind === 'empty'
      ? hasBackupsOrCopies(view, service) && mustNotStartEmpty(view, volumeAt(view, one))
      : !isReplaceable(one.Contents?.Kind);
  if (index.locationsBeside(location).some(mayHaveData)) return false;
  if (tasks.some((task) => task.NodeID === node.ID && dataOfTask(view, task).some(({ isLocal }) => isLocal)))
    return false;
  return nodesSatisfying(view.list('Node'), service.Spec?.TaskTemplate).some(
    (one) => one !== node && isSchedulable(one),
  );
}
