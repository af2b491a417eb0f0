import { addressesOf } from '../../../manager/reconcile/networking/ip-allocator.js';
import { contains, parseCIDR } from '../../../model/network/ip.js';
import { subnetsOf } from '../../../model/network/subnets.js';
import type { Network } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

const keyOf = (networkID: string, address: bigint | undefined) => `${networkID}/${address}`;

/** The addresses that services and tasks have, read once for a whole import. */
export class UsedAddresses {
  readonly #keys = new Set<string>();

  constructor(view: View) {
    for (const { Endpoint } of view.list('Service')) this.add(Endpoint?.VirtualIPs ?? []);
    for (const task of view.list('Task')) {
      for (const { networkID, address } of addressesOf(task)) this.#keys.add(keyOf(networkID, address));
    }
  }

  add(virtualIPs: readonly { NetworkID: string; Addr: string }[]): void {
    for (const { NetworkID, Addr } of virtualIPs) this.#keys.add(keyOf(NetworkID, parseCIDR(Addr)?.address));
  }

  /** Whether the address is one of the network's that no gateway, service or task has. */
  isFree(network: Network, cidr: string): boolean {
    const address = parseCIDR(cidr)?.address;
    if (address === undefined || this.#keys.has(keyOf(network.ID, address))) return false;
    return subnetsOf(network).some(({ block, gateway }) => contains(block, address) && gateway !== address);
  }
}
