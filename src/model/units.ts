// Durations and sizes as users write them, in the forms that Docker's command line accepts.

const durationUnits_ns: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  μs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};
const duration_ns_max = 2 ** 63 - 1024; // the greatest double that fits the API's 64 bits

/** Parses a Go duration such as `1h2m3.5s` or `-5ms` to nanoseconds. Throws for invalid values, and above 292 years. */
export function parseDuration(text: string): number {
  const invalid = () =>
    new Error(
      `invalid duration ${JSON.stringify(text)}: use a number with a unit (ns, us, ms, s, m, h), such as 1m30s`,
    );
  const signed = /^([-+]?)(.*)$/s.exec(text)!;
  let rest = signed[2]!;
  if (rest === '0') return 0;
  if (rest === '') throw invalid();
  let total_ns = 0;
  while (rest !== '') {
    const part = /^(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)/.exec(rest);
    if (part === null) throw invalid();
    total_ns += Number(part[1]) * durationUnits_ns[part[2]!]!;
    rest = rest.slice(part[0].length);
  }
  total_ns = Math.trunc(total_ns);
  if (total_ns > duration_ns_max)
    throw new Error(`duration ${JSON.stringify(text)} is too long: the maximum is 2562047h`);
  return signed[1] === '-' ? 0 - total_ns : total_ns;
}

const sizeUnits = ['', 'k', 'm', 'g', 't', 'p'];

/** Parses a size such as `512m`, `1.5GiB` or `100` to bytes. Units are powers of 1024, as in Docker. */
export function parseBytes(text: string): number {
  const parts = /^(\d+(?:\.\d*)?|\.\d+) ?([kmgtp])?(?:i?b)?$/i.exec(text);
  if (parts === null) throw new Error(`invalid size: '${text}': use bytes, or a number with b, k, m, g, t or p`);
  const bytes = Math.trunc(Number(parts[1]) * 1024 ** sizeUnits.indexOf((parts[2] ?? '').toLowerCase()));
  if (!Number.isSafeInteger(bytes)) throw new Error(`size '${text}' is too large: the maximum is 8p`);
  return bytes;
}

/** Formats bytes with four significant digits: `512MiB`, `1.5GiB`. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  let value = bytes;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${Number(value.toPrecision(4))}${units[unit]}`;
}

/** Formats a duration like Go: `1h0m0s`, `1m30s`, `500ms`, `0s`. */
export function formatDuration(duration_ns: number): string {
  if (duration_ns === 0) return '0s';
  if (duration_ns < 0) return `-${formatDuration(-duration_ns)}`;
  if (duration_ns < 1e3) return `${duration_ns}ns`;
  if (duration_ns < 1e6) return `${trimmed(duration_ns / 1e3)}µs`;
  if (duration_ns < 1e9) return `${trimmed(duration_ns / 1e6)}ms`;
  const minutes = Math.floor(duration_ns / 60e9);
  const seconds = `${trimmed((duration_ns - minutes * 60e9) / 1e9)}s`;
  if (minutes === 0) return seconds;
  const hours = Math.floor(minutes / 60);
  return hours === 0 ? `${minutes}m${seconds}` : `${hours}h${minutes % 60}m${seconds}`;
}

function trimmed(value: number): string {
  return String(Number(value.toFixed(9)));
}

/** Parses a number of CPUs such as `0.5` or `1/4` to billionths. */
export function parseCpus(text: string): number {
  const parts = /^([-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?)(?:\/(\d+))?$/.exec(text);
  if (parts === null || parts[2] === '0')
    throw new Error(`failed to parse ${text} as a rational number: use a number of CPUs, such as 0.5`);
  const nano = (Number(parts[1]) * 1e9) / Number(parts[2] ?? 1);
  if (nano < 0) throw new Error(`${text} CPUs: the number must not be negative`);
  const rounded = Math.round(nano);
  if (Math.abs(nano - rounded) > 1e-3) throw new Error('value is too precise: the smallest unit is 0.000000001 CPUs');
  if (!Number.isSafeInteger(rounded)) throw new Error(`${text} CPUs are too many`);
  return rounded;
}

/** Formats billionths of a CPU: `0.5`. */
export function formatCpus(nano: number): string {
  return trimmed(nano / 1e9);
}

/** `40 s`, `12 min`, `5 h`, `3 days`. Rounded up, as it also states losses. */
export function formatSpan(duration_ms: number): string {
  const seconds = Math.max(0, Math.ceil(duration_ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 120 * 60) return `${Math.ceil(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${Math.ceil(seconds / 3600)} h` : `${Math.ceil(seconds / 86_400)} days`;
}
