import type { Node } from '../../model/types.js';
import type { Member, RaftStatus } from '../../raft/node.js';
import type { View } from '../../store/view.js';
import { isReachable, keepsQuorumWithout } from '../membership/quorum.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { Controller, ControllerPlan } from './controller.js';
import { transactionsOf } from './controller.js';

const reachabilityCheck_ms = 1_000; // it changes with time alone

/**
 * Keeps the Raft group in line with the nodes' roles: adds managers that asked to join, and removes those that were demoted or removed from the
 * cluster. If that is this manager itself, it first transfers leadership. One step at a time, each safe by itself.
 */
export function membershipController(raftStatus: () => RaftStatus | undefined): Controller {
  return {
    name: 'membership',
    isPeriodic: true,
    concerns: ({ kind }) => kind === 'Node' || kind === 'Cluster',
    plan(view, now): ControllerPlan {
      const status = raftStatus();
      const isReady = status?.role === 'leader' && view.cluster() !== undefined;
      const step = isReady ? (planRemoval(view, status, now) ?? planAddition(view, status)) : undefined;
      if (step !== undefined) return { transactions: [], wakeAt: now, ...step };
      const isSettled = isReady && status.members.every((member) => isExpectedMember(view, member));
      return { transactions: [], wakeAt: isSettled ? undefined : now + reachabilityCheck_ms };
    },
  };
}

type MembershipStep = Partial<ControllerPlan>;

/** Removals come before additions, since a smaller group needs a smaller majority. A removal that would lose the quorum is not made. */
function planRemoval(view: View, status: RaftStatus, now: number): MembershipStep | undefined {
  const leaving = status.members.filter((member) => !isExpectedMember(view, member));
  for (const member of leaving) {
    const node = view.get('Node', member.nodeID);
    if (!keepsQuorumWithout(status, member.id)) continue;
    if (node !== undefined && node.RaftID === member.id) return releaseRaftID(node, now);
    if (member.id !== status.id) {
      const details = { node: member.nodeID, raft: member.id };
      return {
        groupChange: { action: 'remove-member', member },
        outcome: { message: 'manager left the Raft group', details },
      };
    }
    const transferee = status.members.find(
      (other) => other.id !== status.id && !other.learner && !leaving.includes(other) && isReachable(status, other.id),
    );
    if (transferee === undefined) continue;
    return {
      groupChange: { action: 'transfer-leadership', to: transferee.id },
      outcome: { message: 'leadership transferred: this manager is to leave', details: { raft: transferee.id } },
    };
  }
  for (const node of view.list('Node')) {
    const isMember = status.members.some(({ id }) => id === node.RaftID);
    if (node.RaftID > 0 && node.Spec?.Role !== 'manager' && !isMember) return releaseRaftID(node, now); // demoted before it was added
  }
  return undefined;
}

/** Also for a member whose address has changed. */
function planAddition(view: View, status: RaftStatus): MembershipStep | undefined {
  for (const node of view.list('Node')) {
    const address = node.ManagerStatus?.Addr ?? '';
    if (node.RaftID === 0 || node.Spec?.Role !== 'manager' || address === '') continue;
    if (status.members.find(({ id }) => id === node.RaftID)?.address === address) continue;
    const details = { node: node.ID, raft: node.RaftID };
    return {
      groupChange: { action: 'add-member', member: { id: node.RaftID, nodeID: node.ID, address } },
      outcome: { message: 'manager joined the Raft group', details },
    };
  }
  return undefined;
}

/** Whether the member is what the store says its node is: a manager under this very Raft id. */
function isExpectedMember(view: View, member: Member): boolean {
  const node = view.get('Node', member.nodeID);
  return node?.Spec?.Role === 'manager' && node.RaftID === member.id;
}

/** The node is no longer a member. Its Raft id is never used again. */
function releaseRaftID(node: Node, now: number): MembershipStep {
  const operation = updateIfUnchanged('Node', { ...node, RaftID: 0, ManagerStatus: null });
  return { transactions: transactionsOf('membership', now, [operation]) };
}
