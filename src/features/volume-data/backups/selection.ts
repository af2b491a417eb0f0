import { replicaOf } from '../../../manager/volumes/changes.js';
import { mountsByNode } from '../../../manager/volumes/task-volumes.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { quotePath } from '../../../model/shell-words.js';
import { joinedNames } from '../../../model/text.js';
import type { BackupOrder, ServiceSpec } from '../../../model/types.js';
import { directoryVolumeName, isDirectoryName, parseAnonymousName } from '../../../model/volume/aliases.js';
import { cleanPath, hostPathOf, isPathWithin } from '../../../model/volume/directories.js';
import { type View, wholeView } from '../../../store/view.js';
import { groupOfVolumes } from '../changes/group.js';
import { globalUsers } from './global-services.js';
import { backedUpPathsOf, isHostPathBackup, neededMountsOf } from './host-paths.js';
import { backupLabels } from './labels.js';
import { type BackupSubject, Subjects } from './subjects.js';

// Labels name paths in containers, and nodes need paths in volumes. Services of one stack that share a volume share its settings.

interface VolumeMount {
  spec: ServiceSpec;
  target: string;
  volume: string;
  /** The part of the volume that is mounted, with a leading slash; '' for all of it. */
  subpath: string;
}

/** Which volumes are read directly, and which paths are left out. */
export function backupSelection(view: View, subject: BackupSubject): Pick<BackupOrder, 'Direct' | 'Excluded'> {
  const mounts = mountsOf(view, subject);
  // In an unlisted host path, the settings of one mount do not reach the data that another one needs saved.
  const needed = mounts.filter(
    ({ spec, volume, target }) =>
      backedUpPathsOf(view, spec).map(directoryVolumeName).includes(volume) &&
      neededMountsOf(view, spec).some((one) => one.target === target),
  );
  const isNeeded = (path: string, mount: VolumeMount) =>
    needed.some(
      ({ subpath }) =>
        isPathWithin(subpath, path) || (subpath.length > mount.subpath.length && isPathWithin(path, subpath)),
    );
  const Excluded = mounts.flatMap((mount) =>
    (backupLabels.exclude.read(mount.spec.Labels) ?? [])
      .filter((path) => isInMount(path, mount, mounts))
      .map((path) => mount.subpath + path.slice(mount.target.length))
      .flatMap((path) => (isNeeded(path, mount) ? [] : mount.volume + path)),
  );
  const Direct = subject.Volumes.filter((name) => {
    const all = mounts.filter(({ volume }) => volume === name);
    // The rest of a volume that is mounted in parts may be a database.
    return (
      all.some((mount) => isListed(mount) && (mount.subpath === '' || all.every(isListed))) &&
      needed.every((mount) => mount.subpath === '' || isListed(mount))
    );
  });
  return { Direct, Excluded: [...new Set(Excluded)] };
}

const isListed = ({ spec, target }: VolumeMount) => backupLabels.direct.read(spec.Labels)?.includes(target);

/** For the paths in the service's labels that have no effect. */
export function selectionWarnings(view: View, subject: BackupSubject): string[] {
  const { direct, exclude } = backupLabels;
  const spec = view.byName('Service', subject.ServiceName)?.Spec;
  if (!spec || !(direct.name in spec.Labels || exclude.name in spec.Labels)) return [];
  const subjects = [subject, ...new Subjects(wholeView(view)).ofService(view.byName('Service', spec.Name)!)];
  const mounts = subjects.flatMap((one) => mountsOf(view, one)).filter((mount) => mount.spec.Name === spec.Name);
  const Direct = subjects.flatMap((one) => backupSelection(view, one).Direct);
  const targets = spec.TaskTemplate?.ContainerSpec?.Mounts.map(({ Target }) => cleanPath(Target)) ?? [];
  return [
    ...(direct.read(spec.Labels) ?? [])
      .filter((path) => !mounts.some(({ target, volume }) => target === path && Direct.includes(volume)))
      .map(
        (path) =>
          `${path} in the label ${direct} has no effect: ${spec.Name} mounts no whole volume of the backup there, or a part of it has another mount without that label`,
      ),
    ...(exclude.read(spec.Labels) ?? [])
      .filter((path) => !targets.includes(path) && !mounts.some((mount) => isInMount(path, mount, mounts)))
      .map(
        (path) => `${path} in the label ${exclude} has no effect: in ${spec.Name} it lies in no volume of the backup`,
      ),
  ];
}

