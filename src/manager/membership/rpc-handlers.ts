import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { timestamp } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, incompatibility } from '../../model/feature-level.js';
import type {
  Cluster,
  DrainRequest,
  DrainResponseInit,
  JoinRaftRequest,
  JoinRaftResponseInit,
  LeaveRaftRequest,
  LeaveRaftResponseInit,
  MembershipHandlers,
  Node,
} from '../../model/types.js';
import type { RaftNode, RaftStatus } from '../../raft/node.js';
import { type CallOptions, callOnce, unaryHandler } from '../../security/grpc-calls.js';
import type { Dialer, IdentityOf } from '../../security/identity.js';
import { retryOnConflict, updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { keepsQuorumWithout } from './quorum.js';
import { waitForRaftStatus } from './wait-for-raft-status.js';

export interface MembershipOptions {
  raft: RaftNode;
  store: ReplicatedStore;
  dialer: Dialer;
  identityOf: IdentityOf;
  clock: Clock;
  log: Logger;
}

const changeTimeout_ms = 10_000; // for adding or removing a member
const forwardTimeout_ms = changeTimeout_ms + 5_000;

function checkAddress(address: string): void {
  const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^:[\]\s/]{1,253}):(\d{1,5})$/.exec(address)?.[1] ?? 0);
  if (port < 1 || port > 65_535) {
    throw new ShoalError('invalid-argument', `Addr: "${address.slice(0, 300)}" is not host:port`);
  }
}

const changeTimeout = (action: string) => ({
  timeout_ms: changeTimeout_ms,
  message: `${action} takes longer than ${changeTimeout_ms / 1000} s and continues in the background`,
});

