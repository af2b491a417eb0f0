import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { currentData, writeLocation } from '../../../manager/volumes/replica-data.js';
import { contentsOfVolume, futureTask } from '../../../manager/volumes/service-data.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { isSharedByHand } from '../../../manager/volumes/unfit-nodes.js';
import { isRehearsal, recoveryLabels } from '../../../model/recovery.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { LostData, OperationInit, Recovery, Service, ServiceSpec, Task } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { hostMountsOf, isUnpinned } from '../../../model/volume/host-mounts.js';
import { isReplaceable } from '../../../model/volume/kept-volumes.js';
import { isExternalVolume } from '../../../model/volume/requests.js';
import type { View } from '../../../store/view.js';
import { apartText, pathsSavedApart } from '../backups/host-paths.js';
import { backupLabels, optedOut } from '../backups/labels.js';
import { isUnmanagedDirectory, labelledDirectory } from '../mounts/aliased-volumes.js';
import { leftOutMounts } from '../mounts/left-out.js';
import { writableMountsOf } from '../mounts/writable-mounts.js';
import { isStillLost, replacementOf } from './progress.js';

/** Holds the services that nothing else keeps from starting on an empty mount, or on data of different moments; or, in a rehearsal, on the real cluster's network storage. */
export function holdUnsafeServices(view: View, { Data }: Recovery): OperationInit[] {
  return [...view.list('Service')].flatMap((service) => {
    const spec = service.Spec!;
    const NodeID = [...view.tasksOfService(service.ID)].findLast((task) => task.NodeID !== '')?.NodeID ?? '';
    const task = { ...futureTask(spec, 1), NodeID };
    const apart = pathsSavedApart(view, spec);
    const reasons = [
      ...leftOutReasons(view, spec, task, Data),
      ...volumeReasons(view, task, Data),
      ...globalReasons(view, spec, task, Data),
      ...anonymousReasons(view, service),
    ];
    if (reasons.length === 0 && apart.length > 0) reasons.push(apartText(apart));
    const Labels = { ...spec.Labels, [recoveryLabels.hold.name]: [...new Set(reasons)].join('; ') };
    return reasons.length === 0 ? [] : updateIfUnchanged('Service', { ...service, Spec: { ...spec, Labels } });
  });
}

function leftOutReasons(view: View, spec: ServiceSpec, task: Task, lost: readonly LostData[]): string[] {
  const names = [
    ...managedDirectoriesOf(view, spec).map(directoryVolumeName),
    ...lost.flatMap(({ Services, Volumes }) => (Services.includes(spec.Name) ? Volumes : [])),
  ].filter((name) => [...view.volumesNamed(name)].length > 0);
  const mayBeEmpty = (target: string) =>
    isGlobal(spec.Mode) || hostMountsOf(task.Spec).some((mount) => mount.target === target && isUnpinned(spec, mount));
  return leftOutMounts(view, task, names).flatMap(({ kind, source, target }) => {
    if (kind === 'driver' && isRehearsal(view.cluster())) return `the real cluster may be using the volume ${source}`;
    return kind === 'directory' && (isRehearsal(view.cluster()) || !mayBeEmpty(target))
      ? `the host path ${source} has no backup`
      : [];
  });
}

/** The engine would create these empty: what a service has gained since its snapshot, and volumes whose options only the lost nodes had. */
function volumeReasons(view: View, task: Task, lost: readonly LostData[]): string[] {
  const unsaved = lost
    .filter(({ Services, Snapshot }) => Services.includes(task.ServiceName) && Snapshot?.IsDump === false)
    .flatMap(({ Volumes, Snapshot }) => Volumes.filter((name) => !Snapshot!.Volumes.includes(name)));
  const madeByHand = namedMountsOf(task.Spec).filter(
    (mount) => isSharedByHand(view, mount) && !isExternalVolume(mount, task.ServiceLabels),
  );
  return [
    ...unsaved.map((name) => `its snapshot lacks ${labelledDirectory(view, name) ?? name}`),
    ...madeByHand.map(({ Source }) => `the volume ${Source} was created by hand, with a driver or options`),
  ];
}

/** Placement makes no global task wait for data. It would also create, empty, a volume that is yet to be restored for another service. */
function globalReasons(view: View, spec: ServiceSpec, task: Task, lost: readonly LostData[]): string[] {
  if (!isGlobal(spec.Mode)) return [];
  const unsaved = backupLabels.times.read(spec.Labels) === optedOut ? [] : leftOutMounts(view, task, []);
  const restored = lost.flatMap(({ Snapshot }) => Snapshot?.Volumes ?? []);
  const reasonFor = (what: string, name: string, target: string) => {
    if (restored.includes(name)) return `${what} must be restored first`;
    return unsaved.some((one) => one.target === target && one.kind !== 'driver') ? `${what} has no backup` : [];
  };
  return [
    ...namedMountsOf(task.Spec)
      .filter((mount) => !isExternalVolume(mount, spec.Labels))
      .flatMap(({ Source, Target }) => reasonFor(`the volume ${Source}`, Source, cleanPath(Target))),
    ...hostMountsOf(task.Spec)
      .filter((mount) => !isUnpinned(spec, mount))
      .flatMap(({ path, target }) => reasonFor(`the host path ${path}`, directoryVolumeName(path), target)),
  ];
}

/** Only its tasks show which anonymous volumes a global service has. */
function anonymousReasons(view: View, { ID, Spec }: Service): string[] {
  const { Mode, Labels } = Spec!;
  if (!Mode?.Global || backupLabels.times.read(Labels) === optedOut) return [];
  return [...view.tasksOfService(ID)].filter(isDesiredUp).flatMap((task) =>
    writableMountsOf(view, task)
      .filter(({ kind, source }) => kind === 'anonymous' && !isReplaceable(contentsOfVolume(view, task, source)))
      .map(({ target }) => `the anonymous volume at ${target} has no backup`),
  );
}

/** A directory without a backup belongs on the machine that has its services' volumes, or else on the replacement of its node. The owner provides it there. */
export function relocateDirectories(view: View, { Nodes, Data }: Recovery): OperationInit[] {
  const all = [...currentData(view).values()];
  const waiting = Data.filter((data) => isStillLost(view, data)).flatMap(({ Services }) => Services);
  const isUp = (nodeID: string) => view.get('Node', nodeID)?.Status?.State === 'ready';
  return all.flatMap((data) => {
    const lost = Nodes.find(({ ID, IsReplaced }) => IsReplaced && ID === data.nodeID);
    if (!lost || isUp(lost.ID) || !isUnmanagedDirectory(view, data.source)) return [];
    const users = all
      .filter(({ source, nodeID }) => source === data.source && nodeID === lost.ID)
      .map(({ replica }) => replica);
    if (users.some(({ serviceName }) => waiting.includes(serviceName))) return [];
    const restored = all.find(
      ({ replica, nodeID }) => isUp(nodeID) && users.some((one) => isDeepStrictEqual(one, replica)),
    );
    const nodeID = restored?.nodeID ?? replacementOf(view, lost)?.ID;
    return nodeID ? writeLocation(view, { ...data, nodeID }) : [];
  });
}
