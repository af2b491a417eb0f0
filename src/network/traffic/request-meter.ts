import type { PortMetrics } from './port-metrics.js';

/** What a route has sent to one task since that was last read. */
export interface TaskCounts {
  requests: number;
  failed: number;
}

/** By these, data of a client are known to be HTTP/1. */
export const requestBeginnings = ['GET ', 'HEAD', 'POST', 'PUT ', 'PATC', 'DELE', 'OPTI'];

const interimResponses = /^(?:HTTP\/1\.\d 1(?!01).*?\r\n\r\n)+/s;
/** How much of a task's data is searched for the end of interim responses. */
const head_bytes_max = 4096;
const statusOffset = 'HTTP/1.1 '.length;
const firstByteOfResponse = 'H'.charCodeAt(0);

const textOf = (bytes: Uint8Array, length_max: number) =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1', 0, length_max);

/**
 * Follows the requests of one TCP connection, and counts them for its port and its task; request-rules.ts does the same in the kernel.
 *
 * A request begins with the client's first data, and again after each final HTTP/1 response. So a connection of any other protocol, TLS included, is
 * one request. Its time ends with the task's next data. It has failed with status 5xx, and if it is HTTP/1 and the task ends the connection before
 * the status.
 */
export class RequestMeter {
  /** Whether a request has had no final response yet. */
  private isRequested = false;
  private hasAnswered = false;
  private isStatusDue = false;
  /** The beginning of a response, whose status is still to come. */
  private head = '';
  private began_ms: number | undefined;

  /** `ofTask`: undefined while the task's traffic is not counted. */
  constructor(
    private readonly port: PortMetrics,
    private readonly ofTask: () => TaskCounts | undefined,
  ) {}

  fromClient(bytes: Uint8Array, now_ms: number): void {
    if (this.isRequested || !this.isCounted) return;
    this.isRequested = true;
    this.isStatusDue ||= requestBeginnings.includes(textOf(bytes, 4));
    if (this.hasAnswered) this.count('requests'); // the connection itself was counted for the first one
    if (!this.port.isWatched) return;
    this.began_ms = now_ms;
    this.port.requested();
  }

  fromTask(bytes: Uint8Array, now_ms: number): void {
    // A task may answer a connection before it has read its request.
    if (!this.isRequested && (this.hasAnswered || !this.isCounted)) return;
    if (this.began_ms !== undefined) this.port.timed(now_ms - this.began_ms);
    this.began_ms = undefined;
    const statusClass = this.readStatusClass(bytes);
    this.isStatusDue = this.head !== '';
    if (statusClass === undefined) return;
    this.isRequested = false;
    this.hasAnswered = true;
    if (statusClass === '5') this.count('failed');
    if (this.port.isWatched) this.port.responded(statusClass);
  }

  /** The task has closed or reset the connection. */
  endedByTask(): void {
    if (this.isStatusDue) this.count('failed');
    this.isStatusDue = false;
  }

  private get isCounted(): boolean {
    return this.port.isWatched || this.ofTask() !== undefined;
  }

  private count(what: keyof TaskCounts): void {
    const counts = this.ofTask();
    if (counts !== undefined) counts[what] += 1;
  }

  /** The first digit of the status of a final HTTP/1 response, in however many pieces that begins. */
  private readStatusClass(bytes: Uint8Array): string | undefined {
    if (this.head === '' && bytes[0] !== firstByteOfResponse) return undefined;
    const text = (this.head + textOf(bytes, head_bytes_max)).replace(interimResponses, '');
    const isCut = text.length <= statusOffset && 'HTTP/1.'.startsWith(text.slice(0, 'HTTP/1.'.length));
    this.head = isCut ? text : '';
    return /^HTTP\/1\.\d ([2-5])/.exec(text)?.[1];
  }
}
