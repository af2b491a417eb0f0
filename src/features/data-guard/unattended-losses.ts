import { tracksData } from '../../manager/volumes/implicit-mounts.js';
import { hasUnreportedVolumes } from '../../manager/volumes/task-volumes.js';
import { settingOf } from '../../model/defaults/settings.js';
import { nodesSatisfying } from '../../model/node/constraints.js';
import { isGlobal } from '../../model/service/service-mode.js';
import type { Cluster, Service, Task } from '../../model/types.js';
import { hostPathOf, isSystemPath, labelledDirectoriesOf } from '../../model/volume/directories.js';
import type { View } from '../../store/view.js';
import { writableMountsOf } from '../volume-data/mounts/writable-mounts.js';
import { lostAnonymousVolumes } from './anonymous-losses.js';
import { viewAfter } from './data-change.js';
import { findDataLosses } from './find-losses.js';

// What the leader does by itself has no client that could accept a loss. Each function returns why it must not go ahead, as a clause.

/** `cluster`: with the settings under which the tasks are replaced. */
export function lossOfRestart(
  before: View,
  cluster: Cluster,
  service: Service,
  tasks: readonly Task[],
): string | undefined {
  const view = viewAfter(before, [{ Action: 'update', Cluster: cluster }]);
  for (const task of tasks) {
    if (hasUnreportedVolumes(view.get('Node', task.NodeID)))
      return 'its node does not report all volumes, so anonymous ones could be lost';
    const [lost] = lostAnonymousVolumes(view, service, task);
    if (lost)
      return `it would lose the data in its anonymous volume at ${lost.target}. Shoal keeps that volume if the service has --volume-backup or --volume-copies`;
  }
  return otherFiles(view, service, tasks);
}

export function lossOfImageUpdate(view: View, service: Service, Image: string): string | undefined {
  if (settingOf('data-loss', view.cluster()) === 'warn') return undefined;
  const template = service.Spec!.TaskTemplate!;
  const TaskTemplate = { ...template, ContainerSpec: { ...template.ContainerSpec, Image }, ImagePin: null };
  const Service = { ...service, Spec: { ...service.Spec, TaskTemplate } };
  const loss = findDataLosses(view, [{ Action: 'update', Service }]).find(({ remedy }) => remedy);
  return loss && `it must be updated by hand, because ${loss.message}`;
}

function otherFiles(view: View, service: Service, tasks: readonly Task[]): string | undefined {
  const { Mode, Labels, TaskTemplate } = service.Spec!;
  if (isGlobal(Mode) || nodesSatisfying(view.list('Node'), TaskTemplate).length <= 1) return undefined;
  const paths = (TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap((mount) => hostPathOf(mount) ?? []);
  const volumes = tracksData(service) ? [] : tasks.flatMap((task) => writableMountsOf(view, task));
  const isPinned =
    tracksData(service) && settingOf('bind-mount-placement', view.cluster(), service.Spec!.Name) === 'pinned';
  const loose =
    paths.find((path) => !isPinned && !isSystemPath(path) && !labelledDirectoriesOf(Labels).includes(path)) ??
    volumes.find(({ kind }) => kind === 'named')?.source;
  const [nodeID, other] = new Set(tasks.map(({ NodeID }) => NodeID));
  const remedy =
    nodeID && !other ? `. To keep it on its node, give it the placement constraint node.id==${nodeID}` : '';
  return loose && `it could start on another node without the files in ${loose}${remedy}`;
}
