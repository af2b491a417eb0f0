import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import type { Clock } from '../../model/async/clock.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { type ErrorCode, messageOf, ShoalError } from '../../model/errors.js';
import type { ImageStore } from '../images/image-store.js';
import { dialEngine } from './dial-engine.js';
import type { EventStream } from './engine.js';
import { jsonLines } from './json-lines.js';

export interface EngineCall {
  query?: Record<string, string | boolean>;
  body?: object;
  /** A tar archive. */
  upload?: Readable;
  timeout_ms?: number;
}

export interface EngineEvent {
  Action: string;
  timeNano?: number;
  Actor: { ID: string; Attributes: Record<string, string | undefined> };
}

export const isWritableMount = ({ Action, Actor }: Partial<EngineEvent>): boolean =>
  Action === 'mount' && Actor?.Attributes?.['read/write'] !== 'false';

const timeout_ms_default = 120_000;
/** Their events have arrived long before so many more reads have followed. */
const reads_max = 256;

/** The real engine's client, for requests that `Engine` lacks. */
export interface EngineAccess extends Pick<EngineRequests, 'request' | 'download' | 'hijack' | 'events'> {
  images: ImageStore;
  /** Where the engine listens at present. */
  socketPath(): string;
}

/** Makes the calls to one engine: each has a timeout, and all can be aborted at once. */
export class EngineRequests {
  private readonly aborts = new Set<AbortController>();
  /** The latest calls of `whileReading`. */
  #reads: { containerID: string; from_ms: number; to_ms: number }[] = [];

  constructor(
    private readonly modem: Docker['modem'],
    private readonly clock: Clock,
  ) {}

  /** `what`: for the message of a timeout. */
  readonly request = <Response>(what: string, method: string, path: string, call: EngineCall = {}): Promise<Response> =>
    this.run(what, call.timeout_ms ?? timeout_ms_default, (abortSignal) =>
      dialEngine<Response>(this.modem, { ...modemRequest(method, path, call), abortSignal }),
    );

  /** A GET whose body is read as a stream. */
  readonly download = (what: string, path: string, call: Pick<EngineCall, 'query'>): Promise<Readable> =>
    this.run(what, timeout_ms_default, (abortSignal) =>
      dialEngine<Readable>(this.modem, { ...modemRequest('GET', path, call), isStream: true, abortSignal }),
    );

  /** A POST after which the connection carries standard input and multiplexed output. */
  readonly hijack = (what: string, path: string, call: Pick<EngineCall, 'query' | 'body'>): Promise<Socket> =>
    this.run(what, timeout_ms_default, (abortSignal) =>
      dialEngine<Socket>(this.modem, { ...modemRequest('POST', path, call), hijack: true, abortSignal }),
    );

  /** Resolves once the engine has responded. */
  readonly events = <Event = EngineEvent>(
    filters: Record<string, readonly string[]>,
    onEvent: (event: Event) => void,
    { what = 'the stream of events', timeout_ms = timeout_ms_default } = {},
  ): Promise<EventStream> =>
    this.stream(what, timeout_ms, async (abortSignal) => {
      const request = modemRequest('GET', '/events', { query: { filters: JSON.stringify(filters) } });
      const stream = await dialEngine<Readable>(this.modem, { ...request, isStream: true, abortSignal });
      return async () => {
        for await (const line of jsonLines(stream))
          if (!this.#isOwnMount(line as EngineEvent | null)) onEvent(line as Event);
      };
    });

  /** To send a container's files, the engine mounts all its volumes for writing. `events` leaves that out: backups and moves would take it for a writer. */
  whileReading<T>(containerID: string, open: () => Promise<T>): Promise<T> {
    const read = { containerID, from_ms: this.clock.now() - 1, to_ms: Number.POSITIVE_INFINITY };
    this.#reads = [...this.#reads.slice(1 - reads_max), read];
    return open().finally(() => {
      read.to_ms = this.clock.now() + 1;
    });
  }

  #isOwnMount(event: Partial<EngineEvent> | null): boolean {
    if (event?.Action !== 'mount') return false;
    const [id, at_ms] = [event.Actor?.Attributes?.container, (event.timeNano ?? 0) / 1e6];
    return this.#reads.some(
      ({ containerID, from_ms, to_ms }) => containerID === id && from_ms <= at_ms && at_ms <= to_ms,
    );
  }

  /** Runs one call. Throws `unavailable` if it takes longer than `timeout_ms`. */
  run<T>(what: string, timeout_ms: number, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.runWithProgress(what, timeout_ms, undefined, (signal) => call(signal));
  }

  /** Like `run`, but `timeout_ms` restarts with each `onProgress`. `cancelSignal` aborts the call. */
  async runWithProgress<T>(
    what: string,
    timeout_ms: number,
    cancelSignal: AbortSignal | undefined,
    call: (signal: AbortSignal, alive: () => void) => Promise<T>,
  ): Promise<T> {
    const abort = this.register();
    const onTimeout = () => abort.abort(timeoutError(what, timeout_ms));
    let cancel = startDeadline(this.clock, timeout_ms, onTimeout);
    const onProgress = () => {
      cancel();
      cancel = startDeadline(this.clock, timeout_ms, onTimeout);
    };
    const giveUp = () => abort.abort(new ShoalError('unavailable', `${what} was cancelled`));
    if (cancelSignal?.aborted) giveUp();
    cancelSignal?.addEventListener('abort', giveUp, { once: true });
    try {
      abort.signal.throwIfAborted();
      return await call(abort.signal, onProgress);
    } catch (error) {
      throw abort.signal.aborted ? abort.signal.reason : engineError(error);
    } finally {
      cancel();
      cancelSignal?.removeEventListener('abort', giveUp);
      this.aborts.delete(abort);
    }
  }

  /** Opens a stream: `connect` must resolve within `timeout_ms`; the function it returns runs until the stream ends. */
  async stream(
    what: string,
    timeout_ms: number,
    connect: (signal: AbortSignal) => Promise<() => Promise<void>>,
  ): Promise<EventStream> {
    const abort = this.register();
    const cancel = startDeadline(this.clock, timeout_ms, () => abort.abort(timeoutError(what, timeout_ms)));
    let read: () => Promise<void>;
    try {
      read = await connect(abort.signal);
    } catch (error) {
      this.aborts.delete(abort);
      throw abort.signal.aborted ? abort.signal.reason : engineError(error);
    } finally {
      cancel();
    }
    const ended = read()
      .then(
        () => `${what} ended`,
        (error) => engineError(abort.signal.aborted ? abort.signal.reason : error).message,
      )
      .finally(() => this.aborts.delete(abort));
    return { ended, close: () => abort.abort(new ShoalError('unavailable', `${what} was closed`)) };
  }

  reset(): void {
    for (const abort of [...this.aborts]) {
      abort.abort(new ShoalError('unavailable', 'the call was aborted: the engine does not respond'));
    }
  }

  private register(): AbortController {
    const abort = new AbortController();
    this.aborts.add(abort);
    return abort;
  }
}

