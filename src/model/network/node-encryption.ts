import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import type { NetworkPeer, Node } from '../types.js';
import { contains, parseBlocks, parseIP } from './ip.js';

export const nodeEncryptionLabel = labelRow('shoal.node-encryption', oneOf('on', 'off', 'auto'), {
  on: 'cluster',
  flag: 'node-encryption',
  default: 'auto',
  help: 'Encrypt all traffic between nodes with WireGuard: "on", "off", or "auto" to turn it on once a node has a public address',
  guide: 'networking.md#encrypt-traffic-between-nodes',
});

const nonPublicBlocks = parseBlocks([
  ...['0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12'],
  ...['192.168.0.0/16', '198.18.0.0/15', '224.0.0.0/3', '::/127', 'fc00::/7', 'fe80::/10'],
]);

export function isPublicAddress(text: string): boolean {
  const address = parseIP(text);
  return address !== undefined && !nonPublicBlocks.some((block) => contains(block, address));
}

/** Of a cluster or one of its peers: whether nodes send nothing in clear text. */
export const sendsEncrypted = (of: Pick<NetworkPeer, 'NodeEncryption'> | undefined): boolean =>
  of?.NodeEncryption === 'sending' || of?.NodeEncryption === 'on';

/** Whether they also accept nothing in clear text. */
export const requiresEncryption = (of: Pick<NetworkPeer, 'NodeEncryption'> | undefined): boolean =>
  of?.NodeEncryption === 'on';

/** It becomes part of other nodes' configuration, so only a valid key may pass. */
export function wireGuardKeyOf({ Description }: Pick<Node, 'Description'>): string | undefined {
  const key = Description?.WireGuard?.PublicKey ?? '';
  return /^[A-Za-z\d+/]{42}[AEIMQUYcgkosw048]=$/.test(key) ? key : undefined;
}

/** Why the node cannot encrypt; '' if no reason is known. */
export function wireGuardProblemOf({ Description }: Node): string {
  return Description?.WireGuard?.Problem ?? '';
}

export const encryptionCommand = (value: 'on' | 'off') => `shoal swarm update --node-encryption ${value}`;
