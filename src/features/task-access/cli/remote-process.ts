import type { Duplex, Readable, Writable } from 'node:stream';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { encodeLogFrame, type LogFrame, stdoutStream } from '../../../model/encoding/log-frames.js';
import {
  controlStream,
  type DaemonMessage,
  decodeControl,
  encodeControl,
  newFrameDecoder,
  type ProcessRequestBody,
  processFrame_bytes_max,
  processHeader,
  processHeartbeat_ms,
  processProtocol,
  processRequest_bytes_max,
  stdinStream,
} from '../process/protocol.js';
import { enterRawMode, terminalSizeOf } from './local-terminal.js';

/** Counted, not timed: a client that was suspended has missed only one. */
const missedHeartbeats_max = 12;
/** As of a program that SIGPIPE has ended. */
const brokenPipe = 141;

/** Connects this process's streams to a process in the cluster. Resolves only if that has exited with 0 and all its output is written; else throws `CliError`. */
export async function runRemoteProcess<R extends ProcessRequestBody>(
  context: CommandContext,
  path: string,
  request: R,
  headers: Readonly<Record<string, string>> = {},
): Promise<void> {
  const json = Buffer.from(JSON.stringify(request));
  if (json.length > processRequest_bytes_max) {
    const limit = `${processRequest_bytes_max / 1024} KiB`;
    throw new CliError(`the command and its variables are larger than ${limit}: send data on standard input`, {
      exitCode: 125,
    });
  }
  const connection = await context.client.upgrade(
    path,
    processProtocol,
    { ...headers, [processHeader]: json.toString('base64') },
    'GET',
  );
  const result = await exchange(context, connection, request);
  if (result === undefined) throw await explainLostDaemon(context);
  const { exitCode, error } = result;
  if (exitCode === 0 && error === undefined) return;
  throw new CliError(asText(error ?? ''), { exitCode: Number(exitCode) & 255 || 1 });
}

/** Resolves with the daemon's last message; undefined if the connection ends without one. */
async function exchange(
  context: CommandContext,
  connection: Duplex,
  request: ProcessRequestBody,
): Promise<DaemonMessage | undefined> {
  const { input, out, err } = context;
  // Other commands exit with 0 at a closed pipe. Here `write` reports it.
  for (const stream of [out, err]) stream.removeAllListeners('error').on('error', () => {});
  const sendSize = () => connection.write(encodeControl(terminalSizeOf(out)));
  if (request.Terminal) out.on('resize', sendSize);
  let restoreTerminal: ((isAbrupt: boolean) => void) | undefined;
  let message: DaemonMessage = {};
  try {
    for await (const { stream, payload } of readFrames(context, connection)) {
      if (stream !== controlStream) {
        await write(stream === stdoutStream ? out : err, payload);
        continue;
      }
      message = decodeControl(payload);
      if (message.exitCode !== undefined || message.error !== undefined) return message;
      if (message.notice) await write(err, `${asText(message.notice)}${restoreTerminal ? '\r\n' : '\n'}`);
      if (!message.started || !request.AttachStdin) continue;
      if (request.Terminal) restoreTerminal = enterRawMode(context);
      sendInput(input, connection);
    }
    return undefined;
  } finally {
    out.off('resize', sendSize);
    restoreTerminal?.(message.exitCode === undefined || message.exitCode === 137); // killed with its container
    input.destroy();
  }
}

/** Ends when the connection does, breaks, or falls silent. Closes the connection. */
async function* readFrames({ clock }: CommandContext, connection: Duplex): AsyncGenerator<LogFrame> {
  const decoder = newFrameDecoder();
  let cancel = () => {};
  const awaitHeartbeat = (missed = 0) => {
    if (missed === missedHeartbeats_max) connection.destroy();
    else cancel = clock.after(processHeartbeat_ms, () => awaitHeartbeat(missed + 1));
  };
  try {
    awaitHeartbeat();
    for await (const chunk of connection.on('error', () => {})) {
      cancel();
      yield* decoder.push(chunk);
      awaitHeartbeat();
    }
  } catch (thrown) {
    if (thrown instanceof CliError) throw thrown;
  } finally {
    cancel();
  }
}

function sendInput(input: Readable, connection: Duplex): void {
  input.on('data', (chunk: Buffer) => {
    for (let at = 0; at < chunk.length; at += processFrame_bytes_max) {
      if (!connection.write(encodeLogFrame(stdinStream, chunk.subarray(at, at + processFrame_bytes_max))))
        input.pause();
    }
  });
  connection.on('drain', () => input.resume());
  input.once('end', () => connection.write(encodeLogFrame(stdinStream, Buffer.alloc(0))));
  input.on('error', (cause) =>
    connection.destroy(new CliError(`cannot read standard input: ${cause.message}`, { cause })),
  );
}

async function write(stream: Writable, bytes: Buffer | string): Promise<void> {
  const failure = await new Promise<NodeJS.ErrnoException | null | undefined>((resolve) =>
    stream.write(bytes, resolve),
  ).catch((thrown) => thrown);
  if (failure?.code === 'EPIPE') throw new CliError('', { exitCode: brokenPipe });
  if (failure) throw new CliError(`cannot write the output: ${failure.message}`, { cause: failure });
}

/** Messages may quote a node or an image. */
const asText = (message: string) => String(message).replace(/(?!\n)\p{Cc}/gu, ' ');

/** A daemon cuts the connections of a token without a word, so the reason takes another request. */
async function explainLostDaemon({ client }: CommandContext): Promise<CliError> {
  const refusal =
    client.authorization?.Authorization &&
    (await client.get('/version', { timeout_ms: 2_000 }).catch((thrown) => thrown));
  const cause =
    refusal instanceof DaemonError && refusal.code === 'unauthorized'
      ? 'the access token was revoked or has expired'
      : `the connection to the Shoal daemon at ${client.host} was lost`;
  return new CliError(`${cause}, so the result of the command is unknown`);
}
