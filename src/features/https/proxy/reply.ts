import { STATUS_CODES } from 'node:http';
import type { HttpRoute, MaintenanceResponse } from '../../../model/types.js';
import { accessLine } from './access-line.js';
import type { ClientRequest } from './clients/client-request.js';
import type { ClientConnection, OpenRequest } from './clients/connection.js';
import { allowanceOf, heldCeilingOf } from './clients/shares.js';
import type { HeaderList } from './header-lists.js';
import type { ProxyState } from './proxy-state.js';

/** Where an answer comes from. */
export interface ReplySource {
  pause(): void;
  resume(): void;
  /** The reply is over before the source has ended it. */
  cancel(): void;
  check(now_ms: number): void;
  /** The configuration has changed. */
  reconsider(): void;
}

/** Where a response goes: to the client, or to a middleware on the way there. */
export interface ResponseSink {
  head(status: number, headers: HeaderList, isEnd: boolean, mayHaveTrailers: boolean): void;
  /** `chunk` is lent until the return. */
  body(chunk: Buffer | undefined, isEnd: boolean, trailers?: HeaderList): void;
  /** Only the sink of a middleware's subrequest has it. Called instead of `head` if no server responds. */
  fail?(status: number): void;
}

/** The end of an answer up to this size leaves together with what precedes it. */
const small_bytes = 16 * 1024;
/** While the client has more than this to take, nothing is read from the task. */
const pauseAbove_bytes = 256 * 1024;
/** As nginx logs a client that has left before the answer. */
const clientGone = 499;

/** The answer to one request, from its arrival until the client has taken it: backpressure, counts and the access log. */
export class Reply implements OpenRequest, ResponseSink {
  /** 0 until the head is sent. */
  status = 0;
  isOver = false;
  /** Whether it appears in the metrics and the access log. */
  isRecorded = true;
  source: ReplySource | undefined;
  entry: { route: HttpRoute; host: string } | undefined;
  clientAddress: string;
  user: string | undefined;
  taskID: string | undefined;
  /** Why the task's answer is missing or incomplete. */
  error: string | undefined;
  onOver: (() => void) | undefined;
  private sent_bytes = 0;
  private held_bytes = 0;
  /** What waited of the request's body at the last check. */
  private upload_bytes = 0;
  private isEnded = false;
  #isPlannedDowntime = false;
  private isPaused = false;
  private stalledSince_ms: number | undefined;

  constructor(
    readonly state: ProxyState,
    readonly connection: ClientConnection,
    readonly request: ClientRequest,
    readonly began_ms: number,
  ) {
    this.clientAddress = connection.address;
    connection.requests.push(this);
    connection.share.requests += 1;
    state.total.requests += 1;
  }

  /** An answer of the proxy's own. */
  say(
    status: number,
    text = `${status} ${STATUS_CODES[status]}\n`,
    headers: HeaderList = [],
    sink: ResponseSink = this,
  ): void {
    if (this.isOver) return;
    const body = Buffer.from(text);
    const isEnd = body.length === 0 || this.request.method === 'HEAD';
    if (!headers.includes('content-type')) headers.push('content-type', 'text/plain; charset=utf-8');
    headers.push('content-length', `${body.length}`);
    sink.head(status, headers, isEnd, false);
    if (!isEnd) sink.body(body, true);
  }

  /** It is logged, but counts as no failed request. */
  showMaintenance({ Page, RetryAfterSeconds }: MaintenanceResponse): void {
    this.#isPlannedDowntime = true;
    const headers = {
      'content-type': 'text/html; charset=utf-8',
      'cache-control': 'no-store',
      'retry-after': `${RetryAfterSeconds}`,
    };
    this.say(503, Page, Object.entries(headers).flat());
  }

