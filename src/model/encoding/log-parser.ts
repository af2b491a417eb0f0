import { ShoalError } from '../errors.js';
import { errorStream, type LogFrame, LogFrameDecoder, stdoutStream } from './log-frames.js';

/** A piece of a container's log: one line, or a part of a long one. */
export interface LogMessage {
  stream: number;
  /** RFC 3339 in UTC with nine digits: as text, these sort by time. Empty of what the engine says by itself, on `errorStream`. */
  timestamp: string;
  /** The engine's own details of the message, `key=value` by comma; mostly empty. */
  details: string;
  line: Buffer;
  /** Set in messages from a node's archive. */
  taskID?: string;
  slot?: string;
}

export type LogBatches = AsyncIterable<readonly LogMessage[]>;

/** Far above what an engine sends, which splits lines at 16 KiB. */
const frameMax_bytes = 1024 * 1024;
/** An engine logs a longer line in parts of so many bytes, each with a time stamp of its own (moby daemon/logger/copier.go). */
export const logPart_bytes = 16 * 1024;
/** A terminal may never send a line feed: after this many bytes the text counts as a line. */
const lineMax_bytes = 64 * 1024;

/** What precedes a message's text. */
interface Prefix {
  timestamp: string;
  details: string;
  /** Where the text begins. */
  length: number;
}

/** Splits an engine's log stream into messages as it arrives. It must have been requested with timestamps. */
export class LogParser {
  private readonly frames = new LogFrameDecoder(frameMax_bytes, malformedStream);
  /** Of a terminal's log. */
  private rest: Buffer = Buffer.alloc(0);
  /** Of the last message that had a time stamp. */
  private last: Prefix = { timestamp: '', details: '', length: 0 };
  /** Whether the last message went out before its end: what follows has no time stamp of its own. */
  private isContinued = false;
  private readonly isRaw: boolean;
  private readonly hasDetails: boolean;

  constructor(options: { isRaw: boolean; hasDetails: boolean }) {
    this.isRaw = options.isRaw;
    this.hasDetails = options.hasDetails;
  }

  /** The messages that `chunk` completes. Throws `unavailable` on what is not a log stream. */
  push(chunk: Buffer): LogMessage[] {
    if (!this.isRaw) return Array.from(this.frames.push(chunk), (frame) => this.parseFrame(frame));
    this.rest = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    return this.parseText(false);
  }

  /** The rest at the end of the stream: a last line without a line feed. */
  end(): LogMessage[] {
    return this.isRaw ? this.parseText(true) : [];
  }

  private parseFrame({ stream, payload }: LogFrame): LogMessage {
    if (stream === errorStream) return { stream, timestamp: '', details: '', line: payload };
    return this.message(stream, payload, this.parsePrefix(payload));
  }

  /** A terminal's log is text without frames. `isResolvedBy`: nothing follows any more. */
  private parseText(isEnd: boolean): LogMessage[] {
    const messages: LogMessage[] = [];
    while (this.rest.length > 0) {
      const prefix = this.isContinued ? { ...this.last, length: 0 } : this.parsePrefix(this.rest);
      const end = this.endOfText(prefix.length, isEnd);
      if (end === undefined) break;
      messages.push(this.message(stdoutStream, this.rest.subarray(0, end), prefix));
      this.isContinued = this.rest[end - 1] !== lineFeed && parseTimestamp(this.rest, end) === undefined;
      this.rest = this.rest.subarray(end);
    }
    return messages;
  }

  /** Where the message ends whose text begins at `from`; undefined when that is still to come. */
  private endOfText(from: number, isEnd: boolean): number | undefined {
    const { rest } = this;
    const lineEnd = rest.indexOf(lineFeed, from) + 1;
    const partEnd = from + logPart_bytes;
    if (lineEnd > 0 && lineEnd <= partEnd) return lineEnd;
    if (parseTimestamp(rest, partEnd) !== undefined) return partEnd;
    if (lineEnd > 0) return lineEnd;
    return isEnd || rest.length > lineMax_bytes ? rest.length : undefined;
  }

  private message(stream: number, payload: Buffer, { timestamp, details, length }: Prefix): LogMessage {
    return { stream, timestamp, details, line: payload.subarray(length) };
  }

  /** The engine puts errors of its own between a terminal's lines without a time stamp: they are of the time of what came before. */
  private parsePrefix(payload: Buffer): Prefix {
    const time = parseTimestamp(payload, 0);
    if (time === undefined) return { timestamp: this.last.timestamp, details: '', length: 0 };
    let { length } = time;
    let details = '';
    if (this.hasDetails) {
      const space = payload.indexOf(0x20, length);
      details = payload.toString('latin1', length, Math.max(space, length));
      length = Math.max(space, length - 1) + 1;
    }
    this.last = { timestamp: time.timestamp, details, length };
    return this.last;
  }
}

const lineFeed = 0x0a;
const stampLength_max = '2006-01-02T15:04:05.000000000+07:00 '.length;
const stamp = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d{9})(Z|[+-]\d\d:\d\d) /;

/** The time stamp that stands at `at`, with the space behind it, in UTC: engines write those of some log drivers in their own time zone. */
function parseTimestamp(bytes: Buffer, at: number): { timestamp: string; length: number } | undefined {
  const found = stamp.exec(bytes.toString('latin1', at, at + stampLength_max));
  if (found === null) return undefined;
  const [{ length }, second = '', fraction = '', zone = ''] = found;
  if (zone === 'Z') return { timestamp: `${second}${fraction}Z`, length };
  const inUTC = new Date(`${second}${zone}`).toISOString().slice(0, second.length);
  return { timestamp: `${inUTC}${fraction}Z`, length };
}

function malformedStream(): ShoalError {
  return new ShoalError('unavailable', 'the engine sent a malformed log stream');
}
