/** Parses and formats durations, times, sizes and CPUs like Docker's command line. */

export { formatBytes, formatCpus, formatDuration, parseBytes, parseCpus, parseDuration } from '../../../model/units.js';

/** Parses a decimal integer from `min` to `max`. */
export function parseInteger(text: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number {
  const value = /^[-+]?\d{1,20}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(value)) throw new Error(`${JSON.stringify(text)} is not a whole number`);
  if (value < min || value > max) throw new Error(`${text} is out of range: use ${min} to ${max}`);
  return value + 0; // never -0
}

/** Parses a decimal integer from `min` to the largest 64-bit integer. */
export function parseInt64(text: string, min: bigint): bigint {
  const max = 2n ** 63n - 1n;
  const value = /^[-+]?\d{1,20}$/.test(text) ? BigInt(text.replace(/^\+/, '')) : undefined;
  if (value === undefined) throw new Error(`${JSON.stringify(text)} is not a whole number`);
  if (value < min || value > max) throw new Error(`${text} is out of range: use ${min} to ${max}`);
  return value;
}

/** Formats a duration like Docker's lists: `5 seconds`, `About a minute`, `3 weeks`. */
export function humanDuration(duration_ms: number): string {
  const seconds = Math.trunc(duration_ms / 1000);
  if (seconds < 1) return 'Less than a second';
  if (seconds === 1) return '1 second';
  if (seconds < 60) return `${seconds} seconds`;
  const minutes = Math.trunc(seconds / 60);
  if (minutes === 1) return 'About a minute';
  if (minutes < 60) return `${minutes} minutes`;
  const hours = Math.round(duration_ms / 3_600_000);
  if (hours === 1) return 'About an hour';
  if (hours < 48) return `${hours} hours`;
  const days = Math.trunc(hours / 24);
  if (hours < 24 * 7 * 2) return `${days} days`;
  if (hours < 24 * 30 * 2) return `${Math.trunc(days / 7)} weeks`;
  if (hours < 24 * 365 * 2) return `${Math.trunc(days / 30)} months`;
  return `${Math.trunc(days / 365)} years`;
}

/** The age of an API timestamp, such as `5 seconds ago`; empty when it is not set. */
export function ago(time: string | undefined, now_ms: number): string {
  const since = time === undefined ? Number.NaN : Date.parse(time);
  return Number.isNaN(since) ? '' : `${humanDuration(Math.max(0, now_ms - since))} ago`;
}

/** Formats an API timestamp like `docker inspect --pretty`: `2024-01-02 03:04:05.678 +0000 utc`. */
export function formatTime(time: string | undefined): string {
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(\.\d+)?Z$/.exec(time ?? '');
  if (match === null) return time ?? '';
  const fraction = (match[3] ?? '').replace(/\.?0+$/, '');
  return `${match[1]} ${match[2]}${fraction} +0000 utc`;
}
