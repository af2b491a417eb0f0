import { type Clock, timestamp } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import type { NodeAddresses } from '../addresses/requested-addresses.js';
import type { NodeState } from '../state/state-directory.js';

const earliest_ms = Date.UTC(2025, 0); // no version of Shoal is older

/** Throws `failed-precondition` if the clock is certainly wrong: once it is set, the cluster's root could already have expired. */
export function checkClock(clock: Clock): void {
  if (clock.now() >= earliest_ms) return;
  throw new ShoalError(
    'failed-precondition',
    `the clock of this machine says ${timestamp(clock)}: set it first (NTP), or the cluster's certificates would not be valid`,
  );
}

/** What a node keeps that is the only manager of its cluster. */
export function firstManagerState(
  {
    nodeID,
    clusterID,
    raftID,
    featureLevel,
  }: { nodeID: string; clusterID: string; raftID: number; featureLevel: number },
  addresses: NodeAddresses,
): NodeState {
  return {
    nodeID,
    clusterID,
    role: 'manager',
    ...addresses,
    raftID,
    previousRaftID: 0,
    managers: [{ NodeID: nodeID, Addr: addresses.advertiseAddress }],
    trustedManagers: [],
    trustedAsOf: 0,
    featureLevel,
  };
}
