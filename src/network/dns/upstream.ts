import { createSocket, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import type { Runtime } from '../../model/runtime.js';

export interface UpstreamOptions extends Pick<Runtime, 'clock' | 'random'> {
  port: number;
}

/**
 * A socket costs more than a query, but its source port must stay hard to guess (RFC 5452). So a socket is used for a limited number of queries
 * and for a short time, and each query picks one of several at random.
 */
const sockets_max = 8;
const questions_max = 64;
const kept_ms = 1_000;

/** Asks one name server over UDP. */
export class Upstream {
  private readonly sockets: (UpstreamSocket | undefined)[] = Array.from({ length: sockets_max }, () => undefined);

  constructor(
    private readonly server: string,
    private readonly options: UpstreamOptions,
  ) {}

  /** Whether it has no open sockets. */
  get isIdle(): boolean {
    return this.sockets.every((port) => port === undefined || port.isClosed);
  }

  /** The answer, with the query's id; undefined if none came in time. */
  ask(query: Buffer, within_ms: number): Promise<Buffer | undefined> {
    const at = this.options.random.below(sockets_max);
    let port = this.sockets[at];
    if (port === undefined || port.isExhausted) {
      port = new UpstreamSocket(this.server, this.options);
      this.sockets[at] = port;
    }
    return port.ask(query, within_ms);
  }
}

interface PendingQuery {
  query: Buffer;
  end: (answer: Buffer | undefined) => void;
}

/** One connected socket, so the kernel drops datagrams of other senders. An answer counts when its id and question match. */
class UpstreamSocket {
  private readonly socket: Socket;
  private readonly pending = new Map<number, PendingQuery>();
  private isConnected = false;
  private remainingQueries = questions_max;
  private isOld = false;
  isClosed = false;

  constructor(
    server: string,
    private readonly options: UpstreamOptions,
  ) {
    this.socket = createSocket({ type: isIPv6(server) ? 'udp6' : 'udp4', lookup: passThrough });
    this.socket.on('error', () => this.close());
    this.socket.on('message', (answer) => this.handleAnswer(answer));
    this.socket.connect(options.port, server, () => {
      this.isConnected = true;
      for (const [id, { query }] of this.pending) this.send(query, id);
    });
    options.clock.after(kept_ms, () => {
      this.isOld = true;
      this.closeIfDone();
    });
  }

  /** Whether it accepts no further query. */
  get isExhausted(): boolean {
    return this.remainingQueries === 0 || this.isOld || this.isClosed;
  }

  ask(query: Buffer, within_ms: number): Promise<Buffer | undefined> {
    const { random, clock } = this.options;
    this.remainingQueries -= 1;
    let id = random.below(0x10000);
    while (this.pending.has(id)) id = random.below(0x10000);
    return new Promise((resolve) => {
      const end = (answer: Buffer | undefined) => {
        cancel();
        this.pending.delete(id);
        resolve(answer);
        this.closeIfDone();
      };
      const cancel = clock.after(within_ms, () => end(undefined));
      this.pending.set(id, { query, end });
      if (this.isConnected) this.send(query, id);
    });
  }

  private send(query: Buffer, id: number): void {
    const sent = Buffer.from(query);
    sent.writeUInt16BE(id, 0);
    this.socket.send(sent, (error) => {
      if (error) this.close();
    });
  }

  private handleAnswer(answer: Buffer): void {
    if (answer.length < header_bytes) return;
    const waiting = this.pending.get(answer.readUInt16BE(0));
    if (waiting === undefined || !isAnswerTo(waiting.query, answer)) return;
    waiting.query.copy(answer, 0, 0, 2);
    waiting.end(answer);
  }

  private closeIfDone(): void {
    if (this.isExhausted && this.pending.size === 0) this.close();
  }

  /** On an error (ICMP: nothing listens there), or when it is no longer needed. */
  private close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.socket.close();
    for (const { end } of [...this.pending.values()]) end(undefined);
  }
}

const header_bytes = 12;

/** Whether it is a response to this question, whatever its id (RFC 5452, 9.1). A server that could not read the question may leave it out. */
export function isAnswerTo(query: Buffer, answer: Buffer): boolean {
  if (answer.length < header_bytes || (answer.readUInt8(2) & 0x80) === 0) return false;
  if (answer.readUInt16BE(4) === 0) return (answer.readUInt8(3) & 15) !== 0;
  const question = questionOf(query);
  return question === questionOf(answer.subarray(0, header_bytes + question.length));
}

/** Name, type and class as on the wire, with the name in lower case, since some servers answer so. */
function questionOf(message: Buffer): string {
  let at = header_bytes;
  while ((message[at] ?? 0) !== 0 && at < message.length) at += (message[at] ?? 0) + 1;
  const name = message.toString('latin1', header_bytes, at).toLowerCase();
  return `${name}${message.toString('latin1', at, at + 5)}`;
}

/** `lookup` for sockets that are only given addresses: the default one would delay each datagram by a turn of the event loop. */
export function passThrough(
  address: string,
  _options: unknown,
  found: (error: null, address: string, family: number) => void,
): void {
  found(null, address, isIPv6(address) ? 6 : 4);
}