function modemRequest(method: string, path: string, { query, body, upload }: EngineCall) {
  const target = query ? { path: `${path}?`, options: { _query: query, _body: {} } } : { path };
  // Even an empty body has a length: else it would be sent in chunks, whose end an attached container would read.
  const content = upload
    ? { file: upload }
    : { file: Buffer.from(body ? JSON.stringify(body) : ''), headers: { 'Content-Type': 'application/json' } };
  return { method, ...target, ...((method === 'POST' || method === 'PUT') && content) };
}

function timeoutError(what: string, timeout_ms: number): ShoalError {
  return new ShoalError('unavailable', `the engine did not respond to ${what} within ${timeout_ms / 1000} s`);
}

const codes: Record<number, ErrorCode> = {
  400: 'invalid-argument',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'not-found',
  409: 'name-conflict',
  501: 'not-supported',
  503: 'unavailable',
};

/** Advice for connection errors of the engine's socket. */
const advice: Readonly<Record<string, string>> = {
  ENOENT: '; is Docker Engine installed and running, and is this its socket (--engine-socket)?',
  ECONNREFUSED: '; is Docker Engine running?',
  EACCES: '; this user has no permission to use the socket, which usually requires membership in the group docker',
};

/** Converts an error of dockerode: to the engine's own message if it answered, else to `unavailable`. */
function engineError(thrown: unknown): ShoalError {
  if (thrown instanceof ShoalError) return thrown;
  const { statusCode, json } = (thrown ?? {}) as { statusCode?: unknown; json?: unknown };
  if (typeof statusCode !== 'number') {
    const { code, syscall } = (thrown ?? {}) as NodeJS.ErrnoException;
    const then = (syscall === 'connect' && advice[code ?? '']) || '';
    return new ShoalError('unavailable', `the engine cannot be reached: ${messageOf(thrown)}${then}`, {
      cause: thrown,
    });
  }
  const message = (json as { message?: unknown } | null | undefined)?.message;
  // dockerode formats unparsed answers as "(HTTP code 500) server error - message "
  const text = typeof message === 'string' ? message : messageOf(thrown).replace(/^\(HTTP code \d+\) .*? - /, '');
  return new ShoalError(codes[statusCode] ?? 'internal', text.trim(), { cause: thrown });
}

/** Ignores answers with these statuses: there was nothing to do. */
export function ignoreStatuses(...statuses: number[]): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof ShoalError && statuses.includes(httpStatusOf(error.cause))) return undefined;
    throw error;
  };
}

function httpStatusOf(cause: unknown): number {
  return Number((cause as { statusCode?: unknown } | undefined)?.statusCode ?? 0);
}

/** The engine's filter for objects that have all these labels. */
export function labelFilter(labels: Readonly<Record<string, string>>): string[] {
  return Object.entries(labels).map(([name, value]) => `${name}=${value}`);
}
