import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { messageOf } from '../../model/errors.js';
import { contains, formatIP, parseIP } from '../../model/network/ip.js';
import { type Subnet, segmentsOf } from '../../model/network/subnets.js';
import type { Runtime } from '../../model/runtime.js';
import type { Network } from '../../model/types.js';
import { machineAddresses } from '../host/machine-addresses.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { replyTo } from '../udp-reply.js';
import { type DnsClient, DnsRecords } from './dns-records.js';
import type { Forwarder } from './forwarder.js';
import { InternalHosts } from './internal-hosts.js';
import { LocalClients } from './local-clients.js';
import {
  addressAnswer,
  answerQuery,
  asDatagram,
  asksForExternalAddress,
  type ParsedQuery,
  serverFailure,
} from './query-answer.js';
import { gatewayDnsPort } from './resolv-conf.js';
import { encodeTcpMessage, TcpMessageReader } from './tcp-messages.js';
import { passThrough } from './upstream.js';

export interface DnsServerOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  forwarder: Forwarder;
  /** `gatewayDnsPort` when left out. */
  port?: number;
  /** Whether to answer over UDP only: a TCP port cannot be shared with the daemon that this server replaces. */
  isInterim?: boolean;
}

/** Limits for a network, and for one container, which must not use up the connections of the others. */
const tcpConnections_max = 256;
const tcpConnectionsOfOne_max = 16;
const idle_ms = 10_000;

/** Closes the sockets of one gateway address. */
type CloseListener = () => Promise<void>;

/**
 * The DNS server of this node's overlay networks, at each gateway's address, for the containers of that network alone. Their queries come through the
 * engine's resolver, which answers for containers of this node itself. dns-records.ts has the names, query-answer.ts reads a query and writes
 * the answer, and forwarder.ts asks external name servers for containers that do not ask them themselves.
 */
export class DnsServer {
  /** How the containers of this node are set up; the owner keeps it up to date. */
  readonly clients = new LocalClients();
  private readonly records = new DnsRecords(
    { peers: new Map(), networks: new Map(), services: new Map() },
    this.clients,
  );
  /** The addresses that this server listens on. */
  private readonly gateways = new Set<string>();
  /** By network and gateway. */
  private readonly listening = new Map<string, Promise<CloseListener | undefined>>();
  private rotation = 0;
  /** Why a port could not be opened, the last time that happened. */
  private failure = '';

  readonly hosts: InternalHosts;

  constructor(private readonly options: DnsServerOptions) {
    this.hosts = new InternalHosts({ ...options, machineAddresses });
  }

  /** Replaces the DNS records. The items of `topology` must not change afterwards. */
  updateRecords(topology: NetworkTopology): void {
    this.records.update(topology);
    this.hosts.update(topology.internalHosts);
  }

  /** Serves these networks, whose gateways are addresses of this node, and no others. */
  async serve(networks: readonly Network[]): Promise<void> {
    const endpoints = networks.flatMap((network) =>
      segmentsOf(network).map(({ ipv4 }) => ({ networkID: network.ID, ipv4 })),
    );
    const desired = new Map(
      endpoints.map((endpoint) => [`${endpoint.networkID} ${formatIP(endpoint.ipv4.gateway)}`, endpoint]),
    );
    const removed = [...this.listening.keys()].filter((id) => !desired.has(id));
    await Promise.all(removed.map((id) => this.stop(id)));
    await Promise.all(
      [...desired].map(async ([id, { networkID, ipv4 }]) => {
        if (!this.listening.has(id)) this.listening.set(id, this.listen(networkID, ipv4));
        if ((await this.listening.get(id)) === undefined) this.listening.delete(id); // tried again with the next call
      }),
    );
    const unserved = [...desired].flatMap(([id, { networkID }]) => (this.listening.has(id) ? [] : networkID));
    this.options.limitations?.set('dns-unavailable', unserved.length > 0 ? this.failure : undefined, unserved);
  }

  async close(): Promise<void> {
    this.hosts.close();
    await Promise.all([...this.listening.keys()].map((id) => this.stop(id)));
  }

  private async stop(id: string): Promise<void> {
    const listening = this.listening.get(id);
    this.listening.delete(id);
    await (await listening)?.();
  }

  private async listen(networkID: string, block: Subnet): Promise<CloseListener | undefined> {
    const gateway = formatIP(block.gateway);
    const asker = (source: string): DnsClient | undefined => {
      const diversion = this.clients.at(source)?.diversion;
      const address = diversion?.gateway === gateway ? diversion.address : source;
      const number = parseIP(address.replace(/^::ffff:/, ''));
      return number !== undefined && contains(block.block, number) ? { networkID, address } : undefined;
    };
    const ends: (() => Promise<void>)[] = [];
    try {
      const udp = await this.listenUDP(gateway, asker);
      ends.push(() => new Promise((resolve) => udp.close(() => resolve())));
      if (!this.options.isInterim) ends.push(await this.listenTCP(gateway, asker));
    } catch (error) {
      for (const end of ends) await end();
      this.options.log.warn('DNS server could not start for network', { network: networkID, reason: messageOf(error) });
      this.failure = messageOf(error);
      return undefined;
    }
    this.gateways.add(gateway);
    return async () => {
      this.gateways.delete(gateway);
      await Promise.all(ends.map((end) => end()));
    };
  }

