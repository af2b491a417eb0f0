import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { compareCodeUnits } from '../../model/text.js';
import type { LogArchive } from './log-archive.js';
import type { LogSearch } from './log-search.js';
import type { LogSegment } from './retention.js';

type ReadSegment = (segment: LogSegment) => Promise<LogMessage[]>;

/** Of segments that overlap in time. Beyond this, lines are sent out of order instead of filling the memory. */
const heldLines_max = 100_000;

/** The matching lines of these segments as one log, in order of time. */
export async function* searchArchive(archive: LogArchive, all: readonly LogSegment[], search: LogSearch): LogBatches {
  const read: ReadSegment = async (segment) => search.filter(await archive.read(segment));
  const inRange = all.filter((segment) => search.overlaps(segment));
  const { Tail } = search.selection;
  let { segments, surplus } =
    Tail === 'all' ? { segments: inRange, surplus: 0 } : await findTail(inRange, Number(Tail), read);
  segments.sort((a, b) => a.first_ms - b.first_ms);
  let held: LogMessage[] = [];
  for (const [at, segment] of segments.entries()) {
    held = held.concat(await read(segment)).sort((a, b) => compareCodeUnits(a.timestamp, b.timestamp));
    const next_ms = segments[at + 1]?.first_ms ?? Number.POSITIVE_INFINITY;
    const overlap = held.findIndex(({ timestamp }) => Date.parse(timestamp) >= next_ms);
    const ready = held.splice(0, overlap < 0 ? held.length : Math.max(overlap, held.length - heldLines_max));
    yield ready.slice(surplus);
    surplus = Math.max(0, surplus - ready.length);
  }
}

/** The segments that have the last `count` lines, and the number of their lines before those. */
async function findTail(all: LogSegment[], count: number, read: ReadSegment) {
  const found: { segment: LogSegment; lines: number }[] = [];
  const linesAfter = (time_ms: number) =>
    found.reduce((sum, { segment, lines }) => sum + (segment.first_ms > time_ms ? lines : 0), 0);
  let total = 0;
  for (const segment of all.sort((a, b) => b.last_ms - a.last_ms)) {
    if (total >= count && linesAfter(segment.last_ms) >= count) break;
    const lines = (await read(segment)).length;
    if (lines > 0) found.push({ segment, lines });
    total += lines;
  }
  return { segments: found.map(({ segment }) => segment), surplus: Math.max(0, total - count) };
}
