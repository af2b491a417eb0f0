import { membersOf } from '../../manager/membership/rejoin.js';
import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { dataPathPortOf } from '../../model/network/data-path.js';
import {
  encryptionCommand,
  nodeEncryptionLabel,
  requiresEncryption,
  sendsEncrypted,
  wireGuardProblemOf,
} from '../../model/network/node-encryption.js';
import { abbreviatedList, abbreviatedNodeList, nodeDisplayName } from '../../model/node/node-names.js';
import { isAttachedToHost } from '../../model/service/service-networks.js';
import type { Problem } from '../../model/status/report.js';
import type { Cluster, Node } from '../../model/types.js';
import { wireGuardDevice } from '../../network/kernel/identifiers.js';
import type { View } from '../../store/view.js';
import { hasDirectPort } from './coverage.js';
import {
  awaitedDownNodes,
  cannotEncrypt,
  describeUnable,
  hasPublicAddress,
  isUp,
  nodesBehind,
  unconfirmedPaths,
  wantsEncryption,
} from './phases.js';
import type {} from './problem-codes.js';

const paths_max = 6;

/** A problem would make `shoal status` fail on a single server, or in a cluster whose owner has decided. */
const isOnlyNoted = (view: View) =>
  membersOf(view).length === 1 ||
  (clusterSetting(nodeEncryptionLabel, view.cluster()) === 'off' && !view.cluster()?.NodeEncryption);

export const nodeEncryptionStatus = {
  problems: (view) => (isOnlyNoted(view) ? [] : findProblems(view)),
  notices: (view) => (isOnlyNoted(view) ? findProblems(view) : bypassNotices(view)),
} satisfies FeatureStatus;

function findProblems(view: View): Problem[] {
  const [cluster, members] = [view.cluster(), membersOf(view)];
  if (cluster === undefined) return [];
  if (!cluster.NodeEncryption) return clearTextProblems(members);
  const [nodes, isWanted] = [members.filter(isUp), wantsEncryption(cluster, members)];
  const failed = nodes.filter((node) => isWanted && wireGuardProblemOf(node) !== '');
  if (failed.length > 0 || (isWanted && requiresEncryption(cluster)))
    return failed.map((node) => failedProblem(cluster, node, members.length === 1));
  const behind = nodesBehind(cluster, nodes);
  if (behind.length > 0) return [waitingProblem(behind)];
  if (!isWanted || sendsEncrypted(cluster)) return [];
  const down = awaitedDownNodes(cluster, members);
  return [down.length > 0 ? downNodesProblem(down) : blockedProblem(cluster, nodes)];
}

/** The warning at deployment is missed if the second node or the encryption came later. */
function bypassNotices(view: View): Problem[] {
  if (!sendsEncrypted(view.cluster())) return [];
  const specs = [...view.list('Service')].flatMap(({ Spec }) => Spec ?? []);
  const names = specs.filter((spec) => hasDirectPort(spec) || isAttachedToHost(spec)).map(({ Name }) => Name);
  if (names.length === 0) return [];
  return [
    newProblem('node-encryption-bypassed', '', {
      Severity: 'warning',
      Message: `Node encryption does not cover all traffic of ${abbreviatedList(names.sort())}`,
      Details: "The host's network, host-mode ports and ports at a fixed address are outside the tunnel.",
      Remedy: 'Between nodes, use service names on an overlay network, or TLS.',
    }),
  ];
}

const waitingProblem = (nodes: readonly Node[]): Problem =>
  newProblem('node-encryption-blocked', '', {
    Severity: 'warning',
    Message: `The switch of node encryption waits for ${abbreviatedNodeList(nodes)}`,
    Remedy: 'If this lasts, run "shoal network verify" there, and restart the Shoal daemon.',
  });

const downNodesProblem = (nodes: readonly Node[]): Problem =>
  newProblem('node-encryption-blocked', '', {
    Severity: 'warning',
    Message: `Traffic between nodes is not encrypted yet: the check of the paths waits for ${abbreviatedNodeList(nodes)}`,
    Details: 'A node that is down cannot be checked, and would be cut off on its return if it cannot use WireGuard.',
    Remedy: 'Start or remove the nodes that are down, and encryption starts by itself. To start it without them:',
    Command: encryptionCommand('on'),
  });

function clearTextProblems(members: readonly Node[]): Problem[] {
  const [exposed, unable] = [members.filter(hasPublicAddress), members.filter(cannotEncrypt)];
  if (exposed.length === 0 || members.length === 1) return [];
  return [
    newProblem('node-traffic-unencrypted', '', {
      Severity: 'warning',
      Message: `Traffic between nodes is not encrypted, although it uses the public addresses of ${abbreviatedNodeList(exposed)}`,
      Details: "Anyone on the path can read it, including the cookies and passwords of your HTTPS sites' visitors.",
      Remedy:
        unable.length === 0
          ? 'Turn on WireGuard, which needs no downtime and no other port:'
          : `First fix or remove the nodes that cannot use WireGuard: ${describeUnable(unable)}. Then run:`,
      Command: encryptionCommand('on'),
    }),
  ];
}

function failedProblem(cluster: Cluster, node: Node, isAlone: boolean): Problem {
  const [name, cause] = [nodeDisplayName(node), wireGuardProblemOf(node)];
  const effect = sendsEncrypted(cluster)
    ? 'its tasks and ports may be cut off from other nodes'
    : 'traffic between nodes is not encrypted yet';
  return newProblem('node-encryption-failed', node.ID, {
    Severity: sendsEncrypted(cluster) && !isAlone ? 'error' : 'warning',
    Message: `${name} cannot use WireGuard, so ${isAlone ? 'no other node can join' : effect}`,
    Details: `Cause: ${cause}.`,
    Remedy: `Fix that on ${name}. Encryption then starts by itself.`,
    Facts: { node: name, nodeID: node.ID, cause },
  });
}

function blockedProblem(cluster: Cluster, nodes: readonly Node[]): Problem {
  const paths: string[] = [];
  for (const path of unconfirmedPaths(nodes)) {
    if (paths.push(`from ${path.map(nodeDisplayName).join(' to ')}`) === paths_max) break;
  }
  const others = nodes.length < 2 ? 'That needs two nodes that are up.' : '';
  return newProblem('node-encryption-blocked', '', {
    Severity: 'warning',
    Message: 'Traffic between nodes is not encrypted yet: the paths between them are being checked',
    Details: paths.length > 0 ? `No encrypted probe has arrived ${paths.join(', ')}.` : others,
    Remedy: `If this lasts, allow ${dataPathPortOf(cluster)}/udp between the nodes, also on their interface ${wireGuardDevice}. Encryption then starts by itself. The tunnel check of "shoal doctor" finds a closed port.`,
  });
}
