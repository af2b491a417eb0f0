import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../model/async/clock.js';
import { messageOf } from '../../../model/errors.js';
import { apiStream, type DaemonCalls, type ProgramResult, programLimits, window_bytes } from '../protocol.js';
import { StreamSocket } from '../stream-socket.js';

/** The program reads what a repository gives it, so the daemon limits what it takes from there. */
const call_bytes_max = 1024 ** 2;
const streams_max = 32;

export class ProgramEnded extends Error {}

interface ProgramRun {
  calls: Pick<DaemonCalls, 'job'> & Partial<Omit<DaemonCalls, 'finish'>>;
  serveAPI?(connection: Duplex): void;
  clock: Clock;
  signal: AbortSignal;
}

/** The daemon's end of protocol.ts. Ends the program, and rejects with `ProgramEnded` if it has given no result. */
export function runProgram(channel: Duplex, { calls, serveAPI, clock, signal }: ProgramRun): Promise<ProgramResult> {
  const streams = new Set<Duplex>();
  let [cancelLimit, onAbort] = [() => {}, () => {}];
  return new Promise<ProgramResult>((resolve, reject) => {
    const handlers = new Map(Object.entries({ ...calls, finish: async (result: ProgramResult) => resolve(result) }));
    const server = createServer({ settings: { initialWindowSize: window_bytes, maxConcurrentStreams: streams_max } });
    const end = () =>
      reject(new ProgramEnded(`its container has ended; it may use ${programLimits.memory_MiB} MiB of memory`));
    server.on('session', (session) => session.setLocalWindowSize(window_bytes));
    server.on('sessionError', end);
    server.on('stream', (stream: ServerHttp2Stream, headers) => {
      const name = String(headers[':path']).slice(1);
      streams.add(stream.on('error', () => {}).on('close', () => streams.delete(stream)));
      stream.respond({ ':status': 200 });
      if (name === apiStream && serveAPI) serveAPI(new StreamSocket(stream));
      else void respond(stream, handlers.get(name) as Handler | undefined);
    });
    channel.on('error', (error) => reject(new ProgramEnded(messageOf(error)))).on('close', end);
    const error = `the run took more than ${programLimits.run_ms / 60_000} minutes`;
    cancelLimit = clock.after(programLimits.run_ms, () => resolve({ state: 'failed', error }));
    onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    server.emit('connection', channel);
  }).finally(() => {
    cancelLimit();
    signal.removeEventListener('abort', onAbort);
    for (const one of [...streams, channel]) one.destroy();
  });
}

type Handler = (...args: unknown[]) => Promise<unknown>;

async function respond(stream: Duplex, handle: Handler | undefined): Promise<void> {
  try {
    const chunks: Buffer[] = [];
    let size_bytes = 0;
    for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
      size_bytes += chunk.length;
      if (size_bytes > call_bytes_max) throw new Error('the call is too large');
      chunks.push(chunk);
    }
    if (handle === undefined) throw new Error('the job has no such call');
    stream.end(JSON.stringify({ result: await handle(...JSON.parse(Buffer.concat(chunks).toString())) }));
  } catch (error) {
    stream.resume().end(JSON.stringify({ error: messageOf(error) }));
  }
}

/** For what starting a container or `runProgram` has thrown. */
export const describeProgramError = (error: unknown): string => `cannot run git: ${messageOf(error)}`;