  head(status: number, headers: HeaderList, isEnd: boolean, mayHaveTrailers: boolean): void {
    const { state, connection, entry } = this;
    if (this.isOver) return;
    const isRetired = state.retiredAt_ms !== undefined;
    // Before the answer, so that a client that waits for it has sent no request that would be refused.
    if (isRetired) connection.goAway();
    // Pipelined requests that are in progress would be lost with the connection.
    const isLast = connection.isSpoiled || (isRetired && connection.requests.length === 1);
    try {
      this.request.sendHead(status, headers, { isEnd, isLast, mayHaveTrailers });
    } catch (error) {
      this.status = 502;
      this.cut(`the response headers cannot be sent: ${(error as Error).message}`);
      return;
    }
    this.status = status;
    const now_ms = state.options.clock.monotonic();
    if (this.isRecorded && !this.#isPlannedDowntime)
      state.countAnswer(entry?.route.ServiceID ?? '', entry?.host ?? '', status, now_ms - this.began_ms);
    if (isEnd) this.finish();
  }

  /** `chunk` is lent until the return. */
  body(chunk: Buffer | undefined, isEnd: boolean, trailers?: HeaderList): void {
    if (this.isOver) return;
    this.sent_bytes += chunk?.length ?? 0;
    const isLastAndSmall = isEnd && (chunk?.length ?? 0) <= small_bytes;
    if (chunk && !isLastAndSmall) this.send(chunk);
    else if (!isEnd) this.request.flush();
    if (!isEnd || this.isOver) return;
    this.hold(isLastAndSmall ? (chunk?.length ?? 0) : 0);
    this.isEnded = true;
    this.request.body?.resume();
    try {
      this.request.end(isLastAndSmall ? chunk : undefined, trailers, () => this.close());
    } catch (error) {
      this.cut(`the response trailers cannot be sent: ${(error as Error).message}`);
    }
  }

  cut(reason: string): void {
    if (this.isOver) return;
    this.error = reason;
    this.close();
    this.request.cut();
  }

  close(): void {
    if (this.isOver) return;
    this.finish();
    this.source?.cancel();
  }

  reconsider(): void {
    this.source?.reconsider();
  }

  check(now_ms: number): void {
    if (this.isOver) return;
    if (this.held_bytes > 0 || this.isEnded) this.stalledSince_ms ??= now_ms;
    const { limits, total } = this.state;
    const stall_ms = this.exceeds(allowanceOf('held_bytes', total, limits)) ? limits.crowdedStall_ms : limits.stall_ms;
    this.countUpload();
    if (now_ms - (this.stalledSince_ms ?? now_ms) >= stall_ms) this.cut('the client stopped reading');
    else if (this.upload_bytes > 0 && this.exceeds(heldCeilingOf(total, limits)))
      this.cut('the client has too many uploads waiting');
    else this.source?.check(now_ms);
  }

  /** Each stream of HTTP/2 may send a whole window that nothing has asked for. */
  private countUpload(): void {
    const waiting_bytes = this.request.version === '2.0' ? (this.request.body?.readableLength ?? 0) : 0;
    this.charge(waiting_bytes - this.upload_bytes);
    this.upload_bytes = waiting_bytes;
  }

  private exceeds(allowed_bytes: number): boolean {
    return this.connection.share.held_bytes > allowed_bytes && !this.connection.isTrusted;
  }

  private send(chunk: Buffer): void {
    const block = holdChunk(chunk);
    const { limits, total } = this.state;
    this.hold(block.length);
    this.request.send(block.subarray(0, chunk.length), () => {
      if (this.isOver) return;
      releaseChunk(block);
      this.hold(-block.length);
      this.stalledSince_ms = undefined;
      if (this.held_bytes > 0 || !this.isPaused) return;
      this.isPaused = false;
      this.source?.resume();
    });
    if (this.exceeds(heldCeilingOf(total, limits))) this.cut('the client leaves too many responses unread');
    else if (this.held_bytes > (this.exceeds(allowanceOf('held_bytes', total, limits)) ? 0 : pauseAbove_bytes)) {
      this.isPaused = true;
      this.source?.pause();
    }
  }

  private hold(bytes: number): void {
    this.held_bytes += bytes;
    this.charge(bytes);
  }

  private charge(bytes: number): void {
    this.connection.share.held_bytes += bytes;
    this.state.total.held_bytes += bytes;
  }

  private finish(): void {
    const { state, connection } = this;
    const now_ms = state.options.clock.monotonic();
    this.isOver = true;
    this.onOver?.();
    this.hold(-this.held_bytes);
    this.charge(-this.upload_bytes);
    connection.remove(this, now_ms);
    connection.share.requests -= 1;
    state.total.requests -= 1;
    this.request.body?.resume(); // what is left of it is dropped, so that the client gets to read the answer
    if (state.logsAccess && this.isRecorded) state.options.logAccess(() => this.logLine(now_ms));
  }

  /** Without the query, which often has secrets. */
  private logLine(now_ms: number): string {
    const { request } = this;
    return accessLine({
      time: new Date(this.state.options.clock.now()).toISOString(),
      client: this.clientAddress,
      user: this.user,
      method: request.method,
      scheme: this.connection.isSecure ? 'https' : 'http',
      host: request.authority,
      path: request.target.split('?', 1)[0],
      protocol: `HTTP/${request.version}`,
      status: this.status || clientGone,
      bytes: this.sent_bytes,
      duration_ms: Math.round((now_ms - this.began_ms) * 10) / 10,
      service: this.entry?.route.ServiceName,
      service_id: this.entry?.route.ServiceID,
      task: this.taskID,
      agent: request.fields['user-agent'],
      error: this.error,
    });
  }
}

/** A new buffer for each read of a large answer costs more, in page faults and collections, than encrypting it. So blocks are used again. */
const block_bytes = 256 * 1024;
const spare_max = 32;
const spare: Buffer[] = [];

/** A copy of `chunk`, at the start of a buffer that may be longer. */
function holdChunk(chunk: Buffer): Buffer {
  if (chunk.length < block_bytes / 8 || chunk.length > block_bytes) return Buffer.from(chunk);
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(block_bytes);
  chunk.copy(block);
  return block;
}

/** Only once nothing reads it any more. */
function releaseChunk(block: Buffer): void {
  if (block.length === block_bytes && spare.length < spare_max) spare.push(block);
}
