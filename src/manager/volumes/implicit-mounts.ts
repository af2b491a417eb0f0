import { complete } from '../../model/encoding/codec.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import { isGlobal } from '../../model/service/service-mode.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import { sourceServiceID } from '../../model/task/one-off.js';
import type { Mount, Service, Task, TaskSpec, Volume, VolumeLocation } from '../../model/types.js';
import {
  anonymousVolumeName,
  directoryVolumeName,
  parseAnonymousName,
  slotTemplate,
} from '../../model/volume/aliases.js';
import { cleanPath } from '../../model/volume/directories.js';
import { isUnpinnedTarget, suitsImage } from '../../model/volume/kept-volumes.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { isUnderWay, replicaOf } from './changes.js';
import { formerNamesFinder } from './former-parents.js';
import { hostDirectoriesOf, specsByPath } from './host-directories.js';
import { hasNamedSuccessor } from './named-successors.js';
import { volumeLocationID } from './replica-data.js';

/** Whether managers record where the service's replicas have their data. */
export const tracksData = ({ Spec }: Service): boolean =>
  !isGlobal(Spec?.Mode) && volumePlacementOf(Spec?.Labels) !== 'ignore';

/** Whether the spec mounts something at `target` that is not an anonymous volume. */
export function hasOtherMountAt(spec: TaskSpec | null | undefined, target: string): boolean {
  const mounts = spec?.ContainerSpec?.Mounts ?? [];
  return mounts.some(
    ({ Type, Source, Target }) => cleanPath(Target) === target && (Type !== 'volume' || Source !== ''),
  );
}

/**
 * By service name: volumes that decide where its tasks run, although its spec has no such names. These are its host directories, without a `Target`,
 * and the anonymous volumes that are kept from one task to the next.
 */
export function implicitMounts(view: View): ReadonlyMap<string, readonly Mount[]> {
  const mounts = new Map<string, Mount[]>();
  const add = (serviceName: string, Source: string, Target = '') => {
    const own = mounts.getOrInsert(serviceName, []);
    if (!own.some((one) => one.Source === Source)) own.push(complete('Mount', { Type: 'volume', Source, Target }));
  };
  const formerNamesOf = formerNamesFinder(view, specsByPath(view).managing);
  for (const { Spec } of view.list('Service'))
    for (const { path } of hostDirectoriesOf(view, Spec))
      for (const name of [directoryVolumeName(path), ...formerNamesOf(Spec!, path)]) add(Spec!.Name, name);
  findAnonymous(view, '', add);
  return mounts;
}

/** The anonymous volumes among one service's `implicitMounts`, without the cost of finding those of all services. */
export function keptMountsOf(view: View, serviceName: string): Mount[] {
  const targets = new Map<string, string>();

  findAnonymous(view, `${serviceName}.`, (_, source, target) => targets.set(source, target));
  return Array.from(targets, ([Source, Target]) => complete('Mount', { Type: 'volume', Source, Target }));
}

/** Only those whose names begin with `prefix`. It may add one several times. */
function findAnonymous(view: View, prefix: string, add: (service: string, source: string, target: string) => void) {
  const addAnonymous = (name: string, stack?: string, location?: VolumeLocation) => {
    if (!name.startsWith(prefix)) return;
    const { serviceName = '', target = '' } = parseAnonymousName(name) ?? {};
    const service = view.byName('Service', serviceName);
    if (service === undefined || !tracksData(service) || (stack !== undefined && stack !== stackOf(service))) return;
    if (isUnpinnedTarget(service.Spec, target)) return;
    const spec = service.Spec?.TaskTemplate;
    if (!hasOtherMountAt(spec, target) || hasNamedSuccessor(view, spec, location))
      add(serviceName, anonymousVolumeName(serviceName, slotTemplate, target), target);
  };
  const located = new Set<Volume | undefined>();
  for (const location of view.list('VolumeLocation')) {
    const { Volume: source, Slot, NodeID, IsKept } = location;
    if (!source.startsWith(prefix)) continue;
    const volume = view.volumeOn(NodeID, source.replace(slotTemplate, String(Slot)));
    if (IsKept) addAnonymous(source, volume?.Owner?.Stack, location);
    located.add(volume);
  }
  // What is restored before its service has run has no location yet.
  for (const volume of view.list('Volume'))
    if (!volume.Description?.Alias && !volume.IsGivenUp && !located.has(volume))
      addAnonymous(nameOfVolume(volume), volume.Owner?.Stack ?? '');
  for (const change of view.list('VolumeChange'))
    if (isUnderWay(change)) for (const { Name } of change.Volumes) addAnonymous(Name, change.Stack);
}

