import type { Notification, NotifiedProblem } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import { countOf } from '../../../model/wording.js';

/** Three such lines and the counts fit the smallest message. */
const line_bytes_max = 400;

/** One line, without what would move a terminal's cursor or turn the direction of writing. */
export function flattened(text: string): string {
  return text.replace(/[\s\p{Cc}\p{Bidi_Control}]+/gu, ' ').trim();
}

/** Cuts between characters, and ends with `…` if it has. */
export function cutToBytes(text: string, bytes_max: number): string {
  if (Buffer.byteLength(text) <= bytes_max) return text;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytes_max - Buffer.byteLength('…')));
  return `${text.slice(0, read)}…`;
}

/** How people tell clusters apart. Docker calls every one `default`. */
export function clusterTitle({ ClusterName, ClusterID }: Notification): string {
  return cutToBytes(flattened(['', 'default'].includes(ClusterName) ? ClusterID.slice(0, 12) : ClusterName), 64);
}

/** `2 new problems, 1 over, 3 open`. It has no text of users. */
export function notificationSummary({ IsTest, Begun, MoreBegun, Over, MoreOver, Open }: Notification): string {
  if (IsTest) return 'test message';
  const [begun, over] = [Begun.length + MoreBegun, Over.length + MoreOver];
  const parts = begun > 0 ? [countOf(begun, 'new problem')] : [];
  if (over > 0) parts.push(begun > 0 ? `${over} over` : `${countOf(over, 'problem')} over`);
  if (Open !== begun || over > 0) parts.push(`${Open || 'none'} open`);
  return parts.join(', ');
}

/**
 * The problems for people, in `bytes_max` of UTF-8 at most. Explanations give way first, then problems, which are counted instead. `asText` makes a
 * line harmless in the receiver's markup.
 */
export function problemsText(notification: Notification, bytes_max: number, asText = (line: string) => line): string {
  const { IsTest, Begun, Over, MoreBegun, MoreOver } = notification;
  if (IsTest) return 'Problems of this cluster will be told here.';
  const line = (text: string) => cutToBytes(asText(flattened(text)), line_bytes_max);
  const begunLines = Begun.map(({ Severity, Message, Details, Remedy, Command }) => [
    line(`${Severity.toUpperCase()}: ${Message}`),
    ...[Details, Remedy, Command && `$ ${Command}`].flatMap((text) => (text === '' ? [] : `  ${line(text)}`)),
  ]);
  const overLines = Over.map((problem) => line(`OVER${lasted(problem)}: ${problem.Message}`));
  const more = (count: number, what: string) => (count === 0 ? [] : [`and ${count} more ${what}`]);
  let [explained, begun, over] = [Begun.length, Begun.length, Over.length];
  for (;;) {
    const text = [
      ...begunLines.slice(0, begun).flatMap((lines, at) => (at < explained ? lines : lines.slice(0, 1))),
      ...more(MoreBegun + Begun.length - begun, 'new: see "shoal status"'),
      ...overLines.slice(0, over),
      ...more(MoreOver + Over.length - over, 'over'),
    ].join('\n');
    if (Buffer.byteLength(text) <= bytes_max || begun + over === 0) return text;
    if (explained > 0) explained--;
    else if (over >= begun) over--;
    else begun--;
  }
}

function lasted({ Since, Until }: NotifiedProblem): string {
  const duration_ms = Date.parse(Until) - Date.parse(Since);
  return duration_ms > 0 ? ` after ${formatSpan(duration_ms)}` : '';
}
