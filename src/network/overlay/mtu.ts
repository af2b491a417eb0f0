import type { AddressFamily } from '../../model/network/ip.js';
import type { Network } from '../../model/types.js';
import { plainTunnel, type Tunnel, tunnelOfNetwork } from '../kernel/identifiers.js';
import type { ObservedState } from '../kernel/observed-state.js';
import type { NetworkTopology } from '../routes/network-table.js';

// Sizes of packets and headers, in bytes.

const ip_bytes = 20;
/** What VXLAN adds to a packet besides the IP header (RFC 7348: 8, UDP 8, Ethernet 14). */
const vxlan_bytes = 30;
/** What ESP adds (RFC 4303, RFC 4106): header 8, nonce 8, check value 16. */
const esp_bytes = 32;
/** The encrypted trailer: padding length and next header. With it the encrypted part is padded to 32 bits. */
const espTrailer_bytes = 2;
const espAlignment_bytes = 4;
/** What WireGuard adds: IP 20, UDP 8, header 16, authentication tag 16. */
const wireGuard_bytes = 60;
const ipAndTCP_bytes = { 4: 40, 6: 60 };
/** The usual MTU of Ethernet. A device with a larger one says nothing of the path behind it, which may drop larger packets silently. */
const pathMTU_default = 1500;

/** The MTU inside the tunnel for an MTU between the machines. */
export function tunnelMTU(tunnel: Tunnel, underlayMTU = pathMTU_default): number {
  if (tunnel === plainTunnel) return underlayMTU - ip_bytes - vxlan_bytes;
  const encrypted_bytes = underlayMTU - ip_bytes - esp_bytes;
  return encrypted_bytes - (encrypted_bytes % espAlignment_bytes) - espTrailer_bytes - vxlan_bytes;
}

/** The default MTU of a network, the same as for Docker's overlay networks; less if the machine's own device has a smaller one. */
export function networkMTU(tunnel: Tunnel, deviceMTU = pathMTU_default): number {
  return tunnelMTU(tunnel, Math.min(deviceMTU, pathMTU_default));
}

/** The MTU of the tunnel device: more than `networkMTU` only if a network requests it, and never more than the machine's own device allows. */
export function tunnelDeviceMTU(
  tunnel: Tunnel,
  networks: Iterable<Pick<Network, 'Spec'>>,
  deviceMTU = pathMTU_default,
): number {
  const requested = [...networks]
    .filter((network) => tunnelOfNetwork(network) === tunnel)
    .map(({ Spec }) => Number(Spec?.DriverConfiguration?.Options['com.docker.network.driver.mtu'] ?? 0));
  return Math.min(tunnelMTU(tunnel, deviceMTU), Math.max(networkMTU(tunnel, deviceMTU), ...requested));
}

/** The MTU of the device by which this machine reaches the other nodes; undefined if unknown. */
export function underlayMTU(
  topology: NetworkTopology | undefined,
  nodeID: string,
  observed: ObservedState,
): number | undefined {
  return observed.mtuOf(topology?.localAddress ?? topology?.peers.get(nodeID)?.Address ?? '');
}

/** With this MTU, WireGuard's packets are no larger than those of a tunnel with `mtu` without it. The kernel fragments larger ones before they are encrypted. */
export const wireGuardMTU = (mtu: number) => mtu + ip_bytes + vxlan_bytes - wireGuard_bytes;

/** The largest TCP segment that passes such a tunnel and WireGuard in one piece. */
export const encryptedSegment_bytes = (mtu: number, family: AddressFamily) =>
  mtu - wireGuard_bytes - ipAndTCP_bytes[family];
