import { changesUnderWay, deferredNodeOf, replicaOf } from '../../../manager/volumes/changes.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { standbysIn, standbysOf } from '../../../manager/volumes/standby.js';
import { unconfirmedExclusion } from '../../../manager/volumes/volume-checks.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import { sourceServiceID } from '../../../model/task/one-off.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Node, Task, VolumeChange, VolumeCopy } from '../../../model/types.js';
import { formatDuration } from '../../../model/units.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { failoverLabelName, failsOver } from '../../../model/volume/failover.js';
import type { View } from '../../../store/view.js';
import { groupsOn, leaseOfGroup, liveTasksOf, type MovingGroup, tasksOfGroup } from '../changes/group.js';
import { promotionOf } from '../changes/plan-replacement.js';
import { leftOutMounts } from '../mounts/left-out.js';
import { writableMountsOf } from '../mounts/writable-mounts.js';
import { failoverLabels } from './labels.js';

// Why the old task confirms no write after the new one's first: every task that can write to the volumes has a lease, and the promotion is created only
// once those have ended (src/features/leases/terms.ts). The same moment bounds the loss.

/** After a promotion has failed, other copies go first for so long. */
const retry_ms = 10_000;

/** Volumes on a node that is down, for which tasks wait, and that have standby copies. */
export interface LostVolumes {
  node: Node;
  group: MovingGroup;
  /** The newest first. */
  standbys: VolumeCopy[];
  /** Undefined unless the leader is to promote a copy itself. */
  maxLoss_ms: number | undefined;
}

/** The nodes that are down, and of whose volumes others have standby copies. */
export function lostSources(view: View): Node[] {
  const sources = [...new Set(standbysIn(view).map(({ SourceNodeID }) => SourceNodeID))].flatMap(
    (id) => view.get('Node', id) ?? [],
  );
  return sources.filter(({ Status }) => Status?.State === 'down');
}

export function lostVolumes(view: View): LostVolumes[] {
  const changes = changesUnderWay(view);
  return lostSources(view).flatMap((node) => {
    const changing = changes.filter(({ FromNodeID }) => FromNodeID === node.ID).flatMap(volumeNamesOf);
    return groupsOn(view, node.ID).flatMap((group) => {
      const standbys = [...new Set(group.names.flatMap((name) => standbysOf(view, node.ID, name)))];
      const waiting = group.uses.filter((use) => liveTasksOf(view, use).length > 0);
      if (standbys.length === 0 || waiting.length === 0 || group.names.some((name) => changing.includes(name)))
        return [];
      const limits = waiting
        .map(({ ServiceName }) => view.byName('Service', ServiceName)?.Spec?.Labels)
        .filter(failsOver)
        .map((labels) => failoverLabels.maxLoss.read(labels));
      return { node, group, standbys, maxLoss_ms: limits.length === 0 ? undefined : Math.min(...limits) };
    });
  });
}

/** The promotion that the leader is to begin; why it does not; or undefined while the old tasks may still run. */
export function automaticPromotion(
  view: View,
  lost: LostVolumes & { maxLoss_ms: number },
  now_ms: number,
  random: Random,
): VolumeChange | string | undefined {
  const { node, group, standbys, maxLoss_ms } = lost;
  const isExpected = group.uses.every((use) => deferredNodeOf(view, replicaOf(use)) !== node.ID);
  if (rejoinedNodes(view).has(node.ID)) return 'its machine has joined again';
  if (node.Spec?.Availability === 'drain' && isExpected)
    return `${nodeDisplayName(node)} was drained with its data, so its tasks wait for it`;
  const unconfirmed = unconfirmedExclusion(view, view.volumeOn(node.ID, group.names[0]!));
  if (unconfirmed !== undefined) return unconfirmed.why.text;
  const tasks = tasksOfGroup(view, node.ID, group);
  const writers = [...tasks, ...group.uses.flatMap((use) => liveTasksOf(view, use))].filter((task) =>
    mayWrite(view, task, node, group),
  );
  const unasked = writers.find(
    (task) => !failsOver(view.get('Service', sourceServiceID(task))?.Spec?.Labels ?? task.ServiceLabels),
  );
  if (unasked !== undefined)
    return `${unasked.ServiceName} writes to it too, and lacks the label ${failoverLabelName}=auto`;
  const unguarded = writers.find((task) => task.NodeID === node.ID && task.Spec?.LeaseMilliseconds === undefined);
  if (unguarded !== undefined)
    return `${unguarded.Name} started before the label was set, has no lease, and may still write there`;
  if (tasks.some(isDesiredUp) || leaseOfGroup(view, node.ID, group) !== undefined) return undefined;
  const reasons: string[] = [];
  for (const copy of standbys) {
    const change =
      copyObstacle(view, copy, maxLoss_ms, now_ms) ?? promotionOf(view, { copy, from: node }, now_ms, random);
    if (typeof change === 'string') reasons.push(change);
    else if (change.EmptyVolumes.length > 0)
      reasons.push(`the copy lacks the volume ${change.EmptyVolumes.join(', ')}`);
    else return { ...change, MaxLossMilliseconds: maxLoss_ms };
  }
  return [...new Set(reasons)].join('; ');
}

function mayWrite(view: View, task: Task, { ID: NodeID }: Node, { names }: MovingGroup): boolean {
  const there = { ...task, NodeID };
  return leftOutMounts(view, there, names).length < writableMountsOf(view, there).length;
}

function copyObstacle(view: View, copy: VolumeCopy, maxLoss_ms: number, now_ms: number): string | undefined {
  const subject = `the copy on ${nodeNameByID(view, copy.NodeID)}`;
  const loss_ms = now_ms - Date.parse(copy.StateAt);
  if (loss_ms < 0) return `the age of ${subject} is not known, as the managers' clocks differ`;
  if (loss_ms > maxLoss_ms)
    return `${subject} is older than ${failoverLabels.maxLoss} allows (${formatDuration(maxLoss_ms * 1e6)})`;
  const hasJustFailed = ({ CopyID, Phase, PhaseAt }: VolumeChange) =>
    CopyID === copy.ID && Phase === 'failed' && Math.abs(now_ms - Date.parse(PhaseAt)) < retry_ms;
  const failed = [...view.list('VolumeChange')].find(hasJustFailed);
  return failed && `the promotion of ${subject} has failed: ${failed.Error}`;
}
