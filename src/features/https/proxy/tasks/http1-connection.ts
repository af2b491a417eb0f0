import type { OnReadOpts, Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { Clock } from '../../../../model/async/clock.js';
import { headerIn, headerLines } from '../header-lists.js';
import type { ProxyLimits } from '../limits.js';
import { writeInBatch } from '../write-batch.js';
import { AnswerParser, readBuffer } from './answer-parser.js';
import type { CallFailure, CallListener, TaskCall, TaskRequest } from './call.js';

/** The kernel asks after this long whether the task's machine is still there. */
export const taskKeepAlive_ms = 15_000;
const methodsWithBody = new Set(['POST', 'PUT', 'PATCH']);
/** An NTLM handshake may begin with one of these, and then needs its connection again. */
const webdavMethodsWithBody = new Set(['PROPFIND', 'PROPPATCH', 'REPORT', 'SEARCH', 'LOCK']);

export interface TaskDialer {
  readonly clock: Clock;
  readonly limits: ProxyLimits;
  /** `tlsName`: undefined without TLS. */
  connect(tlsName?: string, more?: { onread?: OnReadOpts; ALPNProtocols?: string[] }): Socket;
}

export interface Http1Pool {
  readonly endpoint: TaskDialer;
  readonly isPrivate: boolean;
  keep(connection: Http1Connection): void;
  forget(connection: Http1Connection): void;
}

/** A connection to a task, for one request at a time. */
export class Http1Connection implements TaskCall {
  isConnecting = true;
  idleSince_ms = 0;
  private readonly socket: Socket;
  private readonly parser: AnswerParser;
  private readonly cancelTimeout: () => void;
  private request: TaskRequest | undefined;
  private listener: CallListener | undefined;
  private isReused = false;
  private hasRead = false;
  private isTunnel = false;
  private isPaused = false;
  /** Set while the request's body is being sent. */
  private stopSending: (() => void) | undefined;
  private readsAfterReset = false;
  /** The code with which a write has failed. */
  private writeError: string | undefined;

  /** `tlsName`: undefined without TLS. */
  constructor(
    private readonly pool: Http1Pool,
    readonly tlsName: string | undefined,
    connect_ms: number,
  ) {
    const { clock, limits } = pool.endpoint;
    this.parser = new AnswerParser(limits.answerHead_bytes);
    this.socket = pool.endpoint.connect(tlsName, {
      onread: { buffer: readBuffer, callback: (bytes) => this.onRead(bytes) },
    });
    this.cancelTimeout = clock.after(connect_ms, () =>
      // After the next poll: a busy process may not have seen yet that it is connected.
      setImmediate(() => this.isConnecting && this.fail('the connection timed out', 'busy')),
    );
    this.socket
      .once(tlsName === undefined ? 'connect' : 'secureConnect', () => this.onConnect())
      .on('error', (error: NodeJS.ErrnoException) => this.onError(error.code ?? error.message))
      .on('end', () => this.onEnd());
  }

  start(request: TaskRequest, listener: CallListener): this {
    this.request = request;
    this.listener = listener;
    this.hasRead = false;
    if (!this.isConnecting) this.send(request);
    return this;
  }

  pause(): void {
    this.isPaused = true;
    this.socket.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.socket.resume();
  }

  abort(): void {
    this.listener = this.request = undefined;
    this.cancelTimeout();
    this.stopSending?.();
    this.pool.forget(this);
    this.socket.destroy();
  }

  tunnel(from: Readable): void {
    this.expectEarlyClose();
    from.pipe(this.socket);
  }

  private onConnect(): void {
    this.isConnecting = false;
    this.cancelTimeout();
    this.socket.setNoDelay(true).setKeepAlive(true, taskKeepAlive_ms);
    if (this.request) this.send(this.request);
  }

  private send(request: TaskRequest): void {
    const { method, target, authority, headers, body, hasLength, upgrade, takesTrailers } = request;
    let head = `${method} ${target} HTTP/1.1\r\nHost: ${authority}\r\n${headerLines(headers)}`;
    if (upgrade !== '') head += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
    if (request.expectsContinue) head += 'Expect: 100-continue\r\n';
    if (takesTrailers) head += 'TE: trailers\r\n';
    if (!hasLength && body) head += 'Transfer-Encoding: chunked\r\n';
    else if (!hasLength && methodsWithBody.has(method)) head += 'Content-Length: 0\r\n';
    this.parser.expect(method);
    if (body) this.expectEarlyClose();
    this.socket.cork();
    writeInBatch(() => this.socket.uncork());
    this.socket.write(`${head}\r\n`, 'latin1');
    if (body) this.sendBody(body, !hasLength);
  }

  /** A task may answer and close while it is still being sent something. */
  private expectEarlyClose(): void {
    if (this.readsAfterReset) return;
    this.readsAfterReset = true;
    readAfterReset(this.socket, (code) => {
      this.writeError = code;
      if (!this.listener) this.abort();
    });
  }

  private sendBody(body: Readable, isChunked: boolean): void {
    const { socket } = this;
    const onDrain = () => body.resume();
    const onData = (chunk: Buffer) => {
      if (chunk.length === 0) return;
      socket.cork();
      if (isChunked) socket.write(`${chunk.length.toString(16)}\r\n`, 'latin1');
      socket.write(chunk);
      if (isChunked) socket.write('\r\n', 'latin1');
      socket.uncork();
      if (socket.writableNeedDrain) body.pause();
    };
    const onEnd = () => {
      // A stream of HTTP/2 that is reset also ends. The task must not take what it got for the whole body.
      if ((body as { aborted?: boolean }).aborted) return;
      if (isChunked) socket.write('0\r\n\r\n', 'latin1');
      this.stopSending?.();
    };
    this.stopSending = () => {
      this.stopSending = undefined;
      body.off('data', onData).off('end', onEnd);
      socket.off('drain', onDrain);
    };
    socket.on('drain', onDrain);
    if (body.readableEnded)
      onEnd(); // an empty one ends without being read
    else body.on('data', onData).on('end', onEnd).resume();
  }

  private onRead(bytes: number): boolean {
    const { parser, listener } = this;
    this.hasRead = true;
    if (!listener) this.abort();
    else if (this.isTunnel) listener.onBody(readBuffer.subarray(0, bytes), false);
    else {
      const hadHead = parser.status !== 0;
      const isValid = parser.parse(bytes);
      if (parser.hasContinued && !hadHead) listener.onContinue();
      if (!isValid) parser.keepsConnection = false;
      if (!isValid && !parser.isComplete) this.fail('its response is not valid HTTP');
      else if (parser.status === 101 && this.request?.upgrade === '')
        this.fail('it switched protocols without an upgrade request');
      else if (parser.status !== 0) this.deliver(listener, hadHead);
    }
    return true;
  }

  private deliver(listener: CallListener, hadHead: boolean): void {
    const { status, headers, bodyStart, bodyEnd, isComplete, trailers } = this.parser;
    const chunk = bodyEnd > bodyStart ? readBuffer.subarray(bodyStart, bodyEnd) : undefined;
    this.isTunnel = status === 101;
    if (isComplete) this.release();
    if (!hadHead) {
      const isEnd = isComplete && !chunk && !trailers;
      listener.onHead(status, headers, isEnd);
      if (isEnd) return;
    }
    if (isComplete || this.listener) listener.onBody(chunk, isComplete, isComplete ? trailers : undefined);
  }

  private release(): void {
    const { request } = this;
    const { isPrivate } = this.pool;
    const method = request?.method ?? '';
    const isBodyUsual = methodsWithBody.has(method) || (isPrivate && webdavMethodsWithBody.has(method));
    const isUninvited = request?.expectsContinue && !this.parser.hasContinued;
    // A task that ignores the body of a GET would read it as the next request, and its answer would go to another client.
    const mayHaveUnread = request?.body && (this.stopSending || isUninvited || !isBodyUsual);
    // The task has authenticated the connection by a scheme that `PrivatePools` does not know.
    const wouldShareUser = !isPrivate && headerIn(this.parser.headers, 'persistent-auth')?.toLowerCase() === 'true';
    if (!this.parser.keepsConnection || mayHaveUnread || wouldShareUser || this.writeError) {
      this.abort();
      return;
    }
    this.listener = this.request = undefined;
    this.isReused = true;
    if (this.isPaused) this.resume();
    this.pool.keep(this);
  }

  private onError(reason: string): void {
    if (reason === 'ECONNRESET' && this.isRefusal) this.onEnd();
    else this.fail(reason);
  }

  /** Closing a connection with an unread body resets it. So a reset ends such an answer, whereas it cuts any other that has no length. */
  private get isRefusal(): boolean {
    return this.request?.body !== undefined && this.parser.status >= 400;
  }

  private onEnd(): void {
    const { listener, parser } = this;
    const isCut = this.writeError === 'ECONNRESET' && !this.isRefusal;
    if (listener && parser.status >= 200 && !isCut) parser.finish();
    if (listener && this.hasRead && (this.isTunnel || parser.isComplete)) {
      this.abort();
      listener.onBody(undefined, true);
    } else this.fail('it closed the connection');
  }

  private fail(reason: string, beforeConnect: CallFailure = 'unreachable'): void {
    const { listener } = this;
    const afterConnect: CallFailure = this.isReused && !this.hasRead ? 'stale' : 'broken';
    this.abort();
    listener?.onFailure(this.isConnecting ? beforeConnect : afterConnect, reason);
  }
}

type Written = (error?: NodeJS.ErrnoException | null) => void;

/**
 * Node destroys a socket whose write fails, and with it what the peer sent before it closed, which the kernel still has. Here such a write never
 * completes, so nothing more is sent, and the socket is read to its end.
 *
 * `onReset` gets EPIPE if the peer had ended its side in order, or else ECONNRESET. Reading no longer tells the two apart.
 */
function readAfterReset(socket: Socket, onReset: (code: string) => void): void {
  const { _write, _writev } = socket;
  const unlessReset =
    (done: Written): Written =>
    (error) =>
      error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? onReset(error.code) : done(error);
  socket._write = (chunk, encoding, done) => _write.call(socket, chunk, encoding, unlessReset(done));
  socket._writev = (chunks, done) => _writev!.call(socket, chunks, unlessReset(done));
}
