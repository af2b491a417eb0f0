import type { Node } from '../../model/types.js';
import type { View } from '../../store/view.js';

/**
 * To be called when the manager `self` starts. The function that it returns tells whether a node had its last session with this manager before that,
 * at an address that the manager no longer has. Such a node may know of no other.
 */
export function trackFormerAddress(store: View, self: string): (node: Node) => boolean {
  const address = () => store.get('Node', self)?.ManagerStatus?.Addr;
  const [startIndex, startAddress] = [store.index, address()];
  return ({ Status }) =>
    Status?.SessionManager === self && Status.SessionEpoch <= startIndex && address() !== startAddress;
}
