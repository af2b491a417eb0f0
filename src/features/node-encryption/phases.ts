import { membersOf } from '../../manager/membership/rejoin.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { looksLikeIPv6 } from '../../model/network/ip.js';
import {
  isPublicAddress,
  nodeEncryptionLabel,
  sendsEncrypted,
  wireGuardKeyOf,
  wireGuardProblemOf,
} from '../../model/network/node-encryption.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Cluster, Node } from '../../model/types.js';
import type { View } from '../../store/view.js';

type Phase = Cluster['NodeEncryption'];

/** Nodes in neighbouring phases understand each other. */
const phases: readonly Phase[] = [undefined, 'checking', 'sending', 'on'];

export const hasPublicAddress = (node: Node): boolean => isPublicAddress(dataPathAddressOf(node));

/** A node that is down is not waited for: it gets the phase before it works again. */
export const isUp = ({ Status }: Node) => Status?.State !== 'down';

/** Because of its address or its daemon's privileges. Other nodes show their problems only when they try. */
export const cannotEncrypt = (node: Node) => wireGuardKeyOf(node) === undefined && wireGuardProblemOf(node) !== '';

export const describeUnable = (nodes: readonly Node[]) =>
  abbreviatedList(nodes.map((node) => `${nodeDisplayName(node)} (${wireGuardProblemOf(node)})`));

/** Only an explicit `off` ends encryption: some clients drop all labels with any update of the cluster. */
export function wantsEncryption(cluster: Cluster, members: readonly Node[]): boolean {
  const setting = clusterSetting(nodeEncryptionLabel, cluster);
  if (sendsEncrypted(cluster)) return setting !== 'off';
  if (setting !== 'auto') return setting === 'on';
  const isPublic = members.some((node) => hasPublicAddress(node) && !looksLikeIPv6(dataPathAddressOf(node)));
  return isPublic && (members.length === 1 || !members.some(cannotEncrypt));
}

/** The nodes with a tunnel that have not applied the cluster's phase yet. */
export const nodesBehind = ({ NodeEncryption }: Cluster, nodes: readonly Node[]): Node[] =>
  nodes.filter(
    ({ Description }) =>
      wireGuardKeyOf({ Description }) &&
      !Description!.Tunnel?.Absent &&
      Description!.WireGuard!.Phase !== NodeEncryption,
  );

/** The paths between these nodes on which no encrypted probe has arrived lately. */
export function* unconfirmedPaths(nodes: readonly Node[]): Generator<[from: Node, to: Node]> {
  for (const to of nodes) {
    const heard = new Set(to.Description?.WireGuard?.HeardFrom);
    for (const from of nodes) if (from !== to && !heard.has(from.Number)) yield [from, to];
  }
}

/** Unless the owner has asked for encryption, the check waits for nodes that are down: one without WireGuard would be cut off on its return. */
export const awaitedDownNodes = (cluster: Cluster, members: readonly Node[]): Node[] =>
  clusterSetting(nodeEncryptionLabel, cluster) === 'auto' ? members.filter((node) => !isUp(node)) : [];

/** The phase that the cluster is to have now: the present one, or a step towards what is wanted. Pure. */
export function nextPhase(view: View): Phase {
  const cluster = view.cluster();
  if (cluster === undefined) return undefined;
  const [phase, members] = [cluster.NodeEncryption, membersOf(view)];
  const target = wantsEncryption(cluster, members) ? 'on' : undefined;
  if (phase === target || members.length === 1) return target;
  if (phase === undefined) return 'checking';
  const nodes = members.filter(isUp);
  if (nodesBehind(cluster, nodes).length > 0) return phase;
  if (phase === 'checking' && target === 'on') {
    const lacksNodes = nodes.length < 2 || awaitedDownNodes(cluster, members).length > 0;
    if (lacksNodes || !unconfirmedPaths(nodes).next().done) return phase;
  }
  return phases[phases.indexOf(phase) + (target === 'on' ? 1 : -1)];
}
