import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { EventStream } from '../../../worker/engine/engine.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { jsonLines } from '../../../worker/engine/json-lines.js';

export interface EngineCall {
  query?: Record<string, string | boolean>;
  body?: object;
  /** A tar archive. */
  upload?: Readable;
  timeout_ms?: number;
}

export interface EngineEvent {
  Action: string;
  Actor: { ID: string; Attributes: Record<string, string | undefined> };
}

const timeout_ms_default = 120_000;
const statusCodes = { 200: true, 201: true, 204: true };

/** Requests to the engine that `Engine` has no use for. They throw as its calls do. */
export class EngineCalls {
  constructor(private readonly access: EngineAccess) {}

  get images() {
    return this.access.images;
  }

  /** `what`: for the message of a timeout. */
  request<Answer>(what: string, method: string, path: string, call: EngineCall = {}): Promise<Answer> {
    const { body, upload } = call;
    const content = upload
      ? { file: upload }
      : { file: Buffer.from(body ? JSON.stringify(body) : ''), headers: { 'Content-Type': 'application/json' } };
    return this.#dial(what, path, call, { method, ...((method === 'POST' || method === 'PUT') && content) });
  }

  /** Resolves with the container's standard input, from which its multiplexed output is read. */
  attach(containerID: string): Promise<Socket> {
    const query = { stream: true, stdin: true, stdout: true, stderr: true };
    // Without a length the request would be sent in chunks, whose end the container would read.
    const request = { method: 'POST', hijack: true, file: Buffer.alloc(0) };
    return this.#dial('an attach', `/containers/${containerID}/attach`, { query }, request);
  }

  /** Resolves with the command's multiplexed output. */
  startExec(execID: string): Promise<Socket> {
    const headers = { 'Content-Type': 'application/json' };
    const request = { method: 'POST', hijack: true, file: Buffer.from('{"Detach":false,"Tty":false}'), headers };
    return this.#dial('an exec', `/exec/${execID}/start`, {}, request);
  }

  /** Resolves once the engine has answered. */
  events(filters: Record<string, readonly string[]>, call: (event: EngineEvent) => void): Promise<EventStream> {
    const options = { _query: { filters: JSON.stringify(filters) }, _body: {} };
    return this.access.requests.stream('the stream of events', timeout_ms_default, async (abortSignal) => {
      const stream = await this.#send<Readable>({
        method: 'GET',
        path: '/events?',
        options,
        isStream: true,
        abortSignal,
      });
      return async () => {
        for await (const line of jsonLines(stream)) call(line as EngineEvent);
      };
    });
  }

  #dial<Answer>(what: string, path: string, { query, timeout_ms }: EngineCall, request: object): Promise<Answer> {
    const target = query ? { path: `${path}?`, options: { _query: query, _body: {} } } : { path };
    return this.access.requests.run(what, timeout_ms ?? timeout_ms_default, (abortSignal) =>
      this.#send<Answer>({ ...request, ...target, abortSignal }),
    );
  }

  #send<Answer>(request: { path: string } & Record<string, unknown>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.access.modem.dial({ ...request, statusCodes }, (error: unknown, answer: unknown) => {
        if (error) reject(error);
        else resolve(answer as Answer);
      });
    });
  }
}
