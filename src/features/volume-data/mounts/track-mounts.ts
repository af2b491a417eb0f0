import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { hasOtherMountAt } from '../../../manager/volumes/implicit-mounts.js';
import { dataOfTask, volumeLocationID, writeLocation } from '../../../manager/volumes/replica-data.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service, Task, VolumeAliasInit } from '../../../model/types.js';
import { anonymousVolumeName, directoryVolumeName, slotTemplate } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { managedDirectoriesOf } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { backupLabelsOf } from '../backups/settings.js';
import { copiesAskedBy } from '../standby/settings.js';
import { hasWorkEnded } from '../work/states.js';
import { latestTasksOf, stableNameOf, supportsAliases, writableMountsOf } from './writable-mounts.js';

/** A copy's volume has a prefix too, and is a directory, whose name has at most 255 bytes. */
const nameLength_max = 200;

interface TrackedMount {
  /** As in a `VolumeLocation`. */
  source: string;
  name: string;
  /** Undefined: the engine's volume has that name. */
  Alias: VolumeAliasInit | undefined;
}

/** The next changes that record the managed directories and anonymous volumes of the service's replicas. */
export function trackMounts(view: View, service: Service, newID: () => string): OperationInit[] {
  const directories = managedDirectoriesOf(service.Spec?.Labels);
  const isProtected =
    backupLabelsOf(view, service.Spec) !== undefined || copiesAskedBy(service) > 0 || directories.length > 0;
  return [...latestTasksOf(view, service).values()].flatMap((task) => {
    const hasData = isProtected || task.KeptVolumes || dataOfTask(view, task).some(({ isLocal }) => isLocal);
    if (!hasData || !supportsAliases(view.get('Node', task.NodeID))) return [];
    return trackedMountsOf(view, service, task).flatMap((mount) => trackMount(view, service, task, mount, newID));
  });
}

function trackedMountsOf(view: View, { Spec }: Service, task: Task): TrackedMount[] {
  return writableMountsOf(view, task).flatMap((mount): TrackedMount[] => {
    if (mount.kind === 'directory' && managedDirectoriesOf(Spec?.Labels).includes(mount.source)) {
      const name = directoryVolumeName(mount.source);
      return [{ source: name, name, Alias: { Directory: mount.source } }];
    }
    const name = stableNameOf(task, mount);
    if (mount.kind !== 'anonymous' || task.JobIteration !== null || name.length > nameLength_max) return [];
    if (hasOtherMountAt(Spec?.TaskTemplate, mount.target) || !view.volumeOn(task.NodeID, mount.source)) return [];
    const source = anonymousVolumeName(task.ServiceName, slotTemplate, mount.target);
    return [{ source, name, Alias: mount.source === name ? undefined : { Volume: mount.source } }];
  });
}

function trackMount(
  view: View,
  service: Service,
  task: Task,
  mount: TrackedMount,
  newID: () => string,
): OperationInit[] {
  const { NodeID, ServiceName, Slot, CreatedIndex: index } = task;
  const { source, name: Name, Alias } = mount;
  const replica = { serviceName: ServiceName, slot: Slot };
  const known = view.volumeOn(NodeID, Name);
  if ((view.get('VolumeLocation', volumeLocationID(source, replica))?.TaskIndex ?? -1) >= index) return [];
  if (Alias && known && !known.Description?.Alias) return []; // a real volume has the name, and the task does not use it
  const location = writeLocation(view, { replica, source, nodeID: NodeID, isLocal: true, index });
  const Stack = stackOf(service);
  const Owner = known?.Owner?.ServiceName ? known.Owner : { Stack, ServiceName, Slot };
  const Labels: Record<string, string> = Owner.Stack === '' ? {} : { [stackLabel]: Owner.Stack };
  const Description = Alias ? { Name, Driver: 'local', Scope: 'local', Labels, Alias } : known?.Description;
  if (known === undefined) return [location, { Action: 'create', Volume: { ID: newID(), NodeID, Description, Owner } }];
  const isOtherVolume = (Alias?.Volume ?? '') !== (known.Description?.Alias?.Volume ?? '');
  return [
    location,
    updateIfUnchanged('Volume', { ...known, Description, Owner, IsUnwritten: false, IsGivenUp: false }),
    ...(isOtherVolume ? failReaders(view, NodeID, Name) : []),
  ];
}

/** They would go on reading the volume of the former task. */
function failReaders(view: View, nodeID: string, name: string): OperationInit[] {
  const Err = `a new task has started with an empty anonymous volume in place of ${name}`;
  return [...view.list('VolumeWork')]
    .filter((work) => work.NodeID === nodeID && volumeNamesOf(work).includes(name) && !hasWorkEnded(work.Status))
    .filter(({ Action }) => ['send', 'keep', 'backup'].includes(Action))
    .map((work) => updateIfUnchanged('VolumeWork', { ...work, Status: { ...work.Status, State: 'failed', Err } }));
}
