import { type Duplex, finished } from 'node:stream';
import { postJSON } from '../../../api/engine/engine-calls.js';
import type { Api } from '../../../api/http/request-context.js';
import { stderrStream, stdoutStream } from '../../../model/encoding/log-frames.js';
import { ShoalError } from '../../../model/errors.js';
import { whileNodeResponds } from '../node-watch.js';
import type { TaskTarget } from '../task-target.js';
import { OutputThrottle } from './output-throttle.js';
import type { ProcessClient } from './process-client.js';
import { newFrameDecoder, type TerminalSize } from './protocol.js';

/** An exec or a container that the daemon is attached to. */
export interface AttachedProcess {
  stream: Duplex;
  /** In the engine's API: `/exec/ID` or `/containers/ID`. */
  path: string;
  /** Of its terminal at the start. Undefined: it has none, and `stream` is multiplexed. */
  size: TerminalSize | undefined;
}

/**
 * Passes input, output and terminal sizes on, until the output ends or the client is gone. Throws `unavailable` if output may be missing. The stream
 * stays open, so that the caller can stop the process before that takes a part of its input for the whole.
 */
export async function relayProcess(
  api: Api,
  target: TaskTarget,
  client: ProcessClient,
  { stream, path, size }: AttachedProcess,
  sendOutput = (kind: number, bytes: Buffer) => client.sendOutput(kind, bytes),
): Promise<void> {
  const throttle = new OutputThrottle(api.clock, { connect: target.connect, path, stream }, client.connection);
  const decoder = newFrameDecoder();
  const forward = (chunk: Buffer) => {
    try {
      for (const frame of size ? [{ stream: stdoutStream, payload: chunk }] : decoder.push(chunk)) {
        sendOutput(frame.stream === stdoutStream ? stdoutStream : stderrStream, frame.payload);
      }
      throttle.adjust();
    } catch (thrown) {
      stream.destroy(thrown as Error);
    }
  };
  const ended = new Promise<void>((resolve, reject) => {
    finished(stream, { writable: false, signal: client.gone }, (cause) =>
      cause && !client.gone.aborted ? reject(brokenConnection(target, cause)) : resolve(),
    );
  });
  client.announceStart();
  stream.on('data', forward);
  if (size) followSize(target, client, { stream, path, size });
  // With a terminal, an engine ends the output too when the input ends.
  if (!client.gone.aborted) client.input.pipe(stream, { end: !size });
  try {
    await whileNodeResponds(api, target, ended);
    if (throttle.mayHaveLostOutput) {
      throw new ShoalError('unavailable', 'the output was read too slowly, and the engine may have dropped its end');
    }
  } finally {
    throttle.stop();
    client.input.unpipe(stream);
    stream.off('data', forward).resume();
  }
}

export function brokenConnection({ name, nodeName }: TaskTarget, cause?: unknown): ShoalError {
  const message = `the connection to ${name} on node ${nodeName} was lost, so the result of the command is unknown`;
  return new ShoalError('unavailable', message, { cause });
}

/** One request at a time, as they could overtake each other. That the process has ended meanwhile is no error. */
function followSize({ connect }: TaskTarget, client: ProcessClient, { stream, path, size }: AttachedProcess): void {
  let applied: TerminalSize | undefined;
  let last = Promise.resolve();
  const apply = async (wanted: TerminalSize) => {
    if (wanted === applied || stream.destroyed) return;
    await postJSON(connect, `${path}/resize?h=${wanted.rows}&w=${wanted.columns}`);
    applied = wanted;
  };
  client.onResize = () => {
    last = last.then(() => apply(client.size ?? size!)).catch(() => {});
  };
  // Older engines ignore the size at the start, and refuse another one until the process runs. Input waits, so that a first command sees it.
  const applyBeforeInput = () => {
    stream.cork();
    client.onResize();
    void last.then(() => stream.uncork());
  };
  applyBeforeInput();
  stream.once('data', applyBeforeInput);
}
