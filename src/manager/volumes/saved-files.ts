import { stackOf } from '../../model/service/stack-label.js';
import { trashExpiryOf } from '../../model/trash.js';
import type { OperationInit, VolumeReport } from '../../model/types.js';
import {
  isOfSavedFiles,
  savedFilesIn,
  savedFilesLabel,
  savedFilesOf,
  savedVolumeOf,
} from '../../model/volume/saved-files.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';

/** Makes the trash list the files of containers that the node has saved. `rest`: the report without receipts, and without what is still being saved. */
export function followSavedFiles(view: View, NodeID: string, report: VolumeReport, now: string) {
  const names = new Set(report.Volumes.map(({ Name }) => Name));
  const complete = report.Volumes.flatMap((one) => savedFilesIn(one) ?? []).filter((one) =>
    names.has(savedVolumeOf(one)),
  );
  const operations = complete.flatMap((saved): OperationInit | [] => {
    if (view.get('VolumeCopy', saved.copyID)) return [];
    // The labels of a container are its owner's choice, so they do not say whose it is.
    const service = view.get('Service', saved.serviceID) ?? view.get('TrashedObject', saved.serviceID)?.Service;
    const VolumeCopy = {
      ID: saved.copyID,
      Purpose: 'replaced' as const,
      NodeID,
      HeirNodeID: NodeID, // it is no removed volume, which would come back with its stack
      Stack: service ? stackOf(service) : '',
      Volumes: [{ Name: saved.name, Driver: 'local', Labels: { [savedFilesLabel]: JSON.stringify(saved) } }],
      Size: saved.size_bytes,
      StateAt: now,
      ExpiresAt: trashExpiryOf(now),
      Retired: { ServiceName: saved.name.split('.')[0] },
    };
    return { Action: 'create', VolumeCopy };
  });
  // The node has removed them. Without any volumes, its disk may not be mounted.
  for (const copy of report.IsIncomplete || names.size === 0 ? [] : view.list('VolumeCopy')) {
    const saved = copy.NodeID === NodeID && !copy.IsDiscarded && savedFilesOf(copy);
    if (saved && !names.has(savedVolumeOf(saved)))
      operations.push(updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }));
  }
  const shown = new Set(complete.map(savedVolumeOf));
  const Volumes = report.Volumes.filter((one) => !isOfSavedFiles(one) || shown.has(one.Name));
  return { operations, rest: { ...report, Volumes } };
}
