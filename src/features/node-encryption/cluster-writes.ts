import type { ClusterEffects } from '../../api/objects/cluster-effects.js';
import { membersOf } from '../../manager/membership/rejoin.js';
import { ShoalError } from '../../model/errors.js';
import { nodeEncryptionLabel, sendsEncrypted } from '../../model/network/node-encryption.js';
import { abbreviatedNodeList } from '../../model/node/node-names.js';
import type { SwarmSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { cannotEncrypt, describeUnable, hasPublicAddress, isUp } from './phases.js';

/** Refuses to turn on encryption that cannot work, and warns of what a switch leaves open. */
export function nodeEncryptionEffects(view: View, { Labels }: SwarmSpec): ClusterEffects {
  const [cluster, members] = [view.cluster(), membersOf(view)];
  const value = nodeEncryptionLabel.read(Labels);
  const warnings: string[] = [];
  const isSwitched =
    value !== nodeEncryptionLabel.read(cluster?.Spec?.Labels) && value === (sendsEncrypted(cluster) ? 'off' : 'on');
  if (!isSwitched) return { changes: [], warnings };
  const [unable, down] = [members.filter(cannotEncrypt), members.filter((node) => !isUp(node))];
  if (value === 'on' && unable.length > 0)
    throw new ShoalError(
      'failed-precondition',
      `node-encryption was not changed. First fix or remove the nodes that cannot use WireGuard: ${describeUnable(unable)}`,
    );
  if (value === 'off' && members.some(hasPublicAddress))
    warnings.push("Nodes have public addresses: anyone on the path between them can read your visitors' requests.");
  if (down.length > 0)
    warnings.push(
      `Nodes that are down are not checked, and cannot reach the tasks of other nodes until they reach a manager: ${abbreviatedNodeList(down)}.`,
    );
  return { changes: [], warnings };
}
