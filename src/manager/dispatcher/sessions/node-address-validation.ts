import { isIP } from 'node:net';
import { ShoalError } from '../../../model/errors.js';
import { hostPart } from '../../../model/network/ip.js';
import { isRoutable } from '../../../model/network/routable.js';
import type { Hello, Task, TaskAddress } from '../../../model/types.js';
import { directAddressProtocol } from '../../../network/routes/network-table.js';

// Every node connects to the addresses that other nodes report: published ports lead there. An address with a local meaning must not get
// there: it would lead clients to services that only the machine itself, or its cloud provider, may reach.

/**
 * Throws `invalid-argument` naming the field of an address that is no IP address or not routable between nodes. Local addresses are accepted
 * where this manager has one itself (`ownAddress`, host:port): the cluster runs on one machine.
 */
export function validateNodeAddress(field: string, address: string, ownAddress: string): void {
  if (isIP(address) === 0) throw new ShoalError('invalid-argument', `${field}: must be an IP address`);
  const isOnNetwork = isIP(hostPart(ownAddress)) === 0 || isRoutable(hostPart(ownAddress));
  if (isOnNetwork && !isRoutable(address)) {
    throw new ShoalError('invalid-argument', `${field}: ${address} is not routable between nodes`);
  }
}

/** The same for all addresses that a node reports. */
export function validateNodeAddresses({ Addr, ClusterAddr, DataPathAddr }: Hello, ownAddress: string): void {
  for (const [field, address] of Object.entries({ Addr, ClusterAddr: hostPart(ClusterAddr), DataPathAddr })) {
    if (address !== '') validateNodeAddress(`Hello.${field}`, address, ownAddress);
  }
}

/** The reported addresses of a task that can be right: on overlay networks the task's own, otherwise the node's (`nodeAddress`). */
export function validateTaskAddresses(
  reported: readonly TaskAddress[],
  task: Task,
  nodeAddress: string,
): TaskAddress[] {
  const own = new Set(task.NetworksAttachments.flatMap(({ Addresses }) => Addresses.map((one) => one.split('/')[0])));
  return reported.filter(({ Protocol, Host }) =>
    Protocol === directAddressProtocol ? own.has(Host) : Host === nodeAddress,
  );
}