/** Joining and leaving the managers' Raft group, which the leader does, and the drain of a node that leaves. */
export function membershipHandlers(options: MembershipOptions): MembershipHandlers {
  const { raft, store, dialer, identityOf, clock, log } = options;

  /** How to call the leader when this manager is not the leader. Throws `no-leader` when there is none. */
  function remoteLeader(): (CallOptions & { address: string }) | undefined {
    const { role, leader, members } = raft.status();
    if (role === 'leader') return undefined;
    const member = members.find(({ id }) => id === leader);
    if (member === undefined) throw new ShoalError('no-leader', 'The swarm does not have a leader. Try again later.');
    // Its address may be another manager's by now, which would forward the request to itself without end.
    const credentials = dialer.credentials({ role: 'manager', nodeID: member.nodeID });
    return { address: member.address, credentials, timeout_ms: forwardTimeout_ms };
  }

  /** The node that the request is for: the caller, or the one that a member of the group names. */
  function requestedNodeID(caller: string, named: string): string {
    if (named === '' || named === caller) return caller;
    if (!raft.status().members.some((member) => member.nodeID === caller)) {
      throw new ShoalError('forbidden', 'NodeID: only members of the Raft group may make requests for other nodes');
    }
    return named;
  }

  async function readNode(nodeID: string): Promise<{ node: Node; cluster: Cluster }> {
    const view = await store.read();
    const [node, cluster] = [view.get('Node', nodeID), view.cluster()];
    if (node === undefined || cluster === undefined) {
      throw new ShoalError('unauthorized', `node ${nodeID} is not part of the cluster`);
    }
    return { node, cluster };
  }

  /** Records the node's address, and a Raft id that was never used unless it has one. The membership controller then adds it to the group. */
  async function assignRaftID(nodeID: string, request: JoinRaftRequest): Promise<number> {
    const { Addr: address, PreviousRaftID, CurrentRaftID } = request;
    const { node, cluster } = await readNode(nodeID);
    if (node.Spec?.Role !== 'manager') {
      throw new ShoalError('failed-precondition', `node ${nodeID} is a worker; promote it first`);
    }
    const isKnown = node.RaftID > 0 && node.RaftID !== PreviousRaftID;
    if (isKnown && node.ManagerStatus?.Addr === address) return node.RaftID;
    const id = isKnown ? node.RaftID : Math.max(cluster.NextRaftID, CurrentRaftID + 1, PreviousRaftID + 1, 2); // the first manager has 1
    await store.propose({
      Origin: 'membership',
      Time: timestamp(clock),
      Operations: [
        updateIfUnchanged('Cluster', { ...cluster, NextRaftID: Math.max(cluster.NextRaftID, id + 1) }),
        updateIfUnchanged('Node', {
          ...node,
          RaftID: id,
          ManagerStatus: { Leader: false, Reachability: 'unknown', Addr: address },
        }),
      ],
    });
    return id;
  }

  async function join(nodeID: string, request: JoinRaftRequest): Promise<JoinRaftResponseInit> {
    const { Addr, FeatureLevel: level, NewestLevel: newestLevel, Version: version } = request;
    checkAddress(Addr);
    const clusterLevel = featureLevelOf((await store.read()).cluster());
    const reason = incompatibility({ level, newestLevel, version }, clusterLevel);
    if (reason !== undefined) throw new ShoalError('failed-precondition', reason);
    const RaftID = await retryOnConflict(() => assignRaftID(nodeID, request));
    log.info('manager requests to join the Raft group', { node: nodeID, raft: RaftID, address: Addr });
    const isIn = (status: RaftStatus) => status.members.some(({ id, address }) => id === RaftID && address === Addr);
    await waitForRaftStatus(raft, clock, isIn, changeTimeout(`adding node ${nodeID} to the Raft group`));
    const Peers = raft
      .status()
      .members.map(({ id, nodeID: NodeID, address }) => ({ RaftID: id, NodeID, Addr: address }));
    return { RaftID, Peers };
  }

  /** Writes one field of the node's spec, unless it already has that value. */
  async function setSpec(nodeID: string, fields: { Role: 'worker' } | { Availability: 'drain' }): Promise<void> {
    const { node } = await readNode(nodeID);
    const Spec = { ...node.Spec, ...fields };
    if (isDeepStrictEqual(Spec, node.Spec)) return;
    await store.propose({
      Origin: 'membership',
      Time: timestamp(clock),
      Operations: [updateIfUnchanged('Node', { ...node, Spec })],
    });
  }

  async function leave(nodeID: string): Promise<LeaveRaftResponseInit> {
    const member = raft.status().members.find((other) => other.nodeID === nodeID);
    if (member === undefined) return {};
    if (!keepsQuorumWithout(raft.status(), member.id)) {
      throw new ShoalError('failed-precondition', `the managers would lose their quorum without node ${nodeID}`);
    }
    await retryOnConflict(() => setSpec(nodeID, { Role: 'worker' }));
    const isOut = (status: RaftStatus) => !status.members.some(({ id }) => id === member.id);
    await waitForRaftStatus(raft, clock, isOut, changeTimeout(`removing node ${nodeID} from the Raft group`));
    return {};
  }

  return {
    JoinRaft: unaryHandler<JoinRaftRequest, JoinRaftResponseInit>(async (request, call) => {
      const NodeID = requestedNodeID(identityOf(call).nodeID, request.NodeID);
      const leader = remoteLeader();
      if (leader === undefined) return join(NodeID, request);
      return callOnce('Membership', 'JoinRaft', leader.address, { ...request, NodeID }, leader);
    }),
    LeaveRaft: unaryHandler<LeaveRaftRequest, LeaveRaftResponseInit>(async (request, call) => {
      const NodeID = requestedNodeID(identityOf(call).nodeID, request.NodeID);
      const leader = remoteLeader();
      if (leader === undefined) return leave(NodeID);
      return callOnce('Membership', 'LeaveRaft', leader.address, { NodeID }, leader);
    }),
    Drain: unaryHandler<DrainRequest, DrainResponseInit>(async (_request, call) => {
      const { nodeID } = identityOf(call);
      await retryOnConflict(() => setSpec(nodeID, { Availability: 'drain' }));
      log.info('draining a node that is about to leave', { node: nodeID });
      return {};
    }),
  };
}
