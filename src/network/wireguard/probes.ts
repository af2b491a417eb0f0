import { createSocket } from 'node:dgram';
import { once } from 'node:events';

// A probe is a VXLAN packet for no interface. It makes WireGuard shake hands, and the receiver's rules record that it has passed its firewall.

/** Used by no tunnel of Shoal or Docker. */
export const probeVNI = 4092;

/** Never rejects: a datagram that cannot be sent counts as lost. */
export async function sendDatagram(datagram: Buffer, address: string, port: number): Promise<void> {
  const socket = createSocket('udp4');
  const sent = new Promise((resolve) => socket.send(datagram, port, address, resolve));
  await Promise.race([sent, once(socket, 'error')]);
  socket.close();
}
