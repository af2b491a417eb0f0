import { sha256Hex } from '../../../model/sha256.js';
import type { ManagersInit } from '../../../model/types.js';

export interface ManagerAddress {
  nodeID: string;
  /** host:port of its cluster port. */
  address: string;
}

/** The state of Raft as far as sessions depend on it. */
export interface Leadership {
  hasLeader: boolean;
  /** This manager can store nothing, which counts as having no leader. */
  isDiskFull?: boolean;
  /** It cannot follow the log either, so it cannot renew leases. */
  isBehind?: boolean;
  leads: boolean;
  managers: readonly ManagerAddress[];
  /** On the leader: milliseconds since the last message of each other manager, by node id. */
  silence_ms: ReadonlyMap<string, number>;
  /** See RaftStatus. */
  lostLeaderSilence_ms?: number | undefined;
}

/**
 * The list of managers for a node. The preferred one is never the node itself, if there is another: when its daemon dies, some other manager
 * has to notice. Rendezvous hashing spreads the nodes evenly, and moves as few as possible when a manager joins or leaves.
 */
export function managersFor(nodeID: string, managers: readonly ManagerAddress[]): ManagersInit {
  const others = managers.filter((manager) => manager.nodeID !== nodeID);
  const candidates = others.length > 0 ? others : managers;
  let preferred: ManagerAddress | undefined;
  let best = '';
  for (const manager of candidates) {
    const weight = sha256Hex(`${nodeID}/${manager.nodeID}`);
    if (weight > best) [best, preferred] = [weight, manager];
  }
  return { Managers: managers.map((one) => ({ NodeID: one.nodeID, Addr: one.address, Preferred: one === preferred })) };
}
