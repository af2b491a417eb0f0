import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { hostDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { hasOtherMountAt, tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { writeLocation } from '../../../manager/volumes/replica-data.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { optionLabel } from '../../../model/service/container-options/container-options.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import { isJob } from '../../../model/service/service-mode.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service, ServiceSpec } from '../../../model/types.js';
import { anonymousVolumeName, directoryVolumeName, slotTemplate } from '../../../model/volume/aliases.js';
import { hostPathOf, isPathWithin, isSystemPath } from '../../../model/volume/directories.js';
import { isUnpinnedTarget } from '../../../model/volume/kept-volumes.js';
import { uploadOf } from '../../../model/volume/project-mounts.js';
import { isGeneratedName } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import type { ContainerMount } from '../../../worker/engine/container.js';
import type { ComposeProject, ProjectContainer } from './find-project.js';

export const dataOf = ({ mounts }: ProjectContainer): ContainerMount[] =>
  mounts.filter(({ source, isReadOnly }) => !isReadOnly && !isSystemPath(source));

/** Without what `volumes_from` gives the service, what its owner has unpinned, and a job's anonymous volumes: each run gets new ones. */
export function ownDataOf(view: View, project: ComposeProject, container: ProjectContainer): ContainerMount[] {
  const specOf = ({ serviceName }: ProjectContainer) => view.byName('Service', serviceName)?.Spec;
  const borrows = (one: ProjectContainer) => specOf(one)?.Labels[optionLabel('volumes_from')] !== undefined;
  const lent = borrows(container) ? project.containers.filter((one) => !borrows(one)).flatMap(dataOf) : [];
  return dataOf(container)
    .filter(({ target }) => !isUnpinnedTarget(specOf(container), target))
    .filter(({ source }) => !lent.some((one) => one.source === source))
    .filter(({ source }) => !isGeneratedName(source) || !isJob(specOf(container)?.Mode));
}

/** Whether the service's specification has the mount's data. An uploaded file takes the place of the node's by the rules for project files. */
export function isMountedBy({ Spec }: Service, { source, target }: ContainerMount): boolean {
  const template = Spec!.TaskTemplate!;
  return Boolean(
    uploadOf(template, target)?.isFile ||
      template.ContainerSpec?.Mounts.some((one) => one.Source === source || hostPathOf(one) === source),
  );
}

export const staysAnonymous = ({ Spec }: Service, { source, target }: ContainerMount): boolean =>
  isGeneratedName(source) && !hasOtherMountAt(Spec?.TaskTemplate, target);

/** For `ComposeTakeover.VolumeNames`. */
export function projectVolumeNames(
  stack: string,
  project: ComposeProject,
  specs: readonly ServiceSpec[],
): Record<string, string> {
  const mounted = new Set(project.containers.flatMap(({ mounts }) => mounts.map(({ source }) => source)));
  const pairs = specs
    .flatMap(({ TaskTemplate }) => namedMountsOf(TaskTemplate))
    .filter(({ Source }) => Source.startsWith(`${stack}_`) && !mounted.has(Source))
    .map(({ Source }) => [Source, project.name + Source.slice(stack.length)] as const);
  return Object.fromEntries(pairs.filter(([, name]) => mounted.has(name)));
}

/** Records the container's data as its replica's, as if a task had run with it. That outranks old copies on other nodes. */
export function adoptData(
  view: View,
  project: ComposeProject,
  container: ProjectContainer,
  index: number,
  random: Random,
): OperationInit[] {
  const { serviceName, slot, mounts } = container;
  const service = view.byName('Service', serviceName);
  if (service === undefined || !tracksData(service) || isJob(service.Spec?.Mode)) return [];
  const [NodeID, Stack] = [project.host.node.ID, stackOf(service)];
  const locate = (source: string) =>
    writeLocation(view, { replica: { serviceName, slot }, source, nodeID: NodeID, isLocal: true, index });
  const keep = ({ source, target }: ContainerMount): OperationInit[] => {
    const Name = anonymousVolumeName(serviceName, slot, target);
    const Description = {
      Name,
      Driver: 'local',
      Scope: 'local',
      Labels: { [stackLabel]: Stack },
      Alias: { Volume: source },
    };
    const alias = { NodeID, Description, Owner: { Stack, ServiceName: serviceName, Slot: slot } };
    const known = view.volumeOn(NodeID, Name);
    const location = locate(anonymousVolumeName(serviceName, slotTemplate, target));
    return [
      known
        ? updateIfUnchanged('Volume', { ID: known.ID, Version: known.Version, ...alias })
        : { Action: 'create', Volume: { ID: newID(random), ...alias } },
      { ...location, VolumeLocation: { ...location.VolumeLocation, IsKept: true } },
    ];
  };
  const volumes = localVolumesOf(service.Spec!.TaskTemplate).filter((name) =>
    mounts.some(({ source }) => source === name),
  );
  const directories = hostDirectoriesOf(view, service.Spec).filter(({ path }) =>
    mounts.some(({ source }) => isPathWithin(source, path)),
  );
  return [
    ...[...new Set(volumes), ...directories.map(({ path }) => directoryVolumeName(path))].map(locate),
    ...ownDataOf(view, project, container)
      .filter((mount) => staysAnonymous(service, mount))
      .flatMap(keep),
  ];
}
