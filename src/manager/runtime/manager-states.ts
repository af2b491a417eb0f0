import type { RaftStatus } from '../../raft/node.js';
import type { View } from '../../store/view.js';
import type { Leadership } from '../dispatcher/dispatcher.js';
import { isMarkedSilent } from '../dispatcher/reports/node-state.js';
import { isReachable, reachableSilence_ms_max } from '../membership/quorum.js';

export interface ManagerState {
  leader: boolean;
  reachable: boolean;
  /** host:port. */
  address: string;
}

/**
 * The managers, by node id. One whose node's heartbeats are missing is not reachable. The leader also checks when it last heard from each; any other
 * manager goes by what the leader has reported of that, and reaches none without a leader.
 */
export function managerStates(
  status: RaftStatus,
  view: View,
  reportedSilence_ms: ReadonlyMap<string, number> = new Map(),
): ReadonlyMap<string, ManagerState> {
  const isUp = (id: number, nodeID: string) => {
    if (id === status.id || id === status.leader) return true;
    if (isMarkedSilent(view.get('Node', nodeID)?.Status)) return false;
    if (status.role === 'leader') return isReachable(status, id);
    return status.leader !== 0 && (reportedSilence_ms.get(nodeID) ?? 0) <= reachableSilence_ms_max;
  };
  return new Map(
    status.members.map(({ id, nodeID, address }) => [
      nodeID,
      { leader: id === status.leader, reachable: isUp(id, nodeID), address },
    ]),
  );
}

/** The state of the Raft group for the dispatcher. */
export function dispatcherLeadership(status: RaftStatus): Leadership {
  const nodeIDs = new Map(status.members.map(({ id, nodeID }) => [id, nodeID]));
  return {
    hasLeader: status.leader !== 0 && status.diskProblem === undefined,
    ...(status.diskProblem !== undefined && { isDiskFull: true }),
    ...(status.isBehind && { isBehind: true }),
    leads: status.role === 'leader',
    managers: status.members.map(({ nodeID, address }) => ({ nodeID, address })),
    silence_ms: new Map([...status.silence_ms].map(([id, silence_ms]) => [nodeIDs.get(id) ?? '', silence_ms])),
    lostLeaderSilence_ms: status.lostLeaderSilence_ms,
  };
}
