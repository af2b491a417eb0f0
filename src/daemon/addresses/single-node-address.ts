import { isIPv6 } from 'node:net';
import { joinHostPort } from '../../model/network/host-port.js';
import type { NodeState } from '../state/state-directory.js';
import { isUnspecified, splitHostPort } from './node-addresses.js';
import { isLocalAddress, sourceAddressFor } from './probe.js';

/** Addresses for documentation, to which the default route leads. */
const outside = { 4: '203.0.113.1', 6: '2001:db8::1' };

/**
 * Where the only node of a cluster moves when it has lost its address: to its listen address or that of its default route, and back when the former returns, as that of
 * a VPN may. With other nodes this would send their traffic over a network that the owner has not chosen. Undefined: it stays.
 */
export async function findSingleNodeMove({
  advertiseAddress,
  listenAddress,
  lostAddress,
  ownAddresses = [],
}: NodeState): Promise<Pick<NodeState, 'advertiseAddress' | 'lostAddress'> | undefined> {
  if (lostAddress && (await isLocalAddress(splitHostPort(lostAddress, 0, '').host)))
    return { advertiseAddress: lostAddress, lostAddress: undefined };
  const { host, port } = splitHostPort(advertiseAddress, 0, '');
  if (!ownAddresses.includes(host) || (await isLocalAddress(host))) return undefined;
  const listen = splitHostPort(listenAddress, 0, '').host;
  const isBound = !isUnspecified(listen) && (await isLocalAddress(listen));
  const found = isBound ? listen : await sourceAddressFor(outside[isIPv6(host) ? 6 : 4]);
  if (found === undefined) return undefined;
  return { advertiseAddress: joinHostPort({ host: found, port }), lostAddress: lostAddress ?? advertiseAddress };
}
