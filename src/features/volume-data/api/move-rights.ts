import type { Caller } from '../../../api/access/caller.js';
import { requireRole } from '../../../api/access/permissions.js';
import { authorizeNestedMounts } from '../../../api/access/project-rules.js';
import { limitedError } from '../../../api/access/volume-rules.js';
import { shownText } from '../../../manager/volumes/shown-text.js';
import { matchesStack } from '../../../model/access/roles.js';
import { ShoalError } from '../../../model/errors.js';
import type { Mount, Volume, VolumeChange, VolumeCopy } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { hostPathOf, isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { ownPlaceOf } from '../../../model/volume/project-mounts.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import { type View, wholeView } from '../../../store/view.js';
import { groupOfVolume, tasksOfGroup } from '../changes/group.js';

/**
 * Plans a move in the whole state. For a caller who is limited to stacks, throws `forbidden` if it would stop a service of others, take a volume of
 * theirs along, or displace one on the target. No message names any of those. `view`: as the caller sees it.
 */
export function planWithinStacks(
  caller: Caller,
  view: View,
  volume: Volume,
  plan: (all: View) => VolumeChange,
): VolumeChange {
  const all = wholeView(view);
  if (caller.stack === '') return plan(all);
  const refusal = () => limitedError(caller, concernsOthers('move'));
  if (!seesGroupOf(view, volume)) throw refusal();
  const change = plan(all);
  const displaces = change.Volumes.some(({ Name }) => isHidden(view, change.ToNodeID, Name));
  if (displaces || !matchesStack(caller.stack, change.Stack)) throw refusal();
  if (change.Rate !== 0)
    throw limitedError(
      caller,
      'it cannot override the transfer rate of the cluster, because other moves wait for its moves',
    );
  return change;
}

/** The same for the promotion of a copy that the caller sees, and for a restore. */
export function planReplacementWithinStacks(
  caller: Caller,
  view: View,
  copy: Pick<VolumeCopy, 'Volumes'>,
  plan: (all: View) => VolumeChange,
  kind = 'promotion',
): VolumeChange {
  let change: VolumeChange;
  try {
    change = plan(wholeView(view));
  } catch (thrown) {
    const namesOthers = thrown instanceof ShoalError && shownText(view, thrown.message, copy) !== thrown.message;
    throw namesOthers ? limitedError(caller, concernsOthers(kind)) : thrown;
  }
  authorizeReplacement(caller, view, change);
  return change;
}

/** Throws `forbidden` if a promotion or a restore would stop a service of others, or replace a volume or a host directory of theirs. `view`: as the caller sees it. */
export function authorizeReplacement(caller: Caller, view: View, change: VolumeChange): void {
  for (const { Alias } of change.Volumes) {
    // A stack's own directory comes back from the trash before the services that mount it.
    const isOwnCopy = change.Kind === 'promotion' && ownPlaceOf(change.Stack, Alias?.Directory ?? '') === 'checkout';
    if (Alias?.Directory) authorizeDirectory(caller, view, Alias.Directory, !isOwnCopy);
  }
  if (caller.stack === '') return;
  const [all, names, nodeIDs] = [wholeView(view), volumeNamesOf(change), [change.FromNodeID, change.ToNodeID]];
  const mounting = nodeIDs.flatMap((id) => (id === '' ? [] : tasksOfGroup(all, id, { names, uses: [] })));
  const isOwn =
    matchesStack(caller.stack, change.Stack) &&
    nodeIDs.every((id) => names.every((name) => !isHidden(view, id, name))) &&
    [...change.Uses, ...mounting].every(
      ({ ServiceName }) => view.byName('Service', ServiceName) || !all.byName('Service', ServiceName),
    );
  if (!isOwn) throw limitedError(caller, concernsOthers(change.Kind));
}

const concernsOthers = (kind: string) =>
  `the ${kind} concerns a service or a volume outside these stacks; ask an admin`;

/** The task of a cancelled move stays on its node, so a cancellation must not hold up a drain that the caller could not end. */
export function authorizeCancellation(caller: Caller, view: View, { Kind, FromNodeID }: VolumeChange): void {
  if (caller.stack === '' || Kind !== 'move' || view.get('Node', FromNodeID)?.Spec?.Availability !== 'drain') return;
  throw limitedError(caller, 'it cannot cancel a move from a node that is drained; ask an admin');
}

/** Whether the caller sees all that a refusal of the move could name: its volumes, their services, and the tasks that mount such a name on any node. */
function seesGroupOf(view: View, volume: Volume): boolean {
  const all = wholeView(view);
  const { names, uses } = groupOfVolume(all, volume.NodeID, nameOfVolume(volume));
  const mounting = [...all.list('Node')].flatMap(({ ID }) => tasksOfGroup(all, ID, { names, uses: [] }));
  return (
    names.every((name) => !isHidden(view, volume.NodeID, name)) &&
    [...uses, ...mounting].every(({ ServiceName }) => view.byName('Service', ServiceName) !== undefined)
  );
}

const isHidden = (view: View, nodeID: string, name: string) =>
  wholeView(view).volumeOn(nodeID, name) !== undefined && view.volumeOn(nodeID, name) === undefined;

/** Throws `forbidden` unless the caller's tasks can write all of the host directory anyway, and no other stack has a part of it. `view`: the caller's. */
function authorizeDirectory(caller: Caller, view: View, directory: string, needsWriter: boolean): void {
  if (caller.role === 'admin') return;
  const action = 'replacing the contents of a host directory';
  const all = wholeView(view);
  const writesAll = (mount: Mount) => {
    const [volume] = all.volumesNamed(mount.Source);
    return !mount.ReadOnly && !mount.VolumeOptions?.Subpath && hostPathOf(mount, volume?.Description) === directory;
  };
  const specs = [...view.list('Service')].flatMap(({ Spec }) => Spec?.TaskTemplate ?? []);
  const writers = specs.filter(({ ContainerSpec }) => ContainerSpec?.Mounts.some(writesAll));
  if (needsWriter && writers.length === 0)
    requireRole(caller, 'admin', `${action} that none of your services mounts writable`);
  for (const { ID, Spec } of all.list('Service'))
    if (!view.get('Service', ID) && hostMountsOf(Spec?.TaskTemplate).some(({ path }) => isPathWithin(path, directory)))
      requireRole(caller, 'admin', `${action} that a service outside your stacks uses`);
  for (const spec of writers) authorizeNestedMounts(caller, view, spec, action);
  // Such a task could put a symbolic link in its place after the node has checked.
  const parents = specs.flatMap(hostMountsOf).filter(({ path }) => path !== directory && isPathWithin(directory, path));
  if (parents.some(({ isWritable }) => isWritable))
    requireRole(caller, 'admin', `${action} whose parent one of your services mounts writable`);
}