/** For `Task.KeptVolumes`. `implicit`: the implicit mounts of its service. */
export function keptVolumesOf(view: View, task: Task, implicit: readonly Mount[]): Mount[] {
  const stack = view.get('Service', sourceServiceID(task))?.Spec?.Labels[stackLabel] ?? '';
  const VolumeOptions = stack === '' ? null : { Labels: { [stackLabel]: stack } };
  return implicit
    .filter(({ Target }) => Target !== '' && takesKeptVolume(view, task, Target))
    .flatMap((mount) => {
      const name = anonymousVolumeName(task.ServiceName, task.Slot, mount.Target);
      const volume = view.volumeOn(task.NodeID, name);
      // A service of this name in another stack may have left it.
      if (volume && !volume.IsUnwritten && volume.Owner?.Stack !== stack) return [];
      return complete('Mount', { ...mount, VolumeOptions, Source: volume?.Description?.Alias?.Volume || name });
    });
}

/** The same for a global service. Until its spec changes, a task takes back what the one before it has left in the trash, so a crash loop leaves no more. */
export function leftoversFor(view: View, { ServiceID, NodeID }: Pick<Task, 'ServiceID' | 'NodeID'>): Mount[] {
  const service = view.get('Service', ServiceID);
  if (!service?.Spec?.Mode?.Global) return [];
  const mounts = new Map<string, Mount>();
  for (const { Retired, IsDiscarded, Volumes, Stack, ...copy } of view.list('VolumeCopy')) {
    if (!Retired?.IsHeld || IsDiscarded || copy.NodeID !== NodeID || Retired.ServiceName !== service.Spec.Name)
      continue;
    const [Source, Target] = [Volumes[0]!.Name, Volumes[0]!.Anonymous?.Target];
    if (Target && Retired.TaskIndex > service.SpecVersion && Stack === stackOf(service))
      mounts.set(Target, complete('Mount', { Type: 'volume', Source, Target: cleanPath(Target) }));
  }
  return [...mounts.values()];
}

/** Of the replica's anonymous volume at `target`. */
export function anonymousLocationOf(view: View, task: Task, target: string): VolumeLocation | undefined {
  const source = anonymousVolumeName(task.ServiceName, slotTemplate, target);
  return view.get('VolumeLocation', volumeLocationID(source, replicaOf(task)));
}

function takesKeptVolume(view: View, task: Task, target: string): boolean {
  const location = anonymousLocationOf(view, task, target);
  if (hasOtherMountAt(task.Spec, target))
    return !task.OneOff && location?.NodeID === task.NodeID && hasNamedSuccessor(view, task.Spec, location);
  if (location?.NodeID) return !location.Contents || suitsImage(location.Contents, task.Spec);
  const [name, source] = [task.Slot, slotTemplate].map((slot) => anonymousVolumeName(task.ServiceName, slot, target));
  if (view.volumeOn(task.NodeID, name!)?.IsGivenUp === false) return true; // it was restored
  // Where contents decide, what other replicas keep says nothing about this one.
  return ![...view.list('VolumeLocation')].some(({ Volume, Contents }) => Contents && Volume === source);
}
