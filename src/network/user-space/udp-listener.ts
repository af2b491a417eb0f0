import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { isLoopback, unmappedIPv4 } from '../../model/network/ip.js';
import { replyTo } from '../udp-reply.js';
import { bothFamilies, isUnsupportedFamily, type PortSettings } from './published-port.js';

/** `to`: the address that the datagram was sent to, as far as that is known; answers go out from it. */
export type DatagramHandler = (datagram: Buffer, from: RemoteInfo, to: string) => void;

/**
 * A UDP port at one address, or at all addresses of a family or of both.
 *
 * Clients accept answers only from the address that they sent to. A socket for all addresses does not learn which that was (Node has no IP_PKTINFO),
 * and answers from the one that the routing table chooses. So each address of the machine gets a socket of its own beside it.
 */
export class UdpListener {
  private readonly ofAddress = new Map<string, Socket>();
  private isClosed = false;

  private constructor(
    private readonly socket: Socket,
    private readonly address: string,
    private readonly port: number,
    private readonly settings: PortSettings,
    private readonly receive: DatagramHandler,
  ) {
    socket.on('message', (datagram, from) => receive(datagram, from, this.destinationOf(from)));
  }

  /** Throws the system's error. */
  static async open(address: string, port: number, settings: PortSettings, receive: DatagramHandler) {
    const socket = await (isWildcard(address) ? bindShared(address, port) : bind(newSocket(address), address, port));
    return new UdpListener(socket, address, port, settings, receive);
  }

  reply(to: RemoteInfo, from: string, bytes: Uint8Array): void {
    const own = this.ofAddress.get(from);
    if (own !== undefined) replyTo(own, { address: unmappedIPv4(to.address), port: to.port }, bytes);
    else replyTo(this.socket, to, bytes);
  }

  /** Has a socket for each of the machine's present addresses, as far as descriptors allow. Returns the addresses that are new. */
  followAddresses(): string[] {
    if (this.isClosed || !isWildcard(this.address)) return [];
    const { machineAddresses, budget } = this.settings;
    const present = machineAddresses().filter(
      (one) => this.address === bothFamilies || isIPv6(one) === isIPv6(this.address),
    );
    for (const address of this.ofAddress.keys()) if (!present.includes(address)) this.closeAt(address);
    const added = present.filter((address) => !this.ofAddress.has(address));
    for (const address of added) if (budget.takeSocket('address')) this.openAt(address);
    return added;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    for (const address of this.ofAddress.keys()) this.closeAt(address);
    await closeSocket(this.socket);
  }

  /** What arrives at the socket for all addresses was sent to one without a socket of its own. If only one can be meant, it is known. */
  private destinationOf({ address: sender }: RemoteInfo): string {
    const client = unmappedIPv4(sender);
    const [only, ...others] = this.followAddresses().filter(
      (address) => isIPv6(address) === isIPv6(client) && isLoopback(address) === isLoopback(client),
    );
    return only === undefined || others.length > 0 || client.includes('%') ? this.address : only;
  }

  private openAt(address: string): void {
    const socket = newSocket(address, { isShared: true });
    this.ofAddress.set(address, socket);
    socket.on('message', (datagram, from) => this.receive(datagram, from, address));
    bind(socket, address, this.port).catch(() => {
      // An address of IPv6 cannot be bound while the kernel checks that it is unique.
      if (this.ofAddress.get(address) === socket) this.closeAt(address);
    });
  }

  private closeAt(address: string): void {
    void closeSocket(this.ofAddress.get(address)!);
    this.ofAddress.delete(address);
    this.settings.budget.releaseSocket();
  }
}

const isWildcard = (address: string) => [bothFamilies, '0.0.0.0', '::'].includes(address);

/** Sockets for single addresses need one for all addresses that shares its port. Bound like that at once, it would share it with another program. */
async function bindShared(address: string, port: number): Promise<Socket> {
  const at = address === bothFamilies ? '::' : address;
  try {
    await closeSocket(await bind(newSocket(address), at, port));
  } catch (error) {
    if (address === bothFamilies && isUnsupportedFamily(error)) return bindShared('0.0.0.0', port);
    throw error;
  }
  return bind(newSocket(address, { isShared: true }), at, port);
}

function newSocket(address: string, { isShared } = { isShared: false }): Socket {
  const type = isIPv6(address) || address === bothFamilies ? 'udp6' : 'udp4';
  return createSocket({ type, ipv6Only: isIPv6(address), reuseAddr: isShared });
}

function bind(socket: Socket, address: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    socket.once('error', (error) => {
      void closeSocket(socket);
      reject(error);
    });
    socket.bind({ address, port, exclusive: true }, () => {
      socket.removeAllListeners('error');
      socket.on('error', () => {}); // a response could not be sent
      resolve(socket);
    });
  });
}

function closeSocket(socket: Socket): Promise<void> {
  return new Promise<void>((resolve) => socket.close(resolve)).catch(() => {}); // it is closed already
}
