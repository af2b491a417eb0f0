import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { contentsOfVolume } from '../../../manager/volumes/service-data.js';
import { complete } from '../../../model/encoding/codec.js';
import type { OperationInit, Service, Volume, VolumeLocation } from '../../../model/types.js';
import { imageIdentitiesOf } from '../../../model/volume/kept-volumes.js';
import type { View } from '../../../store/view.js';
import { engineNameOf, implicitLocations, type MountPlan, trackMounts, volumeAt } from './track-mounts.js';
import { latestTasksOf } from './writable-mounts.js';

/** The steps that record a service's managed directories and anonymous volumes, in order. All is on record once none returns an operation. */
export function recordingSteps(planning: MountPlan): ((service: Service) => OperationInit[])[] {
  const { view } = planning;
  const withAnonymous = new Set(
    Array.from(view.list('Volume'), ({ Description, Owner }) => Description?.Contents && Owner?.ServiceName),
  );
  const locations = Map.groupBy(implicitLocations(view), ({ ServiceName }) => ServiceName);
  return [
    (service) => trackMounts(planning, service, withAnonymous.has(service.Spec!.Name)),
    (service) => {
      const own = locations.get(service.Spec!.Name);
      return own ? recordContents(view, service, own) : [];
    },
  ];
}

/** Stand-ins for removed services whose tasks still have anonymous volumes: a service may be removed before those are on record. */
export function justRemovedServices(view: View): Service[] {
  const services = new Map<string, Service>();
  for (const { Description, Owner } of view.list('Volume')) {
    const task = view.get('Task', Description?.Anonymous?.TaskID ?? '');
    if (!task || task.Slot === 0 || view.get('Service', task.ServiceID)) continue;
    // The volumes of a takeover that is undone belong to Compose again.
    if (view.get('ComposeTakeover', Owner?.Stack ?? '')?.Err) continue;
    const Spec = { Name: task.ServiceName, Labels: task.ServiceLabels, TaskTemplate: task.Spec };
    services.getOrInsertComputed(task.ServiceID, (ID) => complete('Service', { ID, Spec }));
  }
  return [...services.values()];
}

/** Copies into the locations of the service's anonymous volumes what their nodes have found: a report lasts only as long as a container. */
function recordContents(view: View, service: Service, locations: readonly VolumeLocation[]): OperationInit[] {
  const tasks = latestTasksOf(view, service);
  return locations.flatMap((location): OperationInit | [] => {
    const [task, volume, { ID, Contents: recorded }] = [tasks.get(location.Slot), volumeAt(view, location), location];
    if (!volume || task?.CreatedIndex !== location.TaskIndex || task.NodeID !== location.NodeID) return [];
    const Kind = contentsOfVolume(view, task, engineNameOf(volume));
    if (!Kind || (Kind === 'unknown' && recorded)) return [];
    // It was kept only in doubt, and the engine removes it with its first container.
    if (recorded?.Kind === 'unknown' && Kind === 'image' && !isHandedOn(view, service, volume))
      return { Action: 'remove', Kind: 'VolumeLocation', ID, ExpectedVersion: location.Version?.Index };
    if (!location.IsKept && ['image', 'scratch'].includes(Kind)) return [];
    const Contents = { Kind, Images: imageIdentitiesOf(task.Spec) };
    if (location.IsKept && Kind === recorded?.Kind && Contents.Images.join() === recorded.Images.join()) return [];
    return updateIfUnchanged('VolumeLocation', { ...location, IsKept: true, Contents });
  });
}

const isHandedOn = (view: View, { ID }: Service, volume: Volume) =>
  [...view.tasksOfService(ID)].some((task) =>
    task.KeptVolumes?.Mounts.some(({ Source }) => Source === engineNameOf(volume)),
  );
