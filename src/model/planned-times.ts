import { Cron } from 'croner';
import { parseTimezone } from './labels/label-values.js';
import { parseDuration } from './units.js';

/** The times at which a schedule is due. All times are in milliseconds since 1970. */
export interface PlannedTimes {
  /** The first one after `time`; undefined if there is none. */
  next(time: number): number | undefined;
  /** The last one that is after `after`, and not after `until`. */
  latest(after: number, until: number): number | undefined;
}

/**
 * Parses a cron expression: five fields, six with seconds first, `@daily` and its like, or `@every 1h30m`, which counts from 1970 on.
 * `TZ=Europe/Berlin` in front of it sets its time zone. Throws an Error that says what is wrong.
 */
export function parseSchedule(text: string, timezone: string): PlannedTimes {
  const [, ownZone, expression = ''] = /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.*)$/s.exec(text.trim()) ?? [];
  const every = /^@every\s+(.+)$/.exec(expression);
  if (every !== null) return everyPeriod(every[1]!);
  const zone = parseTimezone(ownZone ?? timezone);
  let cron: Cron;
  try {
    // "?" is any value; "5/10" is 5, 15, 25, …
    const pattern = expression.replaceAll('?', '*');
    cron = new Cron(pattern, { paused: true, timezone: zone, mode: '5-or-6-parts', sloppyRanges: true });
  } catch (thrown) {
    const reason = (thrown as Error).message.replace(/^CronPattern: /, '');
    throw new Error(
      `${JSON.stringify(text)} is not a valid schedule: ${reason}; expected a cron expression such as "0 3 * * *"`,
    );
  }
  if (cron.nextRun(new Date(0)) === null) throw new Error(`${JSON.stringify(text)} is never due`);
  return {
    next: (time) => cron.nextRun(new Date(time))?.getTime(),
    latest(after, until) {
      const latest = cron.previousRuns(1, new Date(until + 1))[0]?.getTime();
      return latest !== undefined && latest > after ? latest : undefined;
    },
  };
}

function everyPeriod(text: string): PlannedTimes {
  const period_ms = parseDuration(text) / 1e6;
  if (period_ms < 1_000) throw new Error(`@every ${text}: a schedule cannot be due more than once a second`);
  const latestUntil = (time: number) => Math.floor(time / period_ms) * period_ms;
  return {
    next: (time) => latestUntil(time) + period_ms,
    latest: (after, until) => (latestUntil(until) > after ? latestUntil(until) : undefined),
  };
}
