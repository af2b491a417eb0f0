import { replicaOf } from '../../manager/volumes/changes.js';
import { hostDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { currentData, hasRun, volumeOfData } from '../../manager/volumes/replica-data.js';
import { abbreviatedList, nodeNameByID } from '../../model/node/node-names.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Mount, Service, Task, VolumeLocation } from '../../model/types.js';
import { directoryVolumeName, parseAnonymousName } from '../../model/volume/aliases.js';
import { cleanPath, hostPathOf, isPathWithin } from '../../model/volume/directories.js';
import { isUnpinnedTarget } from '../../model/volume/kept-volumes.js';
import { projectPathOf } from '../../model/volume/project-mounts.js';
import { isSameDriver } from '../../model/volume/requests.js';
import { mountAt, mountsIn } from '../../model/volume/spec-mounts.js';
import { isNamedVolume, nameOfVolume, requestedDriverOf, storageOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import type { DataChange, DataLoss } from './data-change.js';

/** The name of a volume, or a host path. */
export const sourceOfMount = (mount: Mount): string => hostPathOf(mount) ?? mount.Source;

/** The named volumes and host directories that tasks have written to, and that their successors will not have. */
export function mountLosses({ before, after }: DataChange, old: Service, next: Service): DataLoss[] {
  const { Name, Labels } = next.Spec!;
  if (volumePlacementOf(Labels) === 'ignore') return [];
  return mountsIn(old.Spec).flatMap((mount): DataLoss | [] => {
    const [Source, Target] = [sourceOfMount(mount), cleanPath(mount.Target)];
    if (mount.ReadOnly || Source === '' || isUnpinnedTarget(next.Spec, Target)) return [];
    const isSame = (one: Mount) => hasSameData(one, mount) && subpathOf(one) === subpathOf(mount);
    const successor = mountAt(next.Spec, Target);
    if (successor && isSame(successor)) return [];
    const path = projectPathOf(old.Spec!.Labels, Target);
    // The same relative path has another source if the project has moved.
    const written = path && path !== projectPathOf(Labels, Target) ? path : Source;
    const same = mountsIn(next.Spec).filter(isSame);
    const moved = same.find((one) => !mountAt(old.Spec, cleanPath(one.Target))) ?? same[0];
    if (moved) {
      if (nodesWithData(before, old, mount).length === 0) return [];
      const message = `new tasks of ${Name} have the data of ${Source} in ${moved.Target}, and no longer in ${Target}`;
      // After a typo in the target, the program writes into its container. Another mount at the old path shows intent.
      const remedy = `leave ${written} mounted at ${Target}, unless the program uses ${cleanPath(moved.Target)}`;
      return { services: [Name], message, remedy: successor ? undefined : remedy };
    }
    const reachesIt = (one: Mount) =>
      isSame(one) || (!one.ReadOnly && hostPathOf(mount) && isPathWithin(Source, hostPathOf(one) ?? '-'));
    if (!successor && [...after.list('Service')].flatMap(({ Spec }) => mountsIn(Spec)).some(reachesIt)) return [];
    const nodeIDs = nodesWithData(before, old, mount);
    if (nodeIDs.length === 0) return [];
    const nodes = abbreviatedList([...new Set(nodeIDs)].map((id) => nodeNameByID(before, id)));
    const instead = successor && sourceOfMount(successor);
    const message = `new tasks of ${Name} start without the data in ${Target}: it stays in ${Source} on ${nodes}${instead ? `, and they get ${instead}` : ''}`;
    const hint = hostPathOf(mount) ? '' : `; in a stack file, give the volume "name: ${Source}"`;
    return { services: [Name], message, remedy: `leave ${written} mounted at ${Target}${hint}` };
  });
}

/** The data of a removed service of the same name that nothing mounts. Names are reused for unrelated services, so only a replaced project directory stops a command. */
export function lossesOfCreated({ before, after }: DataChange, service: Service): DataLoss[] {
  const { Name, Labels } = service.Spec!;
  if (volumePlacementOf(Labels) === 'ignore') return [];
  return [...currentData(before).values()]
    .flatMap((data): DataLoss | [] => {
      if (data.replica.serviceName !== Name || !data.isLocal || parseAnonymousName(data.source)) return [];
      const volume = volumeOfData(before, data);
      if (!volume || volume.IsMissing || volume.IsGivenUp || !before.get('Node', data.nodeID)) return [];
      if ((volume.Owner?.Stack || stackOf(service)) !== stackOf(service)) return [];
      const { Directory, ProjectPath } = volume.Description?.Alias ?? {};
      const hasIt = (other: Service) =>
        mountsIn(other.Spec).some((mount) =>
          [Directory || data.source, nameOfVolume(volume)].includes(sourceOfMount(mount)),
        ) || hostDirectoriesOf(after, other.Spec!).some(({ path }) => path === Directory);
      if ([...after.list('Service')].some(hasIt)) return [];
      const message = `${Name} starts without the data of the removed service of that name: it stays in ${ProjectPath || Directory || nameOfVolume(volume)} on ${nodeNameByID(before, data.nodeID)}. To use it, mount it again`;
      const former = before
        .get('StackProject', stackOf(service))
        ?.Mounts.find((one) => one.Service === Name && one.Path && one.Source === Directory);
      if (!former || !mountAt(service.Spec, former.Target)) return { services: [Name], message };
      return { services: [Name], message, remedy: `mount ${former.Path} at ${former.Target}` };
    })
    .filter((loss, at, all) => all.findIndex(({ message }) => message === loss.message) === at);
}

/** The name of a volume says nothing about the export of a file server that its options name. */
function hasSameData(a: Mount, b: Mount): boolean {
  const driver = requestedDriverOf(a);
  const isExport = driver.Driver === 'local' && storageOf(driver) === 'shared';
  return sourceOfMount(a) === sourceOfMount(b) || (isExport && isSameDriver(driver, requestedDriverOf(b)));
}

const subpathOf = ({ VolumeOptions }: Mount) => VolumeOptions?.Subpath ?? '';

/** Where tasks of the service have run with the mount, if it has data. */
export function nodesWithData(view: View, { ID, Spec }: Service, mount: Mount): string[] {
  const path = hostPathOf(mount);
  const directory =
    path && hostDirectoriesOf(view, { ...Spec!, Mode: null }).find((one) => isPathWithin(path, one.path));
  if (path ? !directory : !isNamedVolume(mount)) return [];
  const source = directory ? directoryVolumeName(directory.path) : mount.Source;
  const users = [
    ...[...view.tasksOfService(ID)].filter(
      (task) =>
        hasRun(task) && task.Spec?.ContainerSpec?.Mounts.some((one) => sourceOfMount(one) === sourceOfMount(mount)),
    ),
    ...[...view.list('VolumeLocation')].filter((one) => one.ServiceName === Spec!.Name && one.Volume === source),
  ];
  const hasData = (user: Task | VolumeLocation) => {
    const volume = volumeOfData(view, { replica: replicaOf(user), source, nodeID: user.NodeID });
    return volume && !volume.IsMissing && !volume.IsGivenUp && storageOf(volume.Description!) !== 'memory';
  };
  return users
    .filter((user) => view.get('Node', user.NodeID) && (directory || hasData(user)))
    .map(({ NodeID }) => NodeID);
}
