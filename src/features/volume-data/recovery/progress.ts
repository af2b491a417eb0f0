import { isNodeUp } from '../../../manager/status/service-slots.js';
import { isUnderWay } from '../../../manager/volumes/changes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf } from '../../../model/errors.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import type { LostData, LostDataState, LostNode, Node, Recovery, VolumeChange } from '../../../model/types.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { describeMove } from '../api/describe-move.js';
import { historiesOfSnapshot } from '../backups/history.js';
import { usesOfPath } from '../changes/group.js';
import { planRestore } from '../changes/plan-replacement.js';
import { isUnmanagedDirectory } from '../mounts/aliased-volumes.js';

export const recoveryID = 'recovery';

interface Progress {
  State: LostDataState;
  Message: string;
  /** The restore that can begin now. */
  next?: VolumeChange;
}

export const replacementOf = (view: View, { Replacement }: LostNode): Node | undefined =>
  [...view.list('Node')].find((node) => node.Status?.State === 'ready' && nodeDisplayName(node) === Replacement);

/** False once it is restored, also by hand, or given up, or its machine is back; or once the replicas that used an unlisted host path run elsewhere. */
export function isStillLost(view: View, { NodeID, Volumes, Services }: LostData): boolean {
  const isOfReplicas =
    isUnmanagedDirectory(view, Volumes[0]!) && !view.byName('Service', Services[0]!)?.Spec?.Mode?.Global;
  if (isNodeUp(view, NodeID) || (isOfReplicas && usesOfPath(view, NodeID, Volumes[0]!).length === 0)) return false;
  return Volumes.some((name) => view.volumeOn(NodeID, name)?.IsGivenUp === false);
}

export function restoreProgress(
  view: View,
  { Nodes }: Recovery,
  data: LostData,
  now: number,
  random: Random,
): Progress {
  const change = view.get('VolumeChange', data.ChangeID);
  if (change && isUnderWay(change)) return { State: 'restoring', Message: describeMove(view, change).Message };
  if (change?.Phase === 'done') return { State: 'done', Message: 'restored' };
  if (!isStillLost(view, data)) return { State: 'done', Message: 'skipped: the data is back, or was given up' };
  if (change) return { State: 'failed', Message: `failed: ${change.Error}` };
  if (data.Snapshot === null && data.Error) return { State: 'unreadable', Message: data.Error };
  if (data.Snapshot === null) return { State: 'no-backup', Message: 'no backup was found' };
  if (data.Snapshot.IsDump) return { State: 'no-backup', Message: 'its backup is a dump, which you have to load' };
  const lost = Nodes.find(({ ID }) => ID === data.NodeID)!;
  const replacement = lost.IsReplaced ? replacementOf(view, lost) : undefined;
  if (replacement === undefined) return { State: 'waiting', Message: `waiting for ${lost.Replacement} to join` };
  let Message = '';
  for (const to of [replacement, undefined]) {
    try {
      return { State: 'waiting', Message: 'queued', next: restoreOf(view, data, to, now, random) };
    } catch (thrown) {
      Message ||= messageOf(thrown);
    }
  }
  return { State: 'blocked', Message };
}

function restoreOf(view: View, data: LostData, to: Node | undefined, now: number, random: Random): VolumeChange {
  const { NodeID, Repository } = data;
  const snapshot = data.Snapshot!;
  const lost = data.Volumes.filter((name) => snapshot.Volumes.includes(name)).flatMap(
    (name) => view.volumeOn(NodeID, name) ?? [],
  );
  const volumes = lost.map(({ Description }) => Description!);
  const Sources = volumes.map(({ Name }) => Name);
  const restore = {
    Repository,
    SnapshotID: snapshot.ID,
    Sources,
    Histories: historiesOfSnapshot(snapshot),
    RequiresEmptyDirectories: true,
    // The engine's disk may have no room for a copy of such a directory.
    ...(snapshot.Direct.some(isDirectoryName) && { InPlace: complete('InPlaceRestore', { Path: '/' }) }),
  };
  const [from, stack] = [nodeOrRemoved(view, NodeID), lost[0]?.Owner?.Stack ?? ''];
  return planRestore(view, { volumes, stack, from, to, restore, stateAt: snapshot.Time }, now, random);
}