/** The sentences that follow the error of a backup whose consistent copy of `volume` is too large. */
export function directBackupOffer(view: View, subject: BackupSubject, volume: string): string {
  const mounts = mountsOf(view, subject).filter((mount) => mount.volume === volume);
  const open = mounts.filter((mount) => !isListed(mount));
  const spec = (open.find(({ subpath }) => subpath === '') ?? open[0])?.spec;
  if (spec === undefined) return '';
  const { direct, exclude } = backupLabels;
  const targets = mounts.filter((mount) => mount.spec === spec).map(({ target }) => target);
  const update = (row: typeof direct) => {
    const paths = [...new Set([...(row.read(spec.Labels) ?? []), ...targets])].join(',');
    const inFile = subject.Stack && ` and add ${row}=${paths} to deploy.labels in the stack file`;
    return `run "shoal service update --detach --${row.flag} ${quotePath(paths)} ${spec.Name}"${inFile}`;
  };
  // A dump would end the backups of the other volumes.
  const dumpAdvice =
    subject.Volumes.length > 1 ? '' : ': if the volume has nothing else, use --volume-backup-command instead';
  return [
    '. A direct backup needs no copy and no pause, but may save a file that is being written half changed, and different files as of different moments.',
    `That suits photos and uploads, not a database${dumpAdvice}. If ${joinedNames(targets, 'or')} has no database,`,
    update(direct) + (isHostPathBackup(subject) ? `. If it needs no backup, ${update(exclude)}` : ''),
  ].join(' ');
}

/** Not if a deeper mount hides the path. */
function isInMount(path: string, { spec, target }: VolumeMount, all: readonly VolumeMount[]): boolean {
  const targets = [
    ...all.filter((one) => one.spec === spec).map((one) => one.target),
    ...(spec.TaskTemplate?.ContainerSpec?.Mounts ?? []).map(({ Target }) => cleanPath(Target)),
  ];
  return isPathWithin(path, target) && !targets.some((one) => one.length > target.length && isPathWithin(path, one));
}

function mountsOf(view: View, { ServiceName, Slot, Stack, NodeID, Volumes }: BackupSubject): VolumeMount[] {
  const global = globalUsers(view, NodeID, Volumes.filter(isDirectoryName)).map(({ Spec }) => ({
    ServiceName: Spec!.Name,
    Slot: 0,
  }));
  const uses = [{ ServiceName, Slot }, ...groupOfVolumes(view, NodeID, Volumes).uses, ...global];
  return [...Map.groupBy(uses, (use) => use.ServiceName)].flatMap(([name, [use]]) => {
    const service = view.byName('Service', name);
    if (!service?.Spec || stackOf(service) !== Stack) return [];
    const spec = service.Spec;
    const mounts = (spec.TaskTemplate?.ContainerSpec?.Mounts ?? []).map((mount) =>
      mountsByNode(view, mount, replicaOf(use!))(NodeID),
    );
    return Volumes.flatMap((volume) => {
      const anonymous = parseAnonymousName(volume);
      if (anonymous?.serviceName === name) return { spec, volume, target: anonymous.target, subpath: '' };
      const root = view.volumeOn(NodeID, volume)?.Description?.Alias?.Directory || `/${volume}`;
      return mounts.flatMap((mount) => {
        const source = hostPathOf(mount, view.volumeOn(NodeID, mount.Source)?.Description);
        const path = cleanPath(`${source ?? mount.Source}/${mount.VolumeOptions?.Subpath ?? ''}`);
        if (isDirectoryName(volume) !== (source !== undefined) || !isPathWithin(path, root)) return [];
        return { spec, volume, target: cleanPath(mount.Target), subpath: path.slice(root.length) };
      });
    });
  });
}