  private listenUDP(host: string, askerAt: (address: string) => DnsClient | undefined): Promise<UdpSocket> {
    // Shared with interim-program.ts: of all sockets at an address, the kernel passes queries to the newest.
    const socket = createSocket({ type: 'udp4', lookup: passThrough, reuseAddr: true });
    socket.on('message', (bytes, from) => {
      const asker = askerAt(from.address);
      if (asker === undefined) return;
      const send = (answer: Buffer | undefined) => {
        if (answer !== undefined) replyTo(socket, from, answer);
      };
      // Answers from our own records avoid the promise, which would be a good part of their cost.
      const answer = this.answer(bytes, asker, 'udp');
      if (answer instanceof Promise) answer.then(send, (error) => this.logFailure(asker, error));
      else send(answer);
    });
    return new Promise((resolve, reject) => {
      socket.once('error', reject);
      socket.bind(this.port, host, () => {
        socket.off('error', reject).on('error', () => {}); // an answer could not be sent
        resolve(socket);
      });
    });
  }

  private async listenTCP(
    host: string,
    askerAt: (address: string) => DnsClient | undefined,
  ): Promise<() => Promise<void>> {
    const sockets = new Set<Socket>();
    const server: Server = createServer((socket) => {
      const address = socket.remoteAddress ?? '';
      const asker = askerAt(address);
      socket.on('error', () => socket.destroy());
      const ofOne = [...sockets].filter((one) => one.remoteAddress === address).length;
      if (asker === undefined || sockets.size >= tcpConnections_max || ofOne >= tcpConnectionsOfOne_max) {
        socket.destroy();
        return;
      }
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
      socket.setTimeout(idle_ms, () => socket.destroy());
      const frames = new TcpMessageReader();
      // One query at a time: a client that sends many without reading the answers delays only itself.
      let last: Promise<void> = Promise.resolve();
      socket.on('data', (bytes: Buffer) => {
        socket.pause();
        for (const query of frames.add(bytes)) {
          last = last.then(async () => {
            const answer = await this.answer(query, asker, 'tcp');
            if (answer === undefined) socket.destroy();
            else if (!socket.destroyed) socket.write(encodeTcpMessage(answer));
          });
        }
        last.then(
          () => socket.resume(),
          (error) => {
            this.logFailure(asker, error);
            socket.destroy();
          },
        );
      });
    });
    server.on('error', () => {}); // of a single accept
    await once(server.listen(this.port, host), 'listening');
    return () =>
      new Promise((resolve) => {
        for (const socket of sockets) socket.destroy();
        server.close(() => resolve());
      });
  }

  private get port(): number {
    return this.options.port ?? gatewayDnsPort;
  }

  /** Returns a promise only for names that no service or container has. */
  private answer(bytes: Buffer, asker: DnsClient, over: 'udp' | 'tcp'): Promise<Buffer> | Buffer | undefined {
    const reading = answerQuery(bytes, asker, this.records, this.rotation++);
    if (reading === undefined) return undefined;
    if (asksForExternalAddress(reading)) return this.answerHost(reading, asker, over);
    if (reading.answer !== undefined) return over === 'udp' ? asDatagram(reading.answer, reading) : reading.answer;
    return this.forwardQuery(reading, asker, over);
  }

  private async answerHost(reading: ParsedQuery, asker: DnsClient, over: 'udp' | 'tcp'): Promise<Buffer> {
    const address = await this.hosts.resolve(reading.question.name, this.records.hostClientOf(asker));
    if (address !== undefined) return addressAnswer(reading, address);
    return reading.answer ?? this.forwardQuery(reading, asker, over);
  }

  private async forwardQuery(reading: ParsedQuery, asker: DnsClient, over: 'udp' | 'tcp'): Promise<Buffer> {
    const lookup = this.records.externalLookupFor(asker);
    const outside = {
      client: asker.address,
      nameservers: typeof lookup === 'string' ? [] : lookup,
      excluded: this.gateways,
      protocol: over,
    };
    return (await this.options.forwarder.forward(reading.bytes, outside)) ?? serverFailure(reading);
  }

  private logFailure({ networkID, address }: DnsClient, error: unknown): void {
    this.options.log.error('DNS query failed', { network: networkID, from: address, error });
  }
}
