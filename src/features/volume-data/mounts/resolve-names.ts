import { mountedNamesOf } from '../../../api/volumes/mounted-names.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import type { ServiceSpec } from '../../../model/types.js';
import { directoryVolumeName, dumpName, parseAnonymousName } from '../../../model/volume/aliases.js';
import { hostPathOf } from '../../../model/volume/directories.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { Subjects } from '../backups/subjects.js';
import { savedPathsOf } from './aliased-volumes.js';

/** Whether the name is that of the service's dump, or of one of its directories or anonymous volumes. */
export function hasImplicitName(view: View, spec: ServiceSpec, name: string): boolean {
  const { Name } = spec;
  const names = [dumpName(Name), ...savedPathsOf(view, spec).map(directoryVolumeName)];
  return names.includes(name) || parseAnonymousName(name)?.serviceName === Name;
}

/** The name under which Shoal has the data of a volume or a service. A volume's name goes first, and a given `repository` may have any. `view`: the caller's. */
export function volumeNameFor(view: View, reference: string, repository = ''): string {
  const specs = [...view.list('Service')].flatMap(({ Spec }) => Spec ?? []);
  const [volume] = view.volumesNamed(reference);
  const mounted = specs.flatMap((spec) => mountedNamesOf(view, spec)).find((names) => names.includes(reference));
  const path = mounted && hostPathOf(mounted.mount, volume?.Description);
  if (path && specs.some((spec) => savedPathsOf(view, spec).includes(path))) return directoryVolumeName(path);
  if (volume !== undefined) {
    const alias = [...view.volumesOfNode(volume.NodeID)].find((one) => one.Description?.Alias?.Volume === reference);
    return nameOfVolume(alias ?? volume);
  }
  const service = mounted || repository ? undefined : view.byName('Service', reference);
  if (service === undefined) return reference;
  const [first] = new Subjects(view.all ?? view).ofService(service).flatMap(({ Volumes }) => Volumes);
  const [directory] = savedPathsOf(view, service.Spec).map(directoryVolumeName);
  return first ?? directory ?? localVolumesOf(service.Spec?.TaskTemplate ?? null)[0] ?? dumpName(reference);
}
