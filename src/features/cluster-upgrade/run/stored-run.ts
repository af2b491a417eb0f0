import { shoalVersionOf } from '../../../model/feature-level.js';
import type { ClusterUpgrade, Node, UpgradeState } from '../../../model/types.js';

// What the command and the daemon tell each other. The daemon may be of the previous release, so nothing here may change.

export const upgradeID = 'upgrade';
/** A command renews its run three times within this. */
export const runLife_ms = 30_000;

export type StoppedState = Exclude<UpgradeState, 'running'>;

/** The body of POST /shoal/upgrade/runs/{id}. */
export type RunRecord = Pick<ClusterUpgrade, 'State' | 'ToVersion' | 'NodeID' | 'Cause' | 'NodesDone' | 'Nodes'>;

/** A node as the managers know it. */
export interface KnownNode {
  ID: string;
  Name: string;
  IsManager: boolean;
  IsLeader: boolean;
  /** Unless `none`, the node counts towards the quorum. */
  Vote: 'none' | 'reachable' | 'unreachable';
  IsDown: boolean;
  /** As last reported; '' before its first report. */
  Version: string;
  FeatureLevel: number;
}

/** The response of GET /shoal/upgrade?run=. */
export interface UpgradeOverview {
  /** The node that responds. */
  NodeID: string;
  FeatureLevel: number;
  Nodes: readonly KnownNode[];
  /** Why the requesting run must not continue; '' if it may. */
  Busy: string;
  /** Where an earlier run has stopped. */
  Stopped?: Pick<ClusterUpgrade, 'ToVersion' | 'NodeID'>;
}

export function isRunAlive({ State, ExpiresAt }: ClusterUpgrade, now_ms: number): boolean {
  return State === 'running' && now_ms < Date.parse(ExpiresAt);
}

/** The versions that nodes have reported, each once. */
export function versionsOfNodes(nodes: Iterable<Node>): string[] {
  const versions = [...nodes].filter(({ SuccessorID }) => !SuccessorID).map(shoalVersionOf);
  return [...new Set(versions)].filter((version) => version !== '').sort();
}
