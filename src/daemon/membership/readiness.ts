import type { NodeReadiness } from '../../api/backend.js';
import { messageOf } from '../../model/errors.js';
import type { ClusterMember } from './cluster-member.js';

/** How far a member has come since its daemon started. */
export async function readinessOf(member: ClusterMember): Promise<NodeReadiness> {
  const tasks = member.taskAdoption ?? { assigned: 0, adopted: 0 };
  return { pendingReason: await pendingReason(member), tasks };
}

async function pendingReason(member: ClusterMember): Promise<string> {
  const { taskAdoption: tasks, manager } = member;
  if (member.rejection !== '') return member.rejection;
  if (!member.hasSession) return manager?.diskProblem ?? 'this node is not connected to a manager';
  if (!member.hasJoined) return 'this manager does not count towards quorum yet';
  if (manager?.raft.status().isBehind) return manager.diskProblem!;
  try {
    await manager?.read();
  } catch (error) {
    return `this manager has not caught up yet: ${messageOf(error)}`;
  }
  if (tasks === undefined) return 'the node has not received its tasks yet';
  if (tasks.adopted < tasks.assigned) return `${tasks.adopted} of ${tasks.assigned} tasks are adopted`;
  return member.hasAppliedRoutes ? '' : 'the routes of published ports and networks are not applied yet';
}
