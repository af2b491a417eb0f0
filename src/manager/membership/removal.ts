import type { Clock } from '../../model/async/clock.js';
import { timestamp } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Actor, Node, OperationInit, RemovedNode } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { retryOnConflict, updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { releaseDataOfNode } from '../volumes/rejoined-nodes.js';
import { checkRemoval } from './role-change-checks.js';

/** The error for a removed node; undefined if it was not removed. */
export function removalReason(view: View, nodeID: string): string | undefined {
  const removed = view.cluster()?.RemovedNodes.some(({ ID }) => ID === nodeID) ?? false;
  return removed ? `node ${nodeID} was removed from the cluster` : undefined;
}

/** How many of those whose certificates have expired are listed: 64 bytes each in an object that is written whole. */
const expiredNodes_max = 500;

/**
 * The list of removed nodes with one more. An expired certificate still identifies a node, so that it too learns that it
 * was removed, and stops what it ran. One that is no longer listed is rejected all the same, as it is no member.
 */
export function recordRemovedNode(removed: readonly RemovedNode[], node: RemovedNode, now: string): RemovedNode[] {
  const expired = removed.filter(({ CertificateExpiry }) => CertificateExpiry <= now);
  const dropped = new Set(expired.slice(0, Math.max(0, expired.length - expiredNodes_max)));
  return [...removed.filter((one) => !dropped.has(one)), node];
}

/** No node will report on the tasks of a removed node any more (swarmkit controlapi/node.go orphanNodeTasks). */
function markTasksOrphaned(view: View, nodeID: string, now: string): OperationInit[] {
  return [...view.tasksOfNode(nodeID)]
    .filter((task) => !isFinal(task.Status?.State ?? ''))
    .map((task) => ({
      Action: 'observe',
      ID: task.ID,
      Task: {
        ID: task.ID,
        Status: {
          ...task.Status,
          State: 'orphaned',
          Timestamp: now,
          Message: 'Task belonged to a node that has been deleted',
          Reasons: [reason('node-removed', {})],
        },
      },
    }));
}

/** The operations that remove a node. */
export function nodeRemoval(view: View, { ID, CertificateExpiry, Version }: Node, now: string): OperationInit[] {
  const cluster = view.cluster()!;
  const RemovedNodes = recordRemovedNode(cluster.RemovedNodes, { ID, CertificateExpiry }, now);
  return [
    updateIfUnchanged('Cluster', { ...cluster, RemovedNodes }),
    { Action: 'remove', Kind: 'Node', ID, ExpectedVersion: Version?.Index ?? 0 },
    ...markTasksOrphaned(view, ID, now),
    ...releaseDataOfNode(view, ID),
  ];
}

/** Removes a node for good and records its removal. Throws as `checkRemoval` does. */
export async function removeNode(
  store: ReplicatedStore,
  clock: Clock,
  nodeID: string,
  force: boolean,
  actor?: Actor,
): Promise<void> {
  await retryOnConflict(async () => {
    const view = await store.read();
    const node = view.get('Node', nodeID);
    if (node === undefined) throw new ShoalError('not-found', `node ${nodeID} not found`);
    checkRemoval(node, force);
    const now = timestamp(clock);
    await store.propose({
      Origin: 'membership',
      Actor: actor ?? null,
      Time: now,
      Operations: nodeRemoval(view, node, now),
    });
  });
}
