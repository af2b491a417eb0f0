import { replacesTasks } from '../../manager/reconcile/updates/replaces-tasks.js';
import { anonymousLocationOf, hasOtherMountAt, tracksData } from '../../manager/volumes/implicit-mounts.js';
import { hasNamedSuccessor } from '../../manager/volumes/named-successors.js';
import { contentsOfVolume } from '../../manager/volumes/service-data.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { isStopped } from '../../model/service/downtime.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { volumePlacementLabel, volumePlacementOf } from '../../model/service/local-volumes.js';
import { isJob } from '../../model/service/service-mode.js';
import { quoteShellWord } from '../../model/shell-words.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import { joinedNames } from '../../model/text.js';
import { trash_days } from '../../model/trash.js';
import type { Service, ServiceSpec, Task, VolumeContents, VolumeLocation } from '../../model/types.js';
import { anonymousVolumeName, parseAnonymousName, slotTemplate } from '../../model/volume/aliases.js';
import { cleanPath } from '../../model/volume/directories.js';
import { unpinnedLabel } from '../../model/volume/host-mounts.js';
import {
  imageIdentitiesOf,
  isReplaceable,
  isUnpinnedTarget,
  namedMountAt,
  suitsImage,
} from '../../model/volume/kept-volumes.js';
import { mountsIn } from '../../model/volume/spec-mounts.js';
import { nameOfVolume, requestedDriverOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { backupLabels, optedOut } from '../volume-data/backups/labels.js';
import { isDeletedWithService } from '../volume-data/mounts/retire-volumes.js';
import { hasBackupsOrCopies, isTrackable, volumeAt } from '../volume-data/mounts/track-mounts.js';
import { type WritableMount, writableMountsOf } from '../volume-data/mounts/writable-mounts.js';
import type { DataChange, DataLoss } from './data-change.js';

interface LostVolume {
  /** The trash cannot take it. */
  hasDriver?: boolean;
  target: string;
  /** Undefined if its node has not reported them. */
  contents: VolumeContents | undefined;
}

const mayHaveData = ({ contents }: LostVolume) => !isReplaceable(contents);

const isServing = (task: Task) => task.Status?.State === 'running' && isDesiredUp(task);

/** The anonymous volumes of the task that its successor will not get. `view` and `service`: with the change. */
export function lostAnonymousVolumes(view: View, service: Service, task: Task): LostVolume[] {
  return writableMountsOf(view, task)
    .filter(
      (mount) => mount.kind === 'anonymous' || (mount.kind === 'driver' && !namedMountAt(task.Spec, mount.target)),
    )
    .filter((mount) => !isHandedOn(view, service, task, mount))
    .map(({ kind, source, target }) => ({
      hasDriver: kind === 'driver',
      target,
      contents: contentsOfVolume(view, task, source),
    }))
    .filter(mayHaveData);
}

/** Foresees what volume-data/mounts/ records before the successor is planned. */
function isHandedOn(view: View, service: Service, task: Task, mount: WritableMount): boolean {
  const { Labels, TaskTemplate } = service.Spec!;
  if (namedMountAt(TaskTemplate, mount.target)?.Source === mount.source) return true;
  if (!tracksData(service) || !isTrackable(task, mount)) return false;
  const location = anonymousLocationOf(view, task, mount.target);
  if (hasOtherMountAt(TaskTemplate, mount.target)) return hasNamedSuccessor(view, TaskTemplate, location);
  const Kind = location?.Contents?.Kind ?? contentsOfVolume(view, task, mount.source);
  if (Kind) return suitsImage({ Kind, Images: imageIdentitiesOf(task.Spec) }, TaskTemplate);
  if (hasBackupsOrCopies(view, service) || parseAnonymousName(mount.source)) return true;
  return Boolean(location?.IsKept) && backupLabels.times.read(Labels) !== optedOut;
}

export function anonymousOfUpdate({ before, after }: DataChange, old: Service, next: Service): DataLoss[] {
  const tasks = [...before.tasksOfService(old.ID)].filter(isServing);
  const isOfStoppedReplica = ({ Slot }: VolumeLocation) => !tasks.some((task) => task.Slot === Slot);
  const ofStopped = keptLocationsOf(before, old)
    .filter(isOfStoppedReplica)
    .flatMap((location) => {
      const [{ target }, { Contents }] = [parseAnonymousName(location.Volume)!, location];
      const getsIt = (view: View, { Spec }: Service) =>
        hasOtherMountAt(Spec!.TaskTemplate, target)
          ? hasNamedSuccessor(view, Spec!.TaskTemplate, location)
          : !Contents || suitsImage(Contents, Spec!.TaskTemplate);
      return getsIt(before, old) && !getsIt(after, next) ? { target, contents: Contents?.Kind } : [];
    });
  const ofTasks = tasks.flatMap((task) => lostAnonymousVolumes(after, next, task));
  const endsTasks = ofTasks.length > 0 && (isStopped(next) || replacesTasks(old, next.Spec!));
  return describeLost(next, [...(endsTasks ? ofTasks : []), ...ofStopped.filter(mayHaveData)]);
}

/** The engine deletes a plugin's anonymous volume with its container, and neither the next task nor the trash can take it. */
export function anonymousOfPlugins({ before }: DataChange, { Spec }: Service): DataLoss[] {
  const { Name, Labels } = Spec!;
  const targetsIn = (spec: ServiceSpec | null | undefined) =>
    mountsIn(spec ?? null)
      .filter((mount) => mount.Type === 'volume' && !mount.Source && requestedDriverOf(mount).Driver !== 'local')
      .map(({ Target }) => cleanPath(Target));
  const former = targetsIn(before.byName('Service', Name)?.Spec);
  return targetsIn(Spec)
    .filter(
      (target) => !former.includes(target) && !isUnpinnedTarget(Spec, target) && volumePlacementOf(Labels) !== 'ignore',
    )
    .map((target) => ({
      services: [Name],
      message: `${Name} gets a plugin's volume without a name at ${target}, which is deleted with each task. If its data never matters, set the label ${unpinnedLabel}=${target}`,
      remedy: 'give the mount a source',
    }));
}

/** `moving`: the volumes that go along. */
export function anonymousOfDrain(view: View, nodeID: string, moving: readonly string[]): DataLoss[] {
  const tasks = [...view.tasksOfNode(nodeID)].filter(isServing);
  return [...Map.groupBy(tasks, ({ ServiceID }) => view.get('Service', ServiceID))].flatMap(([service, own]) => {
    if (!service) return [];
    const lost = own.flatMap((task) =>
      lostAnonymousVolumes(view, service, task).filter(
        ({ target }) => !moving.includes(anonymousVolumeName(task.ServiceName, task.Slot, target)),
      ),
    );
    return describeLost(service, lost);
  });
}

/** Its kept volumes wait for a service of its name, so one that is renamed starts empty. */
export function anonymousOfRemoved({ before, after }: DataChange, service: Service): DataLoss[] {
  const { Name, Labels } = service.Spec!;
  if (volumePlacementOf(Labels) === 'ignore') return [];
  const renamed = [...after.list('Service')].find(
    ({ ID, Spec }) => !before.get('Service', ID) && imageNameOf(Spec) === imageNameOf(service.Spec),
  );
  const ofKept = keptLocationsOf(before, service).flatMap((location): DataLoss | [] => {
    const [{ target }, volume] = [parseAnonymousName(location.Volume)!, volumeAt(before, location)];
    if (
      !volume ||
      !isDeletedWithService(location, volume) ||
      !mayHaveData({ target, contents: location.Contents?.Kind })
    )
      return [];
    const [name, node] = [nameOfVolume(volume), nodeNameByID(before, location.NodeID)];
    if (hasOtherMountAt(service.Spec!.TaskTemplate, target)) {
      const message = `the former anonymous volume at ${target} of ${Name} is deleted from ${node} in ${trash_days} days. This does not affect the mount that replaced it`;
      return { services: [Name], message };
    }
    return {
      services: [Name],
      message: `the data in ${target} of ${Name} stays on ${node} for ${trash_days} days, for a new service of that name, and is then deleted. To delete it now, with its older copies: shoal trash empty ${name}`,
      remedy:
        renamed && `deploy ${Name} with a named volume at ${target} before you rename it to ${renamed.Spec!.Name}`,
    };
  });
  const deleted = [...before.tasksOfService(service.ID)]
    .filter((task) => isServing(task) && task.JobIteration === null)
    .flatMap((task) => lostAnonymousVolumes(before, service, task))
    .filter(({ hasDriver, contents }) => hasDriver && (contents === 'data' || contents === 'mixed'));
  const message = `this deletes the data in ${pathsOf(deleted)}, where the tasks of ${Name} have anonymous volumes`;
  return deleted.length > 0 ? [...ofKept, { services: [Name], message, remedy: copyAdvice(Name, deleted) }] : ofKept;
}

const keptLocationsOf = (view: View, { Spec }: Service) =>
  [...view.list('VolumeLocation')].filter(
    ({ IsKept, ServiceName, Volume }) => IsKept && ServiceName === Spec?.Name && parseAnonymousName(Volume),
  );

const pathsOf = (lost: readonly LostVolume[]) =>
  joinedNames([...new Set(lost.map(({ target }) => target))].sort(), 'and');

const copyAdvice = (name: string, lost: readonly LostVolume[]) =>
  `copy it out of each task first: shoal cp ${quoteShellWord(`${name}:${lost[0]!.target}`)} ${name}-data`;

function describeLost(service: Service, all: readonly LostVolume[]): DataLoss[] {
  const { Name, Labels, Mode, TaskTemplate } = service.Spec!;
  const lost = all.filter(({ target }) => !isUnpinnedTarget(service.Spec, target));
  if (lost.length === 0 || volumePlacementOf(Labels) === 'ignore') return [];
  const [services, start] = [[Name], `new tasks of ${Name} start without the data in`];
  if (!tracksData(service) || isJob(Mode) || lost.some(({ contents }) => !contents)) {
    const message =
      `${start} ${pathsOf(lost)}, where the current tasks have anonymous volumes: ` +
      `mount a named volume there to keep data from now on, or set the label ${volumePlacementLabel}=ignore if it does not matter`;
    const isGrave = !isJob(Mode) && lost.some(({ contents }) => contents !== 'unknown');
    return [{ services, message, remedy: isGrave ? copyAdvice(Name, lost) : undefined }];
  }
  return [...Map.groupBy(lost, ({ target }) => target)].map(([Target, volumes]) => {
    const loss = (why: string, remedy: string) => ({
      services,
      message: `${start} ${Target}: ${why}`,
      remedy,
    });
    if (hasOtherMountAt(TaskTemplate, Target))
      return loss(
        'another mount replaces its anonymous volume',
        'leave that mount out, or make it a new named volume that only one replica uses: Shoal copies the data into such a volume',
      );
    if (!volumes.some(({ contents }) => contents === 'mixed'))
      return loss('Shoal cannot keep this anonymous volume', copyAdvice(Name, volumes));
    const slot = (Mode?.Replicated?.Replicas ?? 1) > 1 ? `-${slotTemplate}` : '';
    const mount = quoteShellWord(`source=${Name}${Target.replace(/\W+/g, '-')}${slot},target=${Target}`);
    return loss(
      `the application has changed the old image's files there, and the new image brings its own. If such changes never matter, set the label ${unpinnedLabel}=${Target}`,
      `mount a new named volume there, also in a stack file. It gets the present files, and hides those of new images: shoal service update --mount-add ${mount} ${Name}`,
    );
  });
}
