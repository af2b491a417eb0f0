// The unplaced paths of a service are backed up like the volumes of a global one: on each node, and apart from the data of its replicas. So the restore of
// a database does not take its configuration back too.

import { specsByPath } from '../../../manager/volumes/host-directories.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service, VolumeBackup } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { directoryAlias } from '../mounts/project-directories.js';
import { latestTasksOf } from '../mounts/writable-mounts.js';
import { globalVolumes } from './global-services.js';
import { hasFilesOn, unplacedPathsOf } from './host-paths.js';
import { backupMakesRedundant } from './settings.js';

export const isNodeFiles = ({ ID, ServiceName }: Pick<VolumeBackup, 'ID' | 'ServiceName'>): boolean =>
  ID.startsWith(`${ServiceName}.files.`);

function nodesOf(view: View, service: Service): string[] {
  const ids = service.Spec!.Mode?.Global
    ? globalVolumes(view, service).keys()
    : latestTasksOf(view, service)
        .values()
        .map(({ NodeID }) => NodeID);
  return [...new Set(ids)].filter((id) => view.get('Node', id));
}

/** Whether another service's backup on the node has the path. Of two that would each have the other's, the first by name saves it. */
function isSavedByOther(view: View, { Spec }: Service, nodeID: string, path: string): boolean {
  return specsByPath(view)
    .mounting.entries()
    .some(
      ([outer, specs]) =>
        isPathWithin(path, outer) &&
        specs.some(
          (other) =>
            other.Name !== Spec!.Name &&
            backupMakesRedundant(other, Spec!) &&
            (outer !== path || other.Name < Spec!.Name || !backupMakesRedundant(Spec!, other)) &&
            unplacedPathsOf(view, other).includes(outer) &&
            nodesOf(view, view.byName('Service', other.Name)!).includes(nodeID),
        ),
    );
}

export function nodeFileSubjects(
  view: View,
  service: Service,
): Pick<VolumeBackup, 'ID' | 'Stack' | 'ServiceName' | 'Slot' | 'Volumes' | 'NodeID'>[] {
  const [paths, ServiceName] = [unplacedPathsOf(view, service.Spec), service.Spec!.Name];
  return (paths.length === 0 ? [] : nodesOf(view, service)).flatMap((NodeID) => {
    const Volumes = paths
      .filter((path) => !isSavedByOther(view, service, NodeID, path))
      .map(directoryVolumeName)
      .filter((name) => view.volumeOn(NodeID, name)?.IsGivenUp === false)
      .sort();
    const subject = {
      ID: `${ServiceName}.files.${NodeID}`,
      Stack: stackOf(service),
      ServiceName,
      Slot: 0,
      NodeID,
      Volumes,
    };
    return Volumes.length === 0 ? [] : subject;
  });
}

/** Gives the next unplaced path a `Volume` on a node that has files there. It gets no location, and so decides nothing about tasks. */
export function recordNodeFiles(view: View, random: Random): OperationInit[] {
  for (const service of view.list('Service'))
    for (const path of unplacedPathsOf(view, service.Spec)) {
      const [Name, Stack] = [directoryVolumeName(path), stackOf(service)];
      const NodeID = nodesOf(view, service).find((id) => hasFilesOn(view, id, path) && !view.volumeOn(id, Name));
      if (NodeID === undefined) continue;
      const Labels: Record<string, string> = Stack === '' ? {} : { [stackLabel]: Stack };
      const Description = { Name, Driver: 'local', Scope: 'local', Labels, Alias: directoryAlias(view, path) };
      return [{ Action: 'create', Volume: { ID: newID(random), NodeID, Description, Owner: { Stack } } }];
    }
  return [];
}
