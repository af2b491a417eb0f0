import { quorumProblem } from '../../../cli/upgrade/checks.js';
import type { Build } from '../../../model/build.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { NodeInstallation, NodeRole } from '../../../model/types.js';
import { isOlderRelease, packageRefusal } from '../transfer/refusal.js';
import type { KnownNode, UpgradeOverview } from './stored-run.js';

/** The installation of the machine on which the command runs. */
export interface UpgradeTarget extends Build {
  Kind: string;
  /** Left out by a client that makes a package for each. */
  Architecture?: string;
  /** The highest that it supports. */
  FeatureLevel: number;
}

/** What asking a node has shown. */
export type NodeFinding =
  | { is: 'this-node'; Running: Build }
  | { is: 'described'; installation: NodeInstallation }
  | { is: 'silent'; cause: string };

export interface PlannedNode {
  ID: string;
  Name: string;
  Role: NodeRole;
  /** That it runs, or has last reported. */
  Version: string;
  /** `wait`: a worker, for managers that are left out. */
  Action: 'none' | 'upgrade' | 'leave-out' | 'wait';
  /** Of a node that is not upgraded: why, and what to do. */
  Reason: string;
  /** With it the feature level rises, so that no manager can go back. */
  EndsWayBack: boolean;
}

export interface UpgradePlan {
  /** Those to upgrade are in their order. */
  Nodes: readonly PlannedNode[];
  /** Why the next one should not be upgraded now. */
  Problems: readonly string[];
}

export const isSameBuild = (a: Build | null, b: Build): boolean => a?.Version === b.Version && a.Build === b.Build;

/** What is left to do. It follows from what nodes run now, so a repeated command continues. `findings` has each node of the overview, by its id. */
export function planUpgrade(
  overview: UpgradeOverview,
  findings: ReadonlyMap<string, NodeFinding>,
  target: UpgradeTarget,
): UpgradePlan {
  // A node whose installation has failed may not be ready, so it comes before its like. The leader is last, so that the lead changes hands once.
  const turn = ({ ID, IsLeader }: KnownNode) => (isUnfinished(findings.get(ID)!, target) ? 1 : IsLeader ? 3 : 2);
  const rank = (node: KnownNode) => (node.ID === overview.NodeID ? 0 : turn(node) + (node.IsManager ? 0 : 3));
  const known = overview.Nodes.toSorted(
    (a, b) => rank(a) - rank(b) || a.Name.localeCompare(b.Name, 'en', { numeric: true }),
  );
  const nodes = known.map((node) =>
    planNode(node, findings.get(node.ID)!, target, node.ID === overview.Stopped?.NodeID),
  );
  const managers = nodes.filter(({ Role }) => Role === 'manager');

  const leftOut = managers
    .filter(({ Action, Version }) => Action === 'leave-out' && !isOlderRelease(target.Version, Version))
    .map(({ Name }) => Name);
  for (const node of leftOut.length > 0 ? nodes : []) {
    if (node.Role === 'manager' || node.Action !== 'upgrade') continue;
    node.Action = 'wait';
    node.Reason = `managers must be upgraded first: ${abbreviatedList(leftOut)}`;
  }

  const below = known.filter((node) => node.IsManager && node.FeatureLevel <= overview.FeatureLevel);
  // One that has just been upgraded may not have reported its level yet.
  const holding = managers.filter(({ ID, Action }) => Action !== 'none' && below.some((node) => node.ID === ID));
  if (target.FeatureLevel > overview.FeatureLevel && holding.every(({ Action }) => Action === 'upgrade')) {
    const last = holding.at(-1);
    if (last !== undefined) last.EndsWayBack = true;
  }

  const next = nodes.find(({ Action }) => Action === 'upgrade');
  const problems = [lostNodeProblem(overview, findings, target), next && majorityProblem(known, next.ID)];
  return { Nodes: nodes, Problems: problems.filter((problem) => problem !== undefined) };
}

/** Why the node cannot get this installation, and what to do; undefined if it can. */
function obstacleOf(installation: NodeInstallation, target: UpgradeTarget): string | undefined {
  if (target.Kind === 'deb' || target.Kind === 'tar')
    return packageRefusal(installation, { Architecture: installation.Architecture, ...target })?.message;
  return `only the Debian package and the tarball can be sent, and the installation here is neither: install ${target.Version} there, then run \`shoal upgrade\``;
}

/** An installation that failed late has started the new daemon, and left the package half-configured. */
function isUnfinished(finding: NodeFinding, target: Build): boolean {
  const last = finding.is === 'described' ? finding.installation.LastInstall : null;
  return last?.State !== 'done' && isSameBuild(last?.Package ?? null, target);
}

function planNode(node: KnownNode, finding: NodeFinding, target: UpgradeTarget, hasStoppedHere: boolean): PlannedNode {
  const planned = (Action: PlannedNode['Action'], Version: string, Reason = ''): PlannedNode => {
    const Role = node.IsManager ? 'manager' : 'worker';
    return { ID: node.ID, Name: node.Name, Role, Version, Action, Reason, EndsWayBack: false };
  };
  switch (finding.is) {
    case 'this-node':
      return planned(isSameBuild(finding.Running, target) ? 'none' : 'upgrade', finding.Running.Version);
    case 'silent':
      if (node.Version === target.Version && !hasStoppedHere) return planned('none', node.Version);
      return planned('leave-out', node.Version, `${finding.cause}: bring it back, or ${removalAdvice(node)}`);
    case 'described': {
      const { Running } = finding.installation;
      const version = Running?.Version ?? node.Version;
      const refusal = obstacleOf(finding.installation, target);
      if (isSameBuild(Running, target) && (!isUnfinished(finding, target) || refusal !== undefined))
        return planned('none', version);
      return refusal === undefined ? planned('upgrade', version) : planned('leave-out', version, refusal);
    }
  }
}

/** By its ID: a reinstalled machine has the name of the node that it left behind. */
function removalAdvice({ ID, IsManager, IsDown }: KnownNode): string {
  const demotion = IsManager ? `shoal node demote ${ID} && ` : '';
  return `remove it${IsDown ? '' : ', once it is down,'} with \`${demotion}shoal node rm ${ID}\``;
}

/** Otherwise each repetition would lose one more node to a package whose daemon does not start. */
function lostNodeProblem(
  { Stopped, Nodes }: UpgradeOverview,
  findings: ReadonlyMap<string, NodeFinding>,
  target: UpgradeTarget,
): string | undefined {
  const node = Nodes.find(({ ID }) => ID === Stopped?.NodeID);
  if (node === undefined || Stopped?.ToVersion !== target.Version) return undefined;
  if (findings.get(node.ID)?.is !== 'silent') return undefined;
  return `the upgrade stopped at ${node.Name}, which is now unreachable: see \`journalctl -u shoal\` there, and bring it back first`;
}

function majorityProblem(nodes: readonly KnownNode[], nextID: string): string | undefined {
  const voters = nodes.filter(({ Vote }) => Vote !== 'none');
  if (!voters.some(({ ID }) => ID === nextID)) return undefined;
  const managers = voters.map(({ ID, Name, Vote }) => ({
    ID,
    Description: { Hostname: Name },
    ManagerStatus: { Reachability: Vote === 'none' ? undefined : Vote },
  }));
  return quorumProblem(managers, nextID);
}
