import type { Duplex } from 'node:stream';
import { JSONBody } from '../../../api/http/request-body.js';
import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { switchProtocols } from '../../../api/http/switch-protocols.js';
import { pause } from '../../../model/async/pause.js';
import { encodeLogFrame, type LogFrame } from '../../../model/encoding/log-frames.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { tryParseJSON } from '../../../model/text.js';
import { ProcessClient, type ProcessRequest, requireTerminalSize } from './process-client.js';
import {
  controlStream,
  decodeControl,
  encodeControl,
  newFrameDecoder,
  type ProcessResult,
  processHeader,
  processHeartbeat_ms,
  processProtocol,
  stdinStream,
} from './protocol.js';

/** `body` has further fields of the endpoint. Throws `invalid-argument`. */
export function readProcessRequest({ request }: RequestContext): ProcessRequest & { body: JSONBody } {
  const json = tryParseJSON(String(Buffer.from(String(request.headers[processHeader] ?? ''), 'base64')));
  if (json === undefined)
    throw new ShoalError('invalid-argument', `the header ${processHeader} must be JSON in base64`);
  const body = new JSONBody(json);
  const workdir = body.string('WorkingDir');
  if (workdir !== '' && !workdir.startsWith('/')) {
    throw new ShoalError('invalid-argument', `the working directory must be an absolute path, not ${workdir}`);
  }
  return {
    command: readTexts(body, 'Cmd'),
    env: readTexts(body, 'Env'),
    user: body.string('User'),
    workdir,
    size: body.has('Terminal') ? requireTerminalSize(body.raw('Terminal')) : undefined,
    hasInput: body.boolean('AttachStdin'),
    body,
  };
}

/** Scripts and keys have line breaks, which `JSONBody.strings` refuses. */
export function readTexts(body: JSONBody, name: string): string[] {
  const texts = body.raw(name) ?? [];
  if (Array.isArray(texts) && texts.every((text) => typeof text === 'string' && !text.includes('\0'))) return texts;
  throw new ShoalError('invalid-argument', `${name}: must be an array of strings without NUL`);
}

/** Accepts the upgrade, and sends the result of `run`, or its error, as the last message. */
export async function serveProcess(
  api: Api,
  context: RequestContext,
  run: (client: ProcessClient) => Promise<ProcessResult>,
): Promise<void> {
  const client = new FramedClient(switchProtocols(context, processProtocol));
  void sendHeartbeats(api, client);
  const result = await run(client).catch((thrown) => ({ error: messageOf(thrown) }));
  // Closing with unread input would reset the connection, and the client would lose what it has yet to read.
  client.input.unpipe().resume();
  client.connection.end(encodeControl(result));
}

/** They keep proxies from closing an idle connection, and fail once the client is gone, also while its input is not being read. */
async function sendHeartbeats({ clock }: Api, { connection, gone }: ProcessClient): Promise<void> {
  for (;;) {
    await pause(clock, processHeartbeat_ms, gone);
    if (!connection.writable) return;
    if (connection.writableLength === 0) connection.write(encodeControl({}));
  }
}

class FramedClient extends ProcessClient {
  constructor(connection: Duplex) {
    super(connection);
    const decoder = newFrameDecoder();
    connection.on('data', (chunk: Buffer) => {
      try {
        for (const frame of decoder.push(chunk)) this.#receive(frame);
      } catch {
        connection.destroy();
      }
    });
    connection.once('end', () => connection.destroy());
    this.input.on('drain', () => connection.resume());
  }

  #receive({ stream, payload }: LogFrame): void {
    if (stream === controlStream) this.resize(decodeControl(payload));
    if (stream !== stdinStream || !this.input.writable) return;
    if (payload.length === 0) {
      this.input.end();
      this.connection.resume(); // no `drain` follows an end
    } else if (!this.input.write(payload)) this.connection.pause();
  }

  #send(frame: Buffer): void {
    if (this.connection.writable) this.connection.write(frame);
  }

  sendOutput(stream: number, bytes: Buffer): void {
    this.#send(encodeLogFrame(stream, bytes));
  }

  override notice(notice: string): void {
    this.#send(encodeControl({ notice }));
  }

  override announceStart(): void {
    this.#send(encodeControl({ started: true }));
  }
}
