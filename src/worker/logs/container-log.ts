import { get, type IncomingMessage } from 'node:http';
import type { Clock } from '../../model/async/clock.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { errorStream } from '../../model/encoding/log-frames.js';
import { type LogBatches, type LogMessage, LogParser, logPart_bytes } from '../../model/encoding/log-parser.js';
import { ShoalError } from '../../model/errors.js';
import type { ContainerLogSource, LogSelection } from '../../model/types.js';
import { failureMessage } from '../engine/failure-message.js';
import { type LogSearch, unixTimeOf } from './log-search.js';

/** Sends a GET request to an engine. */
export type EngineGet = (path: string) => Promise<IncomingMessage>;

const responseTimeout_ms = 30_000;
const joinedLine_bytes_max = 256 * 1024;
/** A search holds a timestamp for each line of its tail, so a longer tail counts as the whole log. */
const searchedTail_max = 1_000_000;

export function localEngineGet(socketPath: string, clock: Clock, signal: AbortSignal): EngineGet {
  const send: EngineGet = (path) =>
    new Promise((resolve, reject) => get({ socketPath, path, signal, agent: false }, resolve).on('error', reject));
  return (path) => withTimeLimit(clock, responseTimeout_ms, send(path));
}

/** A container's log as the engine filters it. Throws `not-found` if it is gone, and `not-supported` if its log driver cannot be read. */
export async function* readContainerLog(
  engine: EngineGet,
  { ID, TTY }: ContainerLogSource,
  selection: LogSelection,
): LogBatches {
  const query = new URLSearchParams({
    stdout: selection.Stdout ? '1' : '0',
    stderr: selection.Stderr ? '1' : '0',
    follow: selection.Follow ? '1' : '0',
    details: selection.Details ? '1' : '0',
    timestamps: '1',
    tail: selection.Tail,
    since: selection.Since,
    until: selection.Until,
  });
  const response = await engine(`/containers/${ID}/logs?${query}`);
  if (response.statusCode !== 200) throw await responseError(response);
  const parser = new LogParser({ isRaw: TTY, hasDetails: selection.Details });
  for await (const chunk of response as AsyncIterable<Buffer>) yield parser.push(chunk);
  yield parser.end();
}

/** Engines know no patterns, and take the tail before they apply `until`. */
export const needsSearch = ({ Patterns, Until, Tail }: LogSelection): boolean =>
  Patterns.length > 0 || (Number(Until) > 0 && Tail !== 'all');

/** With a tail the log is read twice, first to find where the tail begins, so that no lines are held in memory. */
export async function* searchContainerLog(
  engine: EngineGet,
  container: ContainerLogSource,
  search: LogSearch,
): LogBatches {
  async function* read(overrides: Partial<LogSelection>): LogBatches {
    const log = readContainerLog(engine, container, { ...search.selection, Tail: 'all', ...overrides });
    for await (const batch of joinLongLines(log)) yield await search.filter(batch);
  }
  const { Tail, Since } = search.selection;
  const count = Number(Tail);
  if (count === 0) return yield* read({ Tail });
  if (Tail === 'all' || count > searchedTail_max) return yield* read({});
  let times: string[] = [];
  for await (const batch of read({ Follow: false })) {
    for (const { timestamp } of batch) if (timestamp !== '') times.push(timestamp);
    if (times.length > 2 * count) times = times.slice(-count);
  }
  const first = times.at(-count);
  yield* read({ Since: first === undefined ? Since : unixTimeOf(first) });
}

/** Engines split long lines, and a pattern must see them whole. */
export async function* joinLongLines(batches: LogBatches): LogBatches {
  const begun = new Map<number, LogMessage>();
  for await (const batch of batches) {
    yield batch.flatMap((part) => {
      const start = begun.get(part.stream);
      const message = start ? { ...start, line: Buffer.concat([start.line, part.line]) } : part;
      const isCut = part.stream !== errorStream && part.line.length >= logPart_bytes && part.line.at(-1) !== 0x0a;
      begun.delete(part.stream);
      if (!isCut || message.line.length >= joinedLine_bytes_max) return message;
      begun.set(part.stream, message);
      return [];
    });
  }
  yield [...begun.values()];
}

async function responseError(response: IncomingMessage): Promise<ShoalError> {
  let text = '';
  for await (const chunk of response as AsyncIterable<Buffer>) {
    text += chunk.toString('utf8');
    if (text.length > 10_000) break;
  }
  const { statusCode } = response;
  const isGone = statusCode === 404 || statusCode === 409; // 409: being removed
  const code = isGone ? 'not-found' : statusCode === 501 ? 'not-supported' : 'unavailable';
  return new ShoalError(code, failureMessage(response, text));
}
