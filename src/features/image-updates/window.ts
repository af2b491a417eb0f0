import { expecting } from '../../model/labels/label-values.js';

/** Times of the week, as ranges of minutes since Monday 00:00. The end does not belong to a range, and may lie in the next week. */
export type WeeklyWindow = readonly (readonly [from: number, until: number])[];

const dayNames = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday'];
const minutesOfDay = 24 * 60;
const minutesOfWeek = 7 * minutesOfDay;
const minute_ms = 60_000;

export const parseWindow = expecting<WeeklyWindow>(
  'days, times or both, such as "Sat,Sun 02:00-05:00" or "Mon-Fri 22:00-06:00; Sun"',
  // Text that was copied from a page has other spaces and dashes, which look the same in the refusal.
  (text) =>
    text
      .replace(/\s/g, ' ')
      .replace(/\p{Pd}/gu, '-')
      .split(';')
      .flatMap(rangesOf),
);

/** Times that pass midnight begin on the named days. */
function rangesOf(part: string): [number, number][] {
  const [, days = '', from = '0:00', until = '24:00'] =
    /^([a-z, -]*?) *(?:(\d\d?:[0-5]\d) ?- ?(\d\d?:[0-5]\d))?$/.exec(part.trim().toLowerCase()) ?? fail();
  const [start, end] = [minuteOf(from), minuteOf(until)];
  if (part.trim() === '' || start === end || start >= minutesOfDay || end > minutesOfDay) fail();
  const length = end > start ? end - start : end + minutesOfDay - start;
  return (days || 'mon-sun')
    .split(',')
    .flatMap(daysOf)
    .map((day) => [day * minutesOfDay + start, day * minutesOfDay + start + length]);
}

const minuteOf = (time: string) => time.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);

function daysOf(range: string): number[] {
  const ends = range
    .split('-')
    .map((end) => dayNames.findIndex((name) => [name, name.slice(0, 3)].includes(end.trim())));
  const [first = -1, last = first] = ends;
  if (ends.length > 2 || ends.includes(-1)) fail();
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, days) => (first + days) % 7);
}

/** `expecting` says what is allowed. */
function fail(): never {
  throw new RangeError('no window');
}

/** The first time from `now_ms` on at which the clocks of the time zone show a time in the window. */
export function windowOpensAt(window: WeeklyWindow, timeZone: string, now_ms: number): number {
  const clock = new Intl.DateTimeFormat('en-US', {
    timeZone,
    weekday: 'long',
    hour: 'numeric',
    minute: 'numeric',
    hourCycle: 'h23',
  });
  const shownAt = (time_ms: number) => {
    const { weekday, hour, minute } = Object.fromEntries(clock.formatToParts(time_ms).map((p) => [p.type, p.value]));
    return dayNames.indexOf(weekday!.toLowerCase()) * minutesOfDay + minuteOf(`${hour}:${minute}`);
  };
  for (let time_ms = now_ms; ;) {
    const shown = shownAt(time_ms);
    if (window.some(([from, until]) => minutesBetween(from, shown) < until - from)) return time_ms;
    const wait = Math.min(...window.map(([from]) => minutesBetween(shown, from)));
    // No step passes a change of the clocks, which may put them into the window.
    let step = wait;
    const start_ms = time_ms - (time_ms % minute_ms);
    while (step > 1 && minutesBetween(shown, shownAt(start_ms + step * minute_ms)) !== step) step = Math.ceil(step / 2);
    time_ms = start_ms + step * minute_ms;
  }
}

const minutesBetween = (from: number, to: number) => (to - from + minutesOfWeek) % minutesOfWeek;
