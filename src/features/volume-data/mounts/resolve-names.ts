import { mountedNamesOf } from '../../../api/volumes/mounted-names.js';
import { ShoalError } from '../../../model/errors.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import type { ServiceSpec } from '../../../model/types.js';
import { directoryVolumeName, dumpName, parseAnonymousName } from '../../../model/volume/aliases.js';
import {
  cleanPath,
  hostPathOf,
  managedDirectoriesOf,
  volumeDirectoriesLabel,
} from '../../../model/volume/directories.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { Subjects } from '../backups/subjects.js';

/** Whether the name is that of the service's dump, or of one of its directories or anonymous volumes. */
export function hasImplicitName({ Name, Labels }: ServiceSpec, name: string): boolean {
  const names = [dumpName(Name), ...managedDirectoriesOf(Labels).map(directoryVolumeName)];
  return names.includes(name) || parseAnonymousName(name)?.serviceName === Name;
}

/** The name under which Shoal has the data of a volume, a host directory or a service. A volume's name goes first. `view`: the caller's. */
export function volumeNameFor(view: View, reference: string): string {
  const specs = [...view.list('Service')].flatMap(({ Spec }) => Spec ?? []);
  const [volume] = view.volumesNamed(reference);
  const mounted = specs.flatMap((spec) => mountedNamesOf(view, spec)).find((names) => names.includes(reference));
  const isPath = reference.startsWith('/');
  const path = isPath ? cleanPath(reference) : mounted && hostPathOf(mounted.mount, volume?.Description);
  if (path && specs.some(({ Labels }) => managedDirectoriesOf(Labels).includes(path))) return directoryVolumeName(path);
  if (isPath) throw new ShoalError('not-found', `no service has ${path} in its label ${volumeDirectoriesLabel}`);
  if (volume !== undefined) {
    const alias = [...view.volumesOfNode(volume.NodeID)].find((one) => one.Description?.Alias?.Volume === reference);
    return nameOfVolume(alias ?? volume);
  }
  const service = mounted ? undefined : view.byName('Service', reference);
  if (service === undefined) return reference;
  const [first] = new Subjects(view.all ?? view).ofService(service).flatMap(({ Volumes }) => Volumes);
  const [directory] = managedDirectoriesOf(service.Spec?.Labels).map(directoryVolumeName);
  return first ?? directory ?? localVolumesOf(service.Spec?.TaskTemplate ?? null)[0] ?? dumpName(reference);
}
