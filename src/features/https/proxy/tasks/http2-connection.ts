import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { type HeaderList, headerFields, headerListOf } from '../header-lists.js';
import type { CallFailure, CallListener, TaskCall, TaskRequest } from './call.js';
import { type TaskDialer, taskKeepAlive_ms } from './http1-connection.js';

/** What servers allow at least, by the standard's advice. */
const streams_max = 100;

/** HTTP/2 to a task. */
export class Http2Connection {
  readonly session: ClientHttp2Session;
  calls = 0;
  isReused = false;
  /** The task has sent its settings. Until then no request is sent, so that another task can still take it. */
  isReady = false;
  private readonly waiting = new Set<Http2Call>();

  /** `tlsName`: undefined without TLS. */
  constructor(
    endpoint: TaskDialer,
    readonly tlsName: string | undefined,
    connect_ms: number,
  ) {
    const socket = endpoint
      .connect(tlsName, { ALPNProtocols: ['h2'] })
      .setNoDelay(true)
      .setKeepAlive(true, taskKeepAlive_ms);
    const session = connect('http://task', { createConnection: () => socket, settings: { enablePush: false } });
    let reason = 'it does not respond with HTTP/2';
    const giveUp = (failure: CallFailure) => {
      cancelTimeout();
      session.destroy();
      socket.destroy();
      for (const call of this.waiting) call.fail(failure, reason);
      this.waiting.clear();
    };
    const cancelTimeout = endpoint.clock.after(connect_ms, () => setImmediate(() => this.isReady || giveUp('busy')));
    this.session = session
      .on('error', (error: NodeJS.ErrnoException) => {
        reason = error.code ?? error.message;
      })
      .once('close', () => this.isReady || giveUp('unreachable'))
      .once('remoteSettings', () => {
        cancelTimeout();
        this.isReady = true;
        for (const call of this.waiting) call.send();
        this.waiting.clear();
      });
  }

  get isOpen(): boolean {
    return !this.session.closed && !this.session.destroyed;
  }

  get hasRoom(): boolean {
    const allowed = this.isReady ? this.session.remoteSettings.maxConcurrentStreams : undefined;
    return this.calls < Math.min(allowed ?? streams_max, streams_max);
  }

  start(request: TaskRequest, listener: CallListener): TaskCall {
    const call = new Http2Call(this, request, listener);
    if (this.isReady) call.send();
    else this.waiting.add(call);
    return call;
  }
}

class Http2Call implements TaskCall {
  private stream: ClientHttp2Stream | undefined;
  private readonly cancel = new AbortController();
  private isOver = false;

  constructor(
    private readonly connection: Http2Connection,
    private readonly request: TaskRequest,
    private readonly listener: CallListener,
  ) {
    connection.calls += 1;
  }

  get isConnecting(): boolean {
    return this.stream === undefined;
  }

  send(): void {
    if (this.isOver) return;
    const { method, target, authority, headers, body, takesTrailers, expectsContinue } = this.request;
    const scheme = this.connection.tlsName === undefined ? 'http' : 'https';
    const fields = headerFields(headers);
    if (takesTrailers) fields.te = 'trailers';
    if (expectsContinue) fields.expect = '100-continue';
    try {
      this.stream = this.connection.session.request(
        { ':method': method, ':path': target, ':scheme': scheme, ':authority': authority, ...fields },
        { endStream: !body, signal: this.cancel.signal },
      );
    } catch (error) {
      queueMicrotask(() => this.fail('broken', (error as Error).message));
      return;
    }
    const { stream } = this;
    this.listen(stream);
    // A stream of HTTP/2 that is reset also ends. The task must not take what it got for the whole body.
    const onEnd = () => (body as { aborted?: boolean }).aborted || stream.end();
    if (body?.readableEnded)
      onEnd(); // an empty one ends without being read
    else body?.on('end', onEnd).pipe(stream, { end: false });
  }

  pause(): void {
    this.stream?.pause();
  }

  resume(): void {
    this.stream?.resume();
  }

  abort(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.connection.calls -= 1;
    if (!this.stream) return;
    this.request.body?.unpipe(this.stream);
    // Unlike close(), the signal resets the stream without ending its body first.
    if (!this.stream.closed && !(this.stream.readableEnded && this.stream.writableEnded)) this.cancel.abort();
    else this.stream.resume();
  }

  fail(failure: CallFailure, reason: string): void {
    if (this.isOver) return;
    this.abort();
    this.listener.onFailure(failure, reason);
  }

  private listen(stream: ClientHttp2Stream): void {
    const { listener, connection } = this;
    const { isReused } = connection;
    let hasHead = false;
    let trailers: HeaderList | undefined;
    const onBreak = () => {
      const isUnprocessed = stream.rstCode === constants.NGHTTP2_REFUSED_STREAM && !this.request.body;
      const failure = isReused && !hasHead ? 'stale' : 'broken';
      this.fail(isUnprocessed ? 'unreachable' : failure, `it reset the stream (${stream.rstCode})`);
    };
    stream
      .on('continue', () => this.isOver || listener.onContinue())
      .on('response', (fields, flags, raw: string[] = []) => {
        if (this.isOver) return;
        hasHead = connection.isReused = true;
        const isEnd = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
        if (isEnd) this.abort();
        listener.onHead(Number(fields[':status']), headerListOf(raw), isEnd);
        if (!isEnd && !this.isOver) listener.onBody(undefined, false);
      })
      .on('trailers', (_fields, _flags, raw: string[] = []) => {
        trailers = headerListOf(raw);
      })
      .on('data', (chunk: Buffer) => this.isOver || listener.onBody(chunk, false))
      .on('end', () => {
        if (this.isOver) return;
        if (!hasHead || (stream.rstCode && !trailers)) return onBreak();
        this.abort();
        listener.onBody(undefined, true, trailers);
      })
      .on('error', onBreak)
      .on('close', onBreak);
  }
}
