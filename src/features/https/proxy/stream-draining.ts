import { drainLimits } from '../../../model/task/draining.js';
import { type HeaderList, headerIn } from './header-lists.js';

const streamTypes = /^(?:text\/event-stream|multipart\/x-mixed-replace|application\/(?:grpc|x-ndjson|stream\+json))/i;

/**
 * How long a response may go on after its task has left rotation. The proxy has to end streams itself: a server that shuts down gracefully would wait
 * for them for its whole stop grace period. Any response without a length may be endless.
 */
export function responseLimit_ms(status: number, headers: HeaderList, isServedByOthers: boolean): number {
  const { streams_ms, requests_ms } = isServedByOthers ? drainLimits.served : drainLimits.held;
  if (status === 101) return streams_ms;
  if (headerIn(headers, 'content-length') !== undefined) return Number.POSITIVE_INFINITY;
  return streamTypes.test(headerIn(headers, 'content-type') ?? '') ? streams_ms : requests_ms;
}
