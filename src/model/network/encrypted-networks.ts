import { abbreviatedList, nodeDisplayName } from '../node/node-names.js';
import type { Network, NetworkSpec, Node } from '../types.js';

/** Docker's option of `network create` for encryption between nodes. */
export const encryptedOption = 'encrypted';

/** Its values, as Go reads a boolean, and the words of YAML for true; alone (`--opt encrypted`) it is ''. */
export const encryptedValues: ReadonlyMap<string, boolean> = new Map([
  ...['', '1', 't', 'T', 'true', 'TRUE', 'True', 'y', 'Y', 'yes', 'Yes', 'YES', 'on', 'On', 'ON'].map(
    (text): [string, boolean] => [text, true],
  ),
  ...['0', 'f', 'F', 'false', 'FALSE', 'False'].map((text): [string, boolean] => [text, false]),
]);

export function isEncrypted({ Spec }: Pick<Network, 'Spec'>): boolean {
  return requestsEncryption(Spec);
}

/** The same for a network that is being created. */
export function requestsEncryption(spec: NetworkSpec | null): boolean {
  const options = spec?.DriverConfiguration?.Options ?? {};
  return Object.hasOwn(options, encryptedOption) && (encryptedValues.get(options[encryptedOption]!) ?? true);
}

/** Whether the node's kernel supports encrypted networks. */
export function canEncrypt({ Description }: Pick<Node, 'Description'>): boolean {
  return (Description?.Encryption?.Epoch ?? 0) !== 0;
}

/** Why none of the nodes supports encrypted networks, each reason with its nodes; undefined when one does. */
export function encryptionUnsupportedReason(nodes: Iterable<Node>): string | undefined {
  const nodesByReason = new Map<string, string[]>();
  for (const node of nodes) {
    if (canEncrypt(node)) return undefined;
    const reported =
      node.Description?.Encryption?.UnsupportedReason || 'it has not reported whether its kernel supports encryption';
    const reason = reported.slice(0, reasonLength_max); // nodes are not trusted to be brief
    nodesByReason.getOrInsert(reason, []).push(nodeDisplayName(node));
  }
  return [...nodesByReason].map(([reason, hosts]) => `${abbreviatedList(hosts)}: ${reason}`).join('; ');
}

const reasonLength_max = 300;
