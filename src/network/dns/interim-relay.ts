import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import type { Clock } from '../../model/async/clock.js';
import type { Random } from '../../model/random.js';
import { replyTo } from '../udp-reply.js';
import { dnsPort, gatewayDnsPort } from './resolv-conf.js';

/** How often the address is tried until the former daemon has released it, and how often waiting queries are sent to the next one. */
const bindInterval_ms = 2;
const sendInterval_ms = 50;
/** The engine's resolver waits for 4 s. */
const query_ms_max = 5_000;
/** Some containers send many queries at once. */
const waiting_max = 1_000;

interface WaitingQuery {
  from: RemoteInfo;
  bytes: Buffer;
  id: number;
  until_ms: number;
}

/**
 * Takes the place of a daemon's DNS server at a gateway's address without knowing any names: queries wait here until the next daemon listens at the
 * same address, and are then passed on to it.
 */
export class InterimRelay {
  private readonly waiting = new Map<number, WaitingQuery>();
  private server: Socket | undefined;
  private sender: Socket | undefined;

  constructor(
    private readonly gateway: string,
    private readonly clock: Clock,
    private readonly random: Random,
    /** Where the former daemon listened, and where the next one will. */
    private readonly ports = { former: dnsPort, next: gatewayDnsPort },
  ) {}

  /** Listens as soon as the address is free. */
  start(): void {
    const server = createSocket({ type: 'udp4', reuseAddr: true });
    server.once('error', () => {
      server.close();
      this.clock.after(bindInterval_ms, () => this.start());
    });
    server.bind(this.ports.former, this.gateway, () => {
      server.removeAllListeners('error').on('error', () => {});
      server.on('message', (bytes, from) => this.receive(bytes, from));
      server.unref(); // the program ends when it is told to
      this.server = server;
      const sender = createSocket('udp4');
      sender.on('error', () => {});
      sender.on('message', (answer) => this.respond(answer));
      sender.bind(0, this.gateway, () => {
        sender.unref();
        this.sender = sender;
        this.sendWaiting();
      });
    });
  }

  private receive(bytes: Buffer, from: RemoteInfo): void {
    if (bytes.length < 12 || this.waiting.size >= waiting_max) return;
    const key = this.random.below(0x1_0000);
    this.waiting.set(key, { from, bytes, id: bytes.readUInt16BE(0), until_ms: this.clock.monotonic() + query_ms_max });
  }

  private sendWaiting(): void {
    for (const [key, { bytes, until_ms }] of this.waiting) {
      if (this.clock.monotonic() > until_ms) this.waiting.delete(key);
      else this.sender?.send(withID(bytes, key), this.ports.next, this.gateway, () => {});
    }
    this.clock.after(sendInterval_ms, () => this.sendWaiting());
  }

  private respond(answer: Buffer): void {
    if (answer.length < 12) return;
    const query = this.waiting.get(answer.readUInt16BE(0));
    this.waiting.delete(answer.readUInt16BE(0));
    if (query && this.server) replyTo(this.server, query.from, withID(answer, query.id));
  }
}

function withID(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}
