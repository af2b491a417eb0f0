import { serviceProblem } from '../../manager/status/judgement.js';
import { tracksData } from '../../manager/volumes/implicit-mounts.js';
import { hasRun } from '../../manager/volumes/replica-data.js';
import { standbysIn } from '../../manager/volumes/standby.js';
import { abbreviatedList, nodeNameByID } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import type { Service, Task } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { storageOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { backupLabelsOf } from '../volume-data/backups/settings.js';
import {
  latestTasksOf,
  stableNameOf,
  type WritableMount,
  writableMountsOf,
} from '../volume-data/mounts/writable-mounts.js';
import { copiesAskedBy } from '../volume-data/standby/settings.js';
import { isComplete } from '../volume-data/standby/standby-objects.js';

/** Of a service that writes data of which only one node has a copy. Labels that ask for copies or backups do not count: only those that were made. */
export function unprotectedVolumes(
  view: View,
  service: Service,
  saved: ReadonlySet<string>,
  hasSpareNode: boolean,
): Problem | undefined {
  const tasks = service.Spec?.Mode?.Global
    ? [...view.tasksOfService(service.ID)].filter(hasRun)
    : [...latestTasksOf(view, service).values()];
  const mounts = tasks.flatMap((task) =>
    writableMountsOf(view, task)
      .filter((mount) => isLocal(view, task, mount) && !saved.has(`${task.NodeID}/${volumeNameOf(task, mount)}`))
      .map((mount) => ({ ...mount, node: nodeNameByID(view, task.NodeID) })),
  );
  if (mounts.length === 0) return undefined;
  const names = mounts.map(({ kind, source, target }) =>
    kind === 'anonymous' ? `the anonymous volume at ${target}` : source,
  );
  return serviceProblem('volume-unprotected', service, {
    Severity: 'warning',
    Message: `${service.Spec!.Name} has data without a copy or backup`,
    Details: abbreviatedList([...new Set(mounts.map(({ node }, at) => `${names[at]} on ${node}`))]),
    ...advise(view, service, mounts, hasSpareNode),
    Facts: { volumes: [...new Set(mounts.map(({ source }) => source))].join(',') },
  });
}

/** As `NODE/NAME`. A backup that was made once, by hand, protects nothing that is written now. */
export function savedVolumes(view: View): Set<string> {
  const copies = standbysIn(view).filter((copy) => isComplete(copy) && copy.NodeID !== copy.SourceNodeID);
  const backups = [...view.list('VolumeBackup')].filter(
    ({ Location, LastGood }) => Location !== '' && LastGood && !LastGood.IsOnOwnDisk,
  );
  return new Set([
    ...copies.flatMap((copy) => volumeNamesOf(copy).map((name) => `${copy.SourceNodeID}/${name}`)),
    ...backups.flatMap(({ NodeID, Volumes }) => Volumes.map((name) => `${NodeID}/${name}`)),
  ]);
}

function isLocal(view: View, { NodeID }: Task, { kind, source }: WritableMount): boolean {
  const description = view.volumeOn(NodeID, source)?.Description;
  return kind !== 'driver' || !description || storageOf(description) === 'local';
}

function volumeNameOf(task: Task, mount: WritableMount): string {
  if (mount.kind === 'anonymous') return stableNameOf(task, mount);
  return mount.kind === 'directory' ? directoryVolumeName(mount.source) : mount.source;
}

function advise(view: View, service: Service, mounts: readonly WritableMount[], hasSpareNode: boolean) {
  const help = 'in "shoal service update --help"';
  if (service.Spec?.Mode?.Global)
    return { Remedy: `The data of a global service can be backed up: see --volume-backup ${help}.` };
  if (!tracksData(service))
    return { Remedy: 'Copies and backups need a replicated service without --volume-placement ignore.' };
  if (mounts.every(({ kind }) => kind === 'directory'))
    return {
      Remedy: `Unless the data is on shared storage, see --volume-directories, --volume-copies and --volume-backup ${help}.`,
    };
  if (copiesAskedBy(service) > 0 || backupLabelsOf(view, service.Spec))
    return { Remedy: 'Copies or backups are set up, but none with this data is complete yet.' };
  if (!hasSpareNode) return { Remedy: `Set up backups: see --volume-backup ${help}.` };
  return {
    Remedy: 'Set up backups, or keep a standby copy on another node:',
    Command: `shoal service update --volume-copies 1 ${service.Spec!.Name}`,
  };
}
