import { imageNames, imagesOnlyOn } from '../../manager/images/spare-nodes.js';
import { deferredNodeOf, isUnderWay, replicaOf } from '../../manager/volumes/changes.js';
import { managedDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { anonymousLocationOf, tracksData } from '../../manager/volumes/implicit-mounts.js';
import { isStillMounted } from '../../manager/volumes/lost-data.js';
import { dataOnlyOn, outlastsNode } from '../../manager/volumes/rejoined-nodes.js';
import { currentData, dataOfTask, volumeLocationID } from '../../manager/volumes/replica-data.js';
import { withHostPaths } from '../../manager/volumes/shown-text.js';
import { abbreviatedList, nodeDisplayName, nodeNameByID, nodeReference } from '../../model/node/node-names.js';
import { volumePlacementLabel } from '../../model/service/local-volumes.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Node, Task } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { isReplaceable } from '../../model/volume/kept-volumes.js';
import type { View } from '../../store/view.js';
import { groupsOn, replicaName } from '../volume-data/changes/group.js';
import { unmanagedDirectoriesOf } from '../volume-data/mounts/aliased-volumes.js';
import { inclusionAdvice } from '../volume-data/mounts/host-files.js';
import { leftOutWarning } from '../volume-data/mounts/left-out.js';
import { writableMountsOf } from '../volume-data/mounts/writable-mounts.js';
import { anonymousOfDrain } from './anonymous-losses.js';
import type { DataChange, DataLoss } from './data-change.js';

/** What a node's drain or removal costs. `movesVolumes`: see `findDataLosses`. */
export function lossesOfNode({ before, after }: DataChange, node: Node, movesVolumes?: boolean): DataLoss[] {
  const next = after.get('Node', node.ID);
  if (next === undefined) return [...lossesOfRemoval(before, node), ...imagesOfRemoval(before, node)];
  if (next.Spec?.Availability !== 'drain') return [];
  const moves = [...after.list('VolumeChange')].filter(
    (one) => isUnderWay(one) && !one.IsCancelled && one.FromNodeID === node.ID,
  );
  const messages =
    movesVolumes === undefined ? stayingData(before, node) : movesVolumes ? leftOutOfDrain(before, node.ID) : [];
  return [
    ...anonymousOfDrain(before, node.ID, moves.flatMap(volumeNamesOf)),
    ...messages.map((message) => ({ services: [], message })),
  ];
}

/** If tasks would stop for data that could go along. */
function stayingData(view: View, node: Node): string[] {
  const hasData = (task: Task, spec = view.get('Service', task.ServiceID)?.Spec) =>
    spec?.Labels[volumePlacementLabel.name] !== 'keep' &&
    (dataOfTask(view, task).some(({ isLocal }) => isLocal) ||
      managedDirectoriesOf(view, spec).length > 0 ||
      writableMountsOf(view, task).some(({ target }) => anonymousLocationOf(view, task, target)?.IsKept));
  const services = [...view.tasksOfNode(node.ID)]
    .filter((task) => isDesiredUp(task) && deferredNodeOf(view, replicaOf(task)) !== node.ID && hasData(task))
    .map(({ ServiceName }) => ServiceName);
  if (services.length === 0) return [];
  const [names, name] = [abbreviatedList([...new Set(services)].sort()), nodeDisplayName(node)];
  return [
    `this moves no data: the volumes of ${names} stay on ${name}. To move the volumes too: shoal node drain ${nodeReference(view, node)}`,
  ];
}

/** For the tasks that no move takes along. Anonymous volumes have a warning of their own, and shared storage is not left behind. */
export function leftOutOfDrain(view: View, nodeID: string): string[] {
  const grouped = new Set(groupsOn(view, nodeID).flatMap(({ uses }) => uses.map(replicaName)));
  const tasks = [...view.tasksOfNode(nodeID)].filter(
    (task) => isDesiredUp(task) && !task.OneOff && !grouped.has(replicaName(task)),
  );
  const warnings = tasks.flatMap((task) => {
    const { ServiceName: Name, ServiceLabels: Labels } = task;
    const pinning = unmanagedDirectoriesOf(view, Name);
    if (pinning.length > 0)
      return `${Name} stops, and waits for ${nodeNameByID(view, nodeID)}, which has its data in ${abbreviatedList(pinning)}; to let ${pinning[0]} move, ${inclusionAdvice(view, pinning[0]!)}`;
    const service = view.byName('Service', Name);
    // Its other host paths are files, shared, or declared disposable.
    const isPlacedByPaths = service && tracksData(service);
    return writableMountsOf(view, task)
      .filter(({ kind }) => kind === 'named' || (kind === 'directory' && !isPlacedByPaths))
      .map((mount) => leftOutWarning('the drain', { Name, Labels }, mount));
  });
  return [...new Set(warnings)];
}

function imagesOfRemoval(view: View, node: Node): DataLoss[] {
  const [images, name] = [imagesOnlyOn(view, node), nodeDisplayName(node)];
  if (images.length === 0) return [];
  const first = node.Status?.State === 'ready' ? 'copy it first' : `bring ${name} back, and copy it`;
  return [
    {
      services: [],
      message: `${name} has the only available copy of ${imageNames(images)}, which no registry provides: new tasks and rollbacks that need it are rejected`,
      remedy: `${first}: shoal node drain ${nodeReference(view, node)}`,
    },
  ];
}

function lossesOfRemoval(view: View, node: Node): DataLoss[] {
  const name = node.Description?.Hostname || node.ID;
  const own = [...currentData(view).values()].filter(({ nodeID }) => nodeID === node.ID);
  const first = node.Status?.State === 'ready' ? 'move it first' : `bring ${name} back, and move it`;
  return [...dataOnlyOn(view, node.ID)].map(([volume, services]) => {
    const uses = own.filter(({ source }) => source === volume);
    const isAwaited = uses.some((data) => outlastsNode(view, data));
    const path = view.volumeOn(node.ID, volume)?.Description?.Alias?.Directory;
    if (path && !isAwaited)
      return {
        services,
        message: `the directory ${path} of ${services.join(', ')} stays behind on ${name}: tasks wait until another node has it`,
      };
    const effect = isAwaited
      ? 'tasks wait until you recover it from a copy or a backup, as shoal status shows'
      : 'tasks on other nodes start with an empty volume, or with an older one on their node';
    const isNeeded = uses.some(
      (data) =>
        view.byName('Service', data.replica.serviceName) &&
        isStillMounted(view, data) &&
        !isReplaceable(view.get('VolumeLocation', volumeLocationID(data.source, data.replica))?.Contents?.Kind),
    );
    return {
      services,
      message: `the volume ${withHostPaths(view, volume)} of ${services.join(', ')} stays behind on ${name}: ${effect}`,
      remedy: isNeeded && !isAwaited ? `${first}: shoal node drain ${nodeReference(view, node)}` : undefined,
    };
  });
}
