import type * as grpc from '@grpc/grpc-js';
import { Backoff } from '../../model/async/backoff.js';
import type { ManagerBuild } from '../../model/feature-level.js';
import type { Runtime } from '../../model/runtime.js';
import { type Message, messageSize } from '../core/types.js';
import type { Member } from '../node.js';
import { encodeChunks, encodeHello } from '../wire/frame.js';
import { encodeBatch } from '../wire/message.js';
import { streamPath } from './service.js';

const asIs = (bytes: Buffer): Buffer => bytes;
/** Beyond this the peer is too slow, and further messages are dropped; Raft repeats those that are still needed. */
const maxQueueBytes = 32 * 1024 * 1024;
const batchBytes = 1024 * 1024;
const backoffMin_ms = 50;
const backoffMax_ms = 1000;

export interface OutboundOptions extends Runtime {
  self: Member;
  build(): ManagerBuild;
  unreachable(id: number): void;
}

/** One lane to one peer: a stream that is reopened, with exponential back-off and jitter, when it breaks. */
export class OutboundLane {
  private call: grpc.ClientWritableStream<Buffer> | undefined;
  private queue: Message[] = [];
  private queueBytes = 0;
  private blocked = false;
  private readonly backoff: Backoff;
  private cancelRetry: (() => void) | undefined;
  private stopped = false;

  constructor(
    private readonly parts: OutboundOptions,
    private readonly peer: Member,
    private readonly client: grpc.Client,
    private readonly name: string,
    /** The lane of the previous connection. Its failures still count, so that the log reports a lost peer only once. */
    replaced?: OutboundLane,
  ) {
    this.backoff = replaced?.backoff ?? new Backoff(backoffMin_ms, backoffMax_ms, parts.random);
  }

  send(message: Message): void {
    if (this.stopped || this.cancelRetry !== undefined || this.queueBytes > maxQueueBytes) {
      this.parts.unreachable(this.peer.id);
      return;
    }
    this.queue.push(message);
    this.queueBytes += messageSize(message);
  }

  /** Opens the stream ahead of its first message, unless it is open or has just failed. */
  prepare(): void {
    if (this.call === undefined && this.cancelRetry === undefined && !this.stopped) this.open();
  }

  /** Sends queued messages until the stream applies back pressure. */
  flush(): void {
    if (this.queue.length === 0) return;
    if (this.call === undefined) this.open();
    while (this.queue.length > 0 && !this.blocked && this.call !== undefined) this.writeBatch(this.call);
  }

  private writeBatch(call: grpc.ClientWritableStream<Buffer>): void {
    let count = 0;
    let bytes = 0;
    while (count < this.queue.length && (count === 0 || bytes < batchBytes)) {
      bytes += messageSize(this.queue[count] as Message);
      count++;
    }
    const batch = this.queue.splice(0, count);
    this.queueBytes -= bytes;
    const encoded = encodeBatch(batch, bytes + Math.ceil(bytes / 4));
    for (const frame of encodeChunks(encoded)) if (!call.write(frame)) this.blocked = true;
  }

  private open(): void {
    const call = this.client.makeClientStreamRequest<Buffer, Buffer>(streamPath, asIs, asIs, (error) =>
      this.closed(call, error?.details ?? 'closed by the peer'),
    );
    this.call = call;
    this.blocked = !call.write(encodeHello({ from: this.parts.self, to: this.peer.id, build: this.parts.build() }));
    call.on('drain', () => {
      if (this.call !== call) return;
      this.blocked = false;
      this.backoff.reset();
      this.flush();
    });
    // The callback above handles the error.
    call.on('error', () => {});
  }

  private closed(call: grpc.ClientWritableStream<Buffer>, reason: string): void {
    if (this.call !== call) return;
    this.call = undefined;
    this.blocked = false;
    this.queue = [];
    this.queueBytes = 0;
    if (this.stopped) return;
    const level = this.backoff.failures === 0 && this.name === 'control' ? 'info' : 'debug';
    const pause_ms = this.backoff.next_ms();
    this.parts.log.log(level, 'raft stream closed', { peer: this.peer, lane: this.name, reason, pause_ms });
    this.cancelRetry = this.parts.clock.after(pause_ms, () => {
      this.cancelRetry = undefined;
    });
    this.parts.unreachable(this.peer.id);
  }

  /** Call when the peer has opened a stream itself: it is reachable again. */
  resetBackoff(): void {
    this.backoff.reset();
  }

  stop(): void {
    this.stopped = true;
    this.cancelRetry?.();
    this.call?.end();
  }

  abort(): void {
    this.call?.cancel();
  }
}
